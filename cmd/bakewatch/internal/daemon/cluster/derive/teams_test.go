package derive

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/rollouts"
	"github.com/bakewatch/bakewatch/internal/planorigin"
	"github.com/bakewatch/bakewatch/rules"
)

const teamsFile = `plans = ["plans/**/*.toml"]` + withPrometheus + `
workloads.all = { namespaces = ["money", "shared", "open"], template = "auto", may_set = ["bake", "rule.*.max", "links"] }
team.pay      = { namespaces = ["money", "shared"], folders = ["plans/pay"], people = ["pia"], template = "unsure" }
team.search   = { namespaces = ["shared"], folders = ["plans/search"] }
team.unbound  = { people = ["uwe"] }
`

var (
	foundMetrics = configs.WorkloadMetrics{Preset: "prometheus-http", NamespaceLabel: "namespace", PodLabel: "pod"}
	laneOfWeb    = rules.LaneID{Service: "web", Environment: "production"}
)

// planStore keeps JSON, as the daemon's does.
type planStore map[string][]byte

func (s planStore) Put(_ context.Context, p rules.Plan) (err error) {
	s[p.File], err = json.Marshal(p)
	return err
}

func (s planStore) Get(_ context.Context, file string) (p rules.Plan, ok bool, _ error) {
	return p, s[file] != nil && json.Unmarshal(s[file], &p) == nil, nil
}

// loadFiles loads them as at a start.
func loadFiles(t testing.TB, store planStore, plans map[string]string) configs.LoadedConfig {
	t.Helper()
	folder := t.TempDir()
	for name, text := range plans {
		file := filepath.Join(folder, "plans", name)
		must(t, os.MkdirAll(filepath.Dir(file), 0o700))
		must(t, os.WriteFile(file, []byte(text), 0o600))
	}
	d, problems := configs.ParseDaemonConfig(filepath.Join(folder, "bakewatch.toml"), []byte(teamsFile), catalog)
	if d == nil {
		t.Fatal(problems)
	}
	return configs.LoadPlansOrLastGoodAndStoreNew(t.Context(), d, catalog, configs.LoadedConfig{}, store)
}

func newWeb(namespace, annotation string) configs.Workload {
	return configs.Workload{Source: "cluster", Kind: "Deployment", Namespace: namespace, Name: "web", Metrics: foundMetrics, Annotations: planorigin.Annotations{Plan: annotation}}
}

func TestALabelSelectsOnlyATeamOfItsNamespace(t *testing.T) {
	files := loadFiles(t, planStore{}, nil)
	for _, c := range []struct{ namespace, label, want string }{
		{"money", "", "pay unsure "},
		{"money", "squad", "pay unsure "},
		{"money", "search", "pay unsure the label team names [team.search]"},
		{"shared", "search", "search auto "},
		{"shared", "", "shared auto the namespace shared has several teams"},
		{"open", "squad", "squad auto "},
		{"open", "unbound", "open auto the label team names [team.unbound]"},
	} {
		w := newWeb(c.namespace, "")
		w.Labels = map[string]string{"team": c.label}
		p, _ := files.PlanForWorkload(w, rules.LaneID{}, catalog)
		got := fmt.Sprintln(p.Owner, p.TemplateName, p.Origin.Mistake)
		if !strings.HasPrefix(got, c.want) || (p.Origin.Mistake == "") != strings.HasSuffix(c.want, " ") {
			t.Errorf("%s, %q: got %s", c.namespace, c.label, got)
		}
	}
}

func TestAnAnnotationChangesOnlyItsKeys(t *testing.T) {
	files := loadFiles(t, planStore{}, nil)
	usual, _ := files.PlanForWorkload(newWeb("open", ""), rules.LaneID{}, catalog)
	p, problems := files.PlanForWorkload(newWeb("open", "bake = '1h'\n[[rule]]\nkind = 'latency'\nmax = '2s'"), rules.LaneID{}, catalog)
	latency, _ := p.FindRule("latency")
	if len(problems) > 0 || p.BakeDuration.String() != "1h" || !strings.Contains(string(latency.Options), `"2s"`) || p.Origin.Changes != `bake = "1h", rule.latency.max = "2s"` {
		t.Errorf("got %s, %s, %q: %v", p.BakeDuration, latency.Options, p.Origin.Changes, problems)
	}
	if len(p.Rules) != len(usual.Rules) || p.Rules[0].Origin != usual.Rules[0].Origin || p.Rules[0].EnforcementMode != rules.ModeEnforce {
		t.Errorf("the other rules have changed: %+v", p.Rules)
	}
}

