package configs_test

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/internal/pace"
	"github.com/bakewatch/bakewatch/internal/paging"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	planHeaderTOML           = "service = 'checkout'\nowner = 'team'\n"
	notifySectionTOML        = "\n[notify]\nchat = ['log']\n"
	thresholdRuleTOML        = "\n[[rule]]\nkind = 'error-rate'\njudge = 'threshold'\nerrors = 'e_total'\nrequests = 'r_total'\nmax = '1%'\n"
	versionSelectSectionTOML = "\n[select]\nversion = 'version'\n"
)

// loadPlans writes a daemon's file and plans, by their names below plans/, and loads them.
func loadPlans(t *testing.T, daemon string, plans map[string]string) ([]rules.Plan, configs.Problems) {
	t.Helper()
	folder := t.TempDir()
	writeFiles(t, folder, map[string]string{"bakewatch.toml": daemon})
	for name, text := range plans {
		writeFiles(t, filepath.Join(folder, "plans"), map[string]string{name: text})
	}
	d, problems := configs.LoadDaemonConfig(filepath.Join(folder, "bakewatch.toml"), newCatalogWithFakeIntegrations())
	if d == nil {
		t.Fatal(problems)
	}
	return configs.LoadConfiguredPlans(d, newCatalogWithFakeIntegrations())
}

// loadOnePlan loads a plan without errors.
func loadOnePlan(t *testing.T, daemon, plan string) rules.Plan {
	t.Helper()
	plans, problems := loadPlans(t, daemon, map[string]string{"a.toml": plan})
	if problems.HasErrors() || len(plans) != 1 {
		t.Fatalf("%d plans: %v", len(plans), problems)
	}
	return plans[0]
}

func minutesToDuration(n int) rules.Duration { return rules.Duration(time.Duration(n) * time.Minute) }

func TestPlanDefaults(t *testing.T) {
	p := loadOnePlan(t, minimalDaemonTOML, planHeaderTOML+thresholdRuleTOML+notifySectionTOML)
	want := rules.Plan{
		Service: "checkout", OwnSigns: `up{job="$service"}`, Owner: "team", File: "plans/a.toml", Hash: p.Hash,
		WatchesEdits: true, Pace: pace.Quick, Paging: paging.Choices{OnHarm: true, Once: true},
		PrometheusName: "main", IngestionDelay: rules.Duration(5 * time.Second), EvaluationInterval: rules.Duration(15 * time.Second),
		BakeDuration: minutesToDuration(30), MinBakeDuration: minutesToDuration(30), MaxRolloutDuration: minutesToDuration(30), MaxBlindDuration: minutesToDuration(5), FalseAlarmRate: 1. / 1000,
		SeriesSelection:          rules.SeriesSelection{RouteLabels: p.SeriesSelection.RouteLabels, UsualProbes: p.SeriesSelection.UsualProbes},
		NotificationChannels:     rules.NotificationChannels{ChatChannels: []string{"log"}},
		UnattendedRollbackBudget: &rules.UnattendedRollbackBudget{MaxUnattendedRollbacks: 2, Period: minutesToDuration(24 * 60)},
		IsBudgetFuse:             true,
		Rules: []rules.RuleSpec{{
			Name: "error-rate", Kind: "error-rate", Severity: rules.SeverityCritical, EnforcementMode: rules.ModeNotify, EvaluationMethod: "threshold",
			Window: minutesToDuration(5), WarmUpDuration: minutesToDuration(1), MaxDecides: true, Options: p.Rules[0].Options,
		}},
	}
	if p.Rules = withoutLifeRules(p); !reflect.DeepEqual(p, want) || p.Hash == "" {
		t.Errorf("\n got %+v\nwant %+v", p, want)
	}
}

func TestShortBakeChangesDefaults(t *testing.T) {
	p := loadOnePlan(t, minimalDaemonTOML, planHeaderTOML+"bake = '1m'\n"+thresholdRuleTOML+notifySectionTOML)
	if p.MinBakeDuration != minutesToDuration(1) || p.Rules[0].WarmUpDuration != rules.Duration(15*time.Second) {
		t.Errorf("bake_min %s, warm_up %s", p.MinBakeDuration, p.Rules[0].WarmUpDuration)
	}
}

func TestPlanOverridesDefaults(t *testing.T) {
	daemon := minimalDaemonTOML + `
[defaults]
mode = "shadow"
bake = "40m"
window = "3m"
labels = { a = "1" }
[defaults.select]
match = { job = "$service" }
join = { metric = "target_info", on = ["job"], label = "v" }
[defaults.notify]
page = ["log"]
`
	p := loadOnePlan(t, daemon, planHeaderTOML+"bake = '50m'\n"+versionSelectSectionTOML+thresholdRuleTOML+"mode = 'enforce'\nwindow = '1m'\n"+thresholdRuleTOML+"name = 'two'\n")
	switch {
	case p.BakeDuration != minutesToDuration(50) || p.Labels["a"] != "1":
		t.Errorf("bake %s, labels %v", p.BakeDuration, p.Labels)
	case p.Rules[0].EnforcementMode != rules.ModeEnforce || p.Rules[0].Window != minutesToDuration(1):
		t.Errorf("the rule's own settings are %+v", p.Rules[0])
	case p.Rules[1].EnforcementMode != rules.ModeShadow || p.Rules[1].Window != minutesToDuration(3):
		t.Errorf("the defaults are %+v", p.Rules[1])
	case p.SeriesSelection.VersionLabel != "version" || p.SeriesSelection.VersionJoin != nil || p.SeriesSelection.LabelMatchers["job"] != "$service":
		t.Errorf("select: %+v", p.SeriesSelection)
	case len(p.NotificationChannels.PagingChannels) != 1:
		t.Errorf("notify: %+v", p.NotificationChannels)
	}
}

func TestBuiltinPresets(t *testing.T) {
	const errorRate = "\n[[rule]]\nkind = 'error-rate'\njudge = 'threshold'\nmax = '1%'\n"
	const latency = "\n[[rule]]\nkind = 'latency'\njudge = 'threshold'\nmax = '500ms'\n"
	for preset, text := range map[string]string{
		"prometheus-http": errorRate + latency, "otel-http": errorRate + latency, "istio": errorRate,
	} {
		t.Run(preset, func(t *testing.T) {
			p := loadOnePlan(t, minimalDaemonTOML, planHeaderTOML+"preset = '"+preset+"'\n"+text+notifySectionTOML)
			if len(withoutLifeRules(p)) != 2 || len(p.SeriesSelection.LabelMatchers) == 0 {
				t.Errorf("%+v", p)
			}
		})
	}
}

func TestPlanOverridesPreset(t *testing.T) {
	daemon := minimalDaemonTOML + `
[preset.prometheus-http]
select.version = "own_version"
rule.error-rate = { errors = 'own_errors', requests = 'own_requests' }
`
	p := loadOnePlan(t, daemon, planHeaderTOML+"preset = 'prometheus-http'\n[[rule]]\nkind = 'error-rate'\njudge = 'threshold'\nmax = 0.5\n"+thresholdRuleTOML+"name = 'own'\n"+notifySectionTOML)
	if p.SeriesSelection.VersionLabel != "own_version" {
		t.Errorf("the daemon's own preset is ignored: %+v", p.SeriesSelection)
	}
	for i, want := range []string{"own_errors", "e_total"} {
		if !strings.Contains(string(p.Rules[i].Options), want) {
			t.Errorf("rule %d: %s, want %s", i, p.Rules[i].Options, want)
		}
	}
	p = loadOnePlan(t, minimalDaemonTOML, planHeaderTOML+"preset = 'otel-http'\n"+versionSelectSectionTOML+"match = { job = 'x' }\n[[rule]]\nkind = 'error-rate'\njudge = 'threshold'\nmax = 0.5\n"+notifySectionTOML)
	if p.SeriesSelection.VersionJoin != nil || p.SeriesSelection.VersionLabel != "version" || p.SeriesSelection.LabelMatchers["job"] != "x" {
		t.Errorf("the preset's select is mixed with the plan's: %+v", p.SeriesSelection)
	}
}