func TestAMistakenAnnotationIsLeftOutAndNamed(t *testing.T) {
	files := loadFiles(t, planStore{}, nil)
	usual, _ := files.PlanForWorkload(newWeb("open", ""), rules.LaneID{}, catalog)
	for annotation, want := range map[string]string{
		"bake = '1h'\nmode = 'enforce'":    "line 2: mode is not among the keys that a workload may set; may_set in [workloads.all] has bake",
		"\n\nbake = 'soon'":                "line 3: bake must be",
		"bake = '1h":                       "line 1: not valid TOML",
		"service = 'other'":                "service can't be set by a workload",
		"select.match.job = 'other'":       "select can't be set by a workload",
		"links.token_file = '/etc/passwd'": "token_file would read a file",
		"rule = [{ kind = 'latency', load_test = '/etc/passwd' }]":      "load_test would read a file",
		"rule = [{ name = 'error-rate', kind = 'latency', max = '9s'}]": "rule.error-rate.kind is not among the keys",
		"rule = [{ kind = 'latency', enabled = false }]":                "rule.latency.enabled is not among the keys",
		"rule = [{ kind = 'crash' }]":                                   "the rule sets no key",
		"rule = []":                                                     "rule is not among the keys",
		"bake = '1s'":                                                   "must not be longer than bake",
		strings.Repeat("#", 200_000):                                    "longer than 8 KiB",
	} {
		p, problems := files.PlanForWorkload(newWeb("open", annotation), rules.LaneID{}, catalog)
		if problems.HasErrors() || !strings.Contains(p.Origin.Mistake, want) || p.BakeDuration != usual.BakeDuration || len(p.Rules) != len(usual.Rules) {
			t.Errorf("%.60q: got %q, %v", annotation, p.Origin.Mistake, problems)
		}
	}
}

// expectSameWorkload holds for any annotation.
func expectSameWorkload(t rapid.TB, files configs.LoadedConfig, annotation string) {
	describe := func(text string) string {
		p, problems := files.PlanForWorkload(newWeb("open", text), rules.LaneID{}, catalog)
		errorRate, _ := p.FindRule("error-rate")
		described, _ := json.Marshal(rules.Plan{
			Service: p.Service, Owner: p.Owner, CoveredEnvironments: p.CoveredEnvironments, SeriesSelection: p.SeriesSelection,
			Rollbacks: p.Rollbacks, Authorities: p.Authorities, NotificationChannels: p.NotificationChannels,
		})
		return fmt.Sprint(problems.HasErrors(), errorRate.Kind, errorRate.EnforcementMode, string(described))
	}
	if got, want := describe(annotation), describe(""); got != want {
		t.Fatalf("%q:\n got %s\nwant %s", annotation, got, want)
	}
}

var annotationLines = []string{
	"bake = '1h'", "bake = 1", "[[rule]]", "[rule]", "rule = 1", "kind = 'latency'", "kind = 'query'", "name = 'error-rate'", "max = '2s'", "max = '5%'", "enabled = false",
	"implicit_rules = false", "owner = 'pay'", "[select]", "pods = 'x'", "[[rollback]]", "use = 'cluster'", "[[authority]]", "decide = 'auto'", "[links]", "a = 'https://a'", "=",
}

func TestNoAnnotationTakesNameMetricsOrRollback(t *testing.T) {
	files := loadFiles(t, planStore{}, nil)
	rapid.Check(t, func(r *rapid.T) {
		expectSameWorkload(r, files, strings.Join(rapid.SliceOfN(rapid.SampledFrom(annotationLines), 1, 5).Draw(r, "lines"), "\n"))
	})
}

func FuzzAnnotation(f *testing.F) {
	files := loadFiles(f, planStore{}, nil)
	f.Add("bake = '1h'\n[[rule]]\nkind = 'latency'\nmax = '2s'")
	f.Add("rule = [{ name = 'error-rate', max = '5%' }]\nlinks = { a = 'https://a' }")
	f.Fuzz(func(t *testing.T, annotation string) { expectSameWorkload(t, files, annotation) })
}