func TestEvaluationMethod(t *testing.T) {
	tested := loadOnePlan(t, minimalDaemonTOML, planHeaderTOML+versionSelectSectionTOML+strings.Replace(thresholdRuleTOML, "judge = 'threshold'\n", "", 1)+notifySectionTOML)
	limited := loadOnePlan(t, minimalDaemonTOML, planHeaderTOML+versionSelectSectionTOML+thresholdRuleTOML+notifySectionTOML)
	query := loadOnePlan(t, minimalDaemonTOML, planHeaderTOML+versionSelectSectionTOML+"[[rule]]\nkind = 'query'\nexpr = 'up'\nmax = 1\n"+notifySectionTOML)
	if got := []string{tested.Rules[0].EvaluationMethod, limited.Rules[0].EvaluationMethod, query.Rules[0].EvaluationMethod}; !slices.Equal(got, []string{"", "threshold", "threshold"}) {
		t.Errorf("judged by %q", got)
	}
}

func TestCrashRuleEvaluationMethod(t *testing.T) {
	const crash = "\n[[rule]]\nkind = 'crash'\nrestarts = 'process_restarts_total'\n"
	for name, test := range map[string]struct{ plan, judge, want string }{
		"no limit":                               {crash, "", "worse than the previous version and than usual.\n"},
		"limit":                                  {crash + "max = 2\n", "threshold", "as soon as its limit is exceeded, measured over 5m.\n"},
		"limit with judge = threshold":           {crash + "max = 2\njudge = 'threshold'\n", "threshold", "breached as soon as its limit is exceeded"},
		"compare_to":                             {crash + "compare_to = ['before']\n", "", "proven 1.25x worse than usual.\n"},
		"limit and compare_to":                   {crash + "max = 2\ncompare_to = ['before']\n", "", "than usual, or as soon as its limit is exceeded, measured over 5m.\n"},
		"breach with limit and compare_to":       {crash + "max = 2\ncompare_to = ['before']\n", "", "breached once the new version is proven 1.25x worse than usual, or as soon as"},
		"breach without limit":                   {crash, "", "breached once the new version is proven"},
		"false alarms with limit and compare_to": {crash + "max = 2\ncompare_to = ['before']\n", "", ", not counting plain limits.\n"},
		"false alarms without limit":             {crash, "", "is flagged by chance.\n"},
		"select = none":                          {crash + "select = 'none'\n", "", "proven 1.25x worse than usual.\n"},
	} {
		t.Run(name, func(t *testing.T) {
			p := loadOnePlan(t, minimalDaemonTOML, planHeaderTOML+versionSelectSectionTOML+test.plan+notifySectionTOML)
			if text := newCatalogWithFakeIntegrations().ExplainPlan(p); p.Rules[0].EvaluationMethod != test.judge || !strings.Contains(text, test.want) {
				t.Errorf("judged by %q:\n%s", p.Rules[0].EvaluationMethod, text)
			}
		})
	}
}

func TestWarmUpIncludesQueryWindow(t *testing.T) {
	const text = planHeaderTOML + versionSelectSectionTOML + "\n[[rule]]\nkind = 'query'\nexpr = 'max_over_time(x[$window])'\nmax = 1\n"
	for name, test := range map[string]struct {
		plan string
		warm rules.Duration
		want string
	}{
		"default window":         {text + notifySectionTOML, minutesToDuration(5), ""},
		"rule's own window":      {text + "window = '10m'\n" + notifySectionTOML, minutesToDuration(10), ""},
		"longer warm_up":         {text + "warm_up = '7m'\n" + notifySectionTOML, minutesToDuration(7), ""},
		"shorter warm_up":        {text + "warm_up = '1m'\n" + notifySectionTOML, minutesToDuration(1), "$window includes the time before the deployment for 5m"},
		"window as long as bake": {"bake = '5m'\n" + text + notifySectionTOML, 0, "$window (5m) must be shorter than bake (5m)"},
		"query without $window":  {strings.Replace(text, "$window", "2m", 1) + notifySectionTOML, minutesToDuration(1), ""},
		"unused window":          {strings.Replace(text, "$window", "2m", 1) + "window = '10m'\n" + notifySectionTOML, minutesToDuration(1), ""},
	} {
		t.Run(name, func(t *testing.T) {
			plans, problems := loadPlans(t, minimalDaemonTOML, map[string]string{"a.toml": test.plan})
			if (test.want == "") != (len(problems) == 0) || !strings.Contains(problems.String(), test.want) {
				t.Fatal(problems)
			}
			if len(plans) == 1 && plans[0].Rules[0].WarmUpDuration != test.warm || len(plans) == 0 && test.warm > 0 {
				t.Errorf("%d plans, %v", len(plans), plans)
			}
		})
	}
}

func TestWarningAboutForeignMetrics(t *testing.T) {
	const crash = "[[rule]]\nkind = 'crash'\njudge = 'threshold'\nmax = 2\nrestarts = 'kube_pod_container_status_restarts_total{container=\"checkout\"}'\n"
	const own = "[[rule]]\nkind = 'crash'\njudge = 'threshold'\nmax = 2\nrestarts = 'process_restarts_total'\n"
	const up = "[[rule]]\nkind = 'up'\n"
	const istio, otel, promhttp = "preset = 'istio'\n", "preset = 'otel-http'\n", "preset = 'prometheus-http'\n"
	const selected = "[select]\nmatch = { job = 'checkout', namespace = 'shop' }\nversion = 'version'\n"
	for name, test := range map[string]struct{ plan, want string }{
		"kube metric with match":                  {selected + crash, "kube_pod_container_status_restarts_total doesn't have what [select] adds (job, version)"},
		"kube metric with a preset":               {promhttp + versionSelectSectionTOML + crash, "adds (job, version)"},
		"kube metric with a preset's join":        {otel + crash, "the join with target_info"},
		"kube metric with a join of kube metrics": {"[select]\njoin = { metric = 'kube_pod_labels', on = ['namespace', 'pod'], label = 'label_version' }\n" + crash, ""},
		"kube metric with select = none":          {selected + crash + "select = 'none'\n", ""},
		"kube metric that sets the labels":        {selected + strings.Replace(crash, "{", "{job=\"ksm\", version=~\".*\", ", 1), ""},
		"kube metric with slots":                  {"[select.slots]\na = { instance = '1' }\nb = { instance = '2' }\n" + crash, "adds (instance)"},
		"metric of the service":                   {selected + own, ""},
		"up with istio":                           {istio + up, "up doesn't have what [select] adds (destination_service_name, reporter, destination_version)"},
		"up with istio and select = none":         {istio + up + "targets = 'up{job=\"checkout\"}'\nselect = 'none'\n", ""},
		"up with a version label of the target":   {selected + up, ""},
		"up with a join":                          {otel + up, ""},
	} {
		t.Run(name, func(t *testing.T) {
			_, problems := loadPlans(t, minimalDaemonTOML, map[string]string{"a.toml": planHeaderTOML + test.plan + notifySectionTOML})
			if problems.HasErrors() || (test.want == "") != (len(problems) == 0) || !strings.Contains(problems.String(), test.want) {
				t.Error(problems)
			}
		})
	}
}

func TestFallbackExecutorProblems(t *testing.T) {
	const daemonTOML = minimalDaemonTOML + "[executor.e]\nuse = 'exec'\ncommand = ['/x']\n[executor.needy]\nuse = 'needy'\n[executor.stop]\nuse = 'exec'\ncommand = ['/x']\n"
	for otherwise, problem := range map[string]string{
		"stop":  "",
		"needy": `:13:13: rollback 1: otherwise: executors of kind "needy" need options, which can only be set for use: workload: is required`,
		"e":     "otherwise must not be the same executor as use",
		"stopp": `there is no [executor.stopp] in the config file; did you mean "stop"?`,
	} {
		plans, problems := loadPlans(t, daemonTOML, map[string]string{"a.toml": planHeaderTOML + thresholdRuleTOML + "[[rollback]]\nuse = 'e'\n\notherwise = '" + otherwise + "'\n" + notifySectionTOML})
		if problems.HasErrors() == (problem == "") || !strings.Contains(problems.String(), problem) {
			t.Errorf("%v, want %q", problems, problem)
		}
		if problem == "" && plans[0].Rollbacks[0].ExecutorNameIfRollbackImpossible != otherwise {
			t.Errorf("%+v", plans[0].Rollbacks)
		}
	}
}