func TestABrokenFirstPlanLimitsOnlyTheWorkloadThatItMayMean(t *testing.T) {
	for name, c := range map[string]struct {
		file, text, namespace string
		isLimited             bool
	}{
		"a typo in a key":          {"a.toml", "service = 'web'\nowner = 'x'\nsnoze = '1h'", "open", true},
		"a typo in service":        {"a.toml", "servce = 'web.open'", "open", true},
		"no TOML":                  {"a.toml", "rollback = [{ with = { deployment = \"web", "open", true},
		"an empty file":            {"web.toml", "", "open", true},
		"only a dependency":        {"a.toml", "service = 'a'\ndepends_on = ['web']\n# service = 'web'\n=", "open", false},
		"another namespace":        {"a.toml", "service = 'web'\nnamespace = 'eu'", "open", false},
		"its own team's":           {"pay/web.toml", "=", "money", true},
		"another team's namespace": {"search/web.toml", "=", "money", false},
	} {
		p, problems := loadFiles(t, planStore{}, map[string]string{c.file: c.text}).PlanForWorkload(newWeb(c.namespace, ""), rules.LaneID{}, catalog)
		if problems.HasErrors() || strings.HasPrefix(p.Origin.Mistake, "its plan file plans/"+c.file) != c.isLimited {
			t.Errorf("%s: got %q, %v", name, p.Origin.Mistake, problems)
		}
	}
}

const planOfWeb = "service = 'web'\nowner = 'x'\nselect.pods = 'pod'\nrollback = [{ use = 'cluster', with = { namespace = 'shop' } }]\n"

func TestAPlanFileWithPodsSelectsTheSeriesThatWereFound(t *testing.T) {
	const found = "kubernetes_pod_name map[kubernetes_namespace:shop] error-rate"
	for name, c := range map[string]struct{ text, then, want string }{
		"with the preset":             {text: planOfWeb + "preset = 'prometheus-http'", want: found},
		"without a preset":            {text: planOfWeb, want: found},
		"as a last good version":      {text: planOfWeb, then: "=", want: found},
		"with metrics of its own":     {text: planOfWeb + "rule = [{ kind = 'query', expr = 'up', max = 1 }]", want: "pod map[] query"},
		"with a version label, never": {text: strings.Replace(planOfWeb, "pods = 'pod'", "version = 'v'", 1) + "preset = 'prometheus-http'", want: " map[job:$service] error-rate"},
	} {
		store := planStore{}
		files := loadFiles(t, store, map[string]string{"web.toml": c.text})
		if c.then != "" {
			files = loadFiles(t, store, map[string]string{"web.toml": c.then})
		}
		r := newReplica(t, teamsFile, facts{})
		r.Configure(files, func(latest Result) { r.Result = latest })
		r.scrape(t, `http_requests_total{job="pods", kubernetes_namespace="shop", kubernetes_pod_name="web-5d4f8b7c9-x2x2x", code="200"}`)
		r.list(rollouts.Candidate{ID: inShop("Deployment", "web"), FileLane: laneOfWeb})
		r.Prepare(t.Context(), laneOfWeb)
		all := files.WithDerivedPlans(r.Plans).PlansInForce
		if len(all) != 1 {
			t.Fatalf("%s: got %d plans: %v", name, len(all), files.Problems)
		}
		if got := fmt.Sprintln(all[0].SeriesSelection.PodLabel, all[0].SeriesSelection.LabelMatchers, all[0].Rules[0].Name); strings.TrimSuffix(got, "\n") != c.want {
			t.Errorf("%s: got %s", name, got)
		}
	}
}

func TestAMisspeltAnnotationLimitsAPlanFileToo(t *testing.T) {
	files, r := loadFiles(t, planStore{}, map[string]string{"web.toml": planOfWeb}), newReplica(t, teamsFile, facts{})
	r.Configure(files, func(latest Result) { r.Result = latest })
	unknown := planorigin.Annotations{Unknown: []planorigin.Unknown{{Name: "bakewatch.dev/reversable", Meant: "bakewatch.dev/reversible"}}}
	r.list(rollouts.Candidate{ID: inShop("Deployment", "web"), FileLane: laneOfWeb, Annotations: unknown})
	if got := r.planOf("web").Origin.Mistake; got != "the annotation bakewatch.dev/reversable means nothing; did you mean bakewatch.dev/reversible?" {
		t.Errorf("got %q", got)
	}
	r.list(rollouts.Candidate{ID: inShop("Deployment", "web"), FileLane: laneOfWeb})
	if len(r.Plans) > 0 {
		t.Errorf("it still has %q", r.Plans[0].Origin.Mistake)
	}
}

func TestOnlyKeysThatKeepAWorkloadWhatItIsMayBeListed(t *testing.T) {
	for key, want := range map[string]string{"rollback": "no workload may set", "rule.*.load_test": "no workload may set", "bkae": `did you mean "bake"?`} {
		text := daemonFile + fmt.Sprintf("workloads.b = { may_set = [%q] }", key)
		if d, problems := configs.ParseDaemonConfig("bakewatch.toml", []byte(text), catalog); d != nil || !strings.Contains(problems.String(), want) {
			t.Errorf("%s: got %q", key, problems)
		}
	}
}