func TestBrokenPlanDoesNotAffectOthers(t *testing.T) {
	plans, problems := loadPlans(t, minimalDaemonTOML, map[string]string{
		"team-a/a.toml": planHeaderTOML + thresholdRuleTOML + notifySectionTOML,
		"team-b/b.toml": "service = 'search'\nbroken",
		"team-c/c.toml": strings.Replace(planHeaderTOML, "checkout", "basket", 1) + thresholdRuleTOML + notifySectionTOML,
	})
	if len(plans) != 2 || !problems.HasErrors() {
		t.Errorf("%d plans, %v", len(plans), problems)
	}
}

func TestConflictingPlans(t *testing.T) {
	for name, test := range map[string]struct {
		a, b string
		want int
	}{
		"different environments":           {"environments = ['eu']\n", "environments = ['us']\n", 2},
		"one environment in common":        {"environments = ['eu', 'us']\n", "environments = ['us']\n", 0},
		"all environments and one of them": {"", "environments = ['us']\n", 0},
		"all environments in both":         {"", "", 0},
	} {
		t.Run(name, func(t *testing.T) {
			plans, problems := loadPlans(t, minimalDaemonTOML, map[string]string{"a.toml": planHeaderTOML + test.a + thresholdRuleTOML + notifySectionTOML, "b.toml": planHeaderTOML + test.b + thresholdRuleTOML + notifySectionTOML})
			if len(plans) != test.want || problems.HasErrors() != (test.want == 0) {
				t.Errorf("%d plans: %v", len(plans), problems)
			}
		})
	}
}

func TestCheckPlansWithoutDaemonFile(t *testing.T) {
	folder := t.TempDir()
	writeFiles(t, folder, map[string]string{"a.toml": planHeaderTOML + versionSelectSectionTOML + thresholdRuleTOML + "[[rollback]]\nuse = 'whatever'\n" + notifySectionTOML, "b.toml": planHeaderTOML + "bakee = 1"})
	plans, problems := configs.LoadAndCheckPlanFiles([]string{filepath.Join(folder, "a.toml"), filepath.Join(folder, "b.toml")}, nil, newCatalogWithFakeIntegrations())
	if len(plans) != 1 || !strings.Contains(problems.String(), "were not checked") || !strings.Contains(problems.String(), `unknown key "bakee"`) {
		t.Errorf("%d plans: %v", len(plans), problems)
	}
}

func TestHiddenFilesAreSkipped(t *testing.T) {
	plans, problems := loadPlans(t, minimalDaemonTOML, map[string]string{
		"team/a.toml": planHeaderTOML + thresholdRuleTOML + notifySectionTOML, "..2026/a.toml": planHeaderTOML + thresholdRuleTOML + notifySectionTOML, "team/..data/a.toml": planHeaderTOML + thresholdRuleTOML + notifySectionTOML,
	})
	if len(plans) != 1 || problems.HasErrors() {
		t.Errorf("%d plans: %v", len(plans), problems)
	}
}

func TestMaliciousPlans(t *testing.T) {
	for name, test := range map[string]struct{ text, want string }{
		"10 MB":                      {planHeaderTOML + "# " + strings.Repeat("x", 10<<20), "the file is larger than 1024 KiB"},
		"deep lists":                 {"x = " + strings.Repeat("[", 500_000), "nested too deeply"},
		"deep tables":                {"x = " + strings.Repeat("{a=", 200_000), "nested too deeply"},
		"a plan beyond 64 KiB":       {planHeaderTOML + "labels = { a = '" + strings.Repeat("x", 70_000) + "' }\n" + thresholdRuleTOML + notifySectionTOML, "the resolved plan has 69 KiB, but at most 64 are allowed"},
		"long key":                   {planHeaderTOML + strings.Repeat("k", 100_000) + " = 1\n", "unknown key"},
		"too many rules":             {"service = 'a'\nowner = 'a'\n" + strings.Repeat("[[rule]]\n", 501), "500"},
		"many rules":                 {planHeaderTOML + strings.Repeat("[[rule]]\n", 100_000), "more than 10000 entries"},
		"many keys":                  {planHeaderTOML + repeatFormatWithNumbers("k%d = 1\n", 100_000), "more problems than the 199 shown"},
		"many tables":                {planHeaderTOML + repeatFormatWithNumbers("[k%d]\n", 100_000), "more problems than the 199 shown"},
		"long list":                  {planHeaderTOML + "environments = [" + strings.Repeat("1,", 400_000) + "]", "more than 10000 entries"},
		"long dotted key":            {planHeaderTOML + strings.Repeat("a.", 400_000) + "b = 1", "nested too deeply"},
		"NUL bytes":                  {planHeaderTOML + "bake = \"\x00\"", "not valid TOML"},
		"list instead of tables":     {planHeaderTOML + "rule = [[[[1]]]]" + notifySectionTOML, "rule must be a list of tables, but contains a list"},
		"large number":               {planHeaderTOML + "tier = 99999999999999999999", "not valid TOML"},
		"infinity":                   {planHeaderTOML + "[[rule]]\nkind = 'latency'\nquantile = inf\n" + notifySectionTOML, "quantile must be a number"},
		"date instead of a duration": {planHeaderTOML + "bake = 2026-11-23" + notifySectionTOML, "bake must be a duration"},
	} {
		t.Run(name, func(t *testing.T) {
			plans, problems := loadPlans(t, minimalDaemonTOML, map[string]string{"a.toml": test.text})
			text := problems.String()
			if len(plans) != 0 || !strings.Contains(text, test.want) {
				t.Errorf("%d plans: %.300s", len(plans), text)
			}
			if len(text) > 40_000 {
				t.Errorf("the problems have %d bytes", len(text))
			}
		})
	}
}

func repeatFormatWithNumbers(format string, n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, format, i)
	}
	return b.String()[:min(b.Len(), 1<<20-100)]
}

func TestResolvedPlanSurvivesJSON(t *testing.T) {
	folder := t.TempDir()
	writeFiles(t, folder, map[string]string{"bakewatch.toml": minimalDaemonTOML + "[executor.e]\nuse = 'exec'\ncommand = ['/x']\n[group.oncall]\npeople = ['ana', 'ben']\n[group.duty]\nschedule = 'pagerduty:P1'\nfallback = 'oncall'\npage = ['log']\n[schedule.pagerduty]\ntoken_env = 'HOME'\n" +
		"[calendar.night]\nhours = ['22:00-06:00']\nweekdays = ['friday:monday']\ntime_zone = 'Europe/Berlin'\n[calendar.freeze]\nfreeze = true\nholidays = ['2026-12-25']\nduring = 'ask'\n" +
		"[budget]\nlane = '2 in 24h'\n[[policy]]\ncalendar = ['night']\nmost = 'ask'\nneeds = { oncall = 2 }\n"})
	d, problems := configs.LoadDaemonConfig(filepath.Join(folder, "bakewatch.toml"), newCatalogWithFakeIntegrations())
	if d == nil {
		t.Fatal(problems)
	}
	rapid.Check(t, func(r *rapid.T) {
		writeFiles(t, folder, map[string]string{"plans/a.toml": drawRandomValidPlanTOML(r)})
		plans, problems := configs.LoadConfiguredPlans(d, newCatalogWithFakeIntegrations())
		if len(plans) != 1 {
			r.Fatal(problems)
		}
		text, err := json.Marshal(plans[0])
		var back rules.Plan
		if err := json.Unmarshal(text, &back); err != nil {
			r.Fatal(err)
		}
		if err != nil || !reflect.DeepEqual(back, plans[0]) {
			r.Fatalf("%v\n got %+v\nwant %+v", err, back, plans[0])
		}
		if newCatalogWithFakeIntegrations().ExplainPlan(back) != newCatalogWithFakeIntegrations().ExplainPlan(plans[0]) {
			r.Fatal("the explanation changes")
		}
	})
}

// drawRandomValidPlanTOML draws a plan without errors.
func drawRandomValidPlanTOML(r *rapid.T) string {
	word := rapid.StringMatching(`[a-z][a-z0-9]{0,8}`)
	text := fmt.Sprintf("service = %q\nowner = %q\nbake = \"%dm\"\ntier = %d\nmode = %q\n", word.Draw(r, "service"),
		rapid.StringMatching(`[a-zäöü🔥 ]{1,12}`).Draw(r, "owner"), rapid.IntRange(10, 90).Draw(r, "bake"),
		rapid.IntRange(1, 4).Draw(r, "tier"), rapid.SampledFrom([]string{"shadow", "notify", "enforce"}).Draw(r, "mode"))
	text += fmt.Sprintf("labels = { %s = '%s' }\n", word.Draw(r, "label"), word.Draw(r, "value"))
	text += rapid.SampledFrom([]string{
		"", "[select]\nversion = 'v'\n", "[select]\nmatch = { job = \"a$$b\" }\njoin = { metric = 'm', on = ['job'], label = 'l' }\n",
		"[select.slots]\nblue = { instance = 'a' }\ngreen = { instance = 'b' }\n",
	}).Draw(r, "select")
	for i := range rapid.IntRange(1, 4).Draw(r, "rules") {
		text += thresholdRuleTOML + fmt.Sprintf("name = 'r%d'\nseverity = %q\n", i, rapid.SampledFrom([]string{"info", "warning", "critical"}).Draw(r, "severity"))
	}
	text += rapid.SampledFrom([]string{"", "[[rollback]]\nuse = 'e'\nwith = { args = ['a', 'ö'] }\nreversible = false\n"}).Draw(r, "rollback")
	text += rapid.SampledFrom([]string{
		"", "[[authority]]\ndecide = 'auto'\nseverity = ['critical']\n",
		"[[authority]]\ndecide = 'ask'\nneeds = { oncall = 1 }\nwithin = '5m'\nsilence = 'roll-back'\n",
		"[[authority]]\ncalendar = ['night']\ndecide = 'veto'\nneeds = { duty = 1 }\nwithin = '5m'\nsnooze = '1h'\n",
		"[[authority]]\ndecide = 'ask'\nneeds = { duty = 1 }\nwithin = '5m'\nescalate = [{ to = 'oncall', within = '5m', needs = 2 }]\nsilence = 'keep'\nwithdraw = false\n",
	}).Draw(r, "authority")
	return text + notifySectionTOML
}

func TestAuthorityAfterAutoNamesWhoIsAskedFirst(t *testing.T) {
	const auto = "\n[[authority]]\ndecide = 'auto'\n"
	const ask = "\n[[authority]]\ndecide = 'ask'\nneeds = { oncall = 1 }\nwithin = '10m'\nsilence = 'keep'\n"
	for authorities, isUnused := range map[string]bool{auto + ask: false, auto + auto: true, auto + ask + ask: true} {
		_, problems := loadPlans(t, minimalDaemonTOML, map[string]string{"a.toml": planHeaderTOML + thresholdRuleTOML + authorities + notifySectionTOML})
		if strings.Contains(problems.String(), "can never match") != isUnused {
			t.Errorf("%s\n%s", authorities, problems)
		}
	}
}

func TestEnvironmentsWithTheSameSeriesGetAWarning(t *testing.T) {
	const both = planHeaderTOML + "environments = ['staging', 'production']\n"
	for plan, isWarned := range map[string]bool{
		both + thresholdRuleTOML: true,
		both + "select.match = { env = '$environment' }" + thresholdRuleTOML:   false,
		both + thresholdRuleTOML + versionSelectSectionTOML:                    false,
		planHeaderTOML + "environments = ['production']\n" + thresholdRuleTOML: false,
	} {
		_, problems := loadPlans(t, "plans = ['plans/*.toml']\nprometheus.main.url = 'http://127.0.0.1:9'\n", map[string]string{"a.toml": plan})
		if problems.HasErrors() || strings.Contains(fmt.Sprint(problems), "the same series") != isWarned {
			t.Errorf("%s: got %v", plan, problems)
		}
	}
}
