package derive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/rollouts"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/integrations/prometheus/embedded"
	"github.com/bakewatch/bakewatch/internal/judge/ownsigns/guessed"
	"github.com/bakewatch/bakewatch/rules"
)

func TestAReleaseMeetsThePlanOfItsOwnManifest(t *testing.T) {
	follow(t, nil, func(f *follower) {
		requests := len(f.client.Actions())
		f.apply(workload.Deployment, "shop/web", "web:1", "", "")
		f.expect("web.shop 1, plan true, event unset")
		f.apply(workload.Deployment, "eu/web", "web:7", "", "")
		f.expect("web.eu 7, plan true, event unset")
		if more := f.client.Actions()[requests:]; len(more) > 0 {
			f.t.Errorf("new workloads caused the requests %v", more)
		}
		f.apply(workload.Deployment, "shop/web", "web:2", `"annotations": {"bakewatch.dev/reversible": "false"},`, "")
		f.expect("web.shop 2, plan false, event false")
		f.apply(workload.Deployment, "shop/web", "web:3", "", "")
		f.expect("web.shop 3, plan true, event unset")
		f.apply(workload.Deployment, "shop/web", "web:4", `"annotations": {"bakewatch.dev/watch": "false"},`, "")
		f.expect("Deployment shop/web no longer has this plan.")
		must(f.t, f.client.Tracker().Delete(workload.Deployment.Resource, "eu", "web"))
		if f.expect("Deployment eu/web was deleted."); len(f.Plans) > 0 {
			f.t.Errorf("%s still has a plan", f.Plans[0].Service)
		}
	})
}

func TestEachWorkloadHasOnePlanOrAReason(t *testing.T) {
	follow(t, []rollouts.Plan{{Plan: &rules.Plan{Service: "filed", CoveredEnvironments: []string{"production"}}}}, func(f *follower) {
		f.apply(workload.Deployment, "shop/filed", "a:1", "", "")
		f.apply(workload.ArgoRollout, "shop/web", "a:1", "", `"workloadRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "ref"},`)
		f.expect("filed 1, plan unset, event unset")
		f.apply(workload.Deployment, "shop/ref", "a:1", `"annotations": {"bakewatch.dev/reversible": "false"},`, "")
		f.apply(workload.Deployment, "shop/a-primary", "a:1", `"ownerReferences": [{"kind": "Canary", "name": "a"}],`, "")
		f.apply(workload.Deployment, "eu/filed", "a:1", `"labels": {"env": "other"},`, "")
		f.apply(workload.Deployment, "shop/guard", "example.com/bakewatch:1", "", "")
		f.apply(workload.Deployment, "other/web", "a:1", "", "")
		f.apply(workload.StatefulSet, "shop/web", "a:1", "", "")
		f.expect()
		want := []Unprotected{
			{Source: "cluster", Workload: "Deployment shop/guard", Reason: "Bakewatch doesn't roll itself back"},
			{Source: "cluster", Workload: "StatefulSet shop/web", Reason: "Rollout shop/web of [events.cluster] is already web.shop in production, so this one needs a plan file"},
			{Source: "cluster", Workload: "Deployment eu/filed", Reason: `filed has no plan for the environment "other"`},
			{Source: "cluster", Workload: "Deployment other/web", Reason: "no [workloads.NAME] selects it"},
		}
		if !slices.Equal(f.Unprotected, want) || len(f.Plans) != 1 {
			f.t.Fatalf("got %d plans and %q", len(f.Plans), f.Unprotected)
		}
		if r := f.Plans[0].Rollbacks[0]; *r.IsDeploymentReversible || fmt.Sprint(r.ExecutorOptions) != "map[namespace:shop restore_configmaps:true rollout:web]" {
			f.t.Errorf("got the rollback %+v", r)
		}
	})
}

func TestAPlanFileThatFitsTwoWorkloadsProtectsNeither(t *testing.T) {
	r, lane := newReplica(t, daemonFile, facts{}), rules.LaneID{Service: "web", Environment: "production"}
	r.list(rollouts.Candidate{ID: inShop("Deployment", "web"), FileLane: lane}, rollouts.Candidate{ID: inShop("DaemonSet", "web"), FileLane: lane})
	if len(r.Unprotected) != 2 || len(r.Plans) > 0 {
		t.Errorf("got %d plans and %q", len(r.Plans), r.Unprotected)
	}
}

func TestAWorkloadWithoutAPlanIsStillUnderItsPolicy(t *testing.T) {
	if p := newReplica(t, daemonFile, facts{}).files.DaemonConfig.PlanForUnplannedService("pay.shop"); len(p.PowerLimitPolicies) != 1 {
		t.Errorf("got the policies %v", p.PowerLimitPolicies)
	}
}

func TestAnnotationsRaiseNoPowerAndLeaveNoPolicy(t *testing.T) {
	r, pay, db := newReplica(t, daemonFile, facts{}), inShop("Deployment", "pay"), inShop("StatefulSet", "pay")
	for _, c := range []struct {
		rollouts.Candidate
		want string
	}{
		{rollouts.Candidate{ID: pay}, "shop enforce true 0 auto"},
		{rollouts.Candidate{ID: pay, Labels: map[string]string{"team": "cash", "environment": "test"}}, "cash enforce true 0 auto"},
		{rollouts.Candidate{ID: pay, Template: "unsure", Reversible: "true"}, "shop enforce unset 0"},
		{rollouts.Candidate{ID: pay, Template: "hidden"}, "shop notify true 1 auto"},
		{rollouts.Candidate{ID: pay, Watch: "no\n<b>"}, "shop notify true 1 auto"},
		{rollouts.Candidate{ID: pay, Reversible: "yes"}, "shop notify false 1 auto"},
		{rollouts.Candidate{ID: db}, "shop enforce unset 0 ask [ana ben]"},
		{rollouts.Candidate{ID: db, Reversible: "true"}, "shop enforce true 0 auto"},
	} {
		r.list(c.Candidate)
		p := r.planOf("pay.shop")
		if len(p.PowerLimitPolicies) != 1 {
			t.Fatalf("%#v has no policy: %v", c, r.Unprotected)
		}
		got := fmt.Sprintf("%s %s %s %d", p.Owner, p.Rules[0].EnforcementMode, describeReversible(p.Rollbacks[0].IsDeploymentReversible), len(r.Warnings))
		for _, a := range p.Authorities {
			got += strings.TrimSuffix(fmt.Sprintf(" %s %s", a.Power, p.PeopleByGroup["oncall"]), " []")
		}
		if got != c.want {
			t.Errorf("got %q for %#v", got, c)
		}
	}
}

func TestAMistakeInABlockRejectsTheFile(t *testing.T) {
	for more, want := range map[string]string{
		`workloads.b = { template = "aut" }`:                                                "there is no [template.aut]",
		`workloads.b = { namespaces = ["a*"] }`:                                             "not the name of a namespace",
		`workloads.b = { executor = "script" }`:                                             "executor must name",
		`events.second = { use = "kubernetes" }`:                                            "source must name",
		"template.b = { bake = '1m', warm_up = '2m' }\nworkloads.b = { templates = ['b'] }": "would be invalid: warm_up",
	} {
		if d, problems := configs.ParseDaemonConfig("bakewatch.toml", []byte(daemonFile+more), catalog); d != nil || !strings.Contains(problems.String(), want) {
			t.Errorf("%s: got %q", more, problems)
		}
	}
}

const withPrometheus = daemonFile + `prometheus.main = { url = "http://127.0.0.1:1" }`

var noon = time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC)

// scrape lets the replica ask the real PromQL engine.
func (r *replica) scrape(t *testing.T, series ...string) {
	archive, store, err := embedded.NewEmptyArchive()
	must(t, err)
	t.Cleanup(func() { archive.Close() })
	appender := store.Appender(t.Context())
	for _, text := range series {
		labels, err := parser.NewParser(parser.Options{}).ParseMetric(text)
		must(t, err)
		for i := range int64(4) {
			_, err = appender.Append(0, labels, noon.UnixMilli()+(i-3)*30_000, float64(30*i))
			must(t, err)
		}
	}
	must(t, appender.Commit())
	sampler, err := archive.NewSampler("main")
	must(t, err)
	r.Query, r.Now = sampler.QueryInstant, func() time.Time { return noon }
}

func TestMetricsAreFoundByNamespaceAndPod(t *testing.T) {
	r := newReplica(t, withPrometheus, facts{})
	r.scrape(t, `http_requests_total{job="any", namespace="shop", pod="web-api-5d4f8b7c9-x2x2x", code="200"}`,
		`http_requests_total{job="any", namespace="eu", pod="web-5d4f8b7c9-x2x2x", code="200"}`,
		`rails_requests_total{job="a", namespace="shop", kubernetes_pod_name="twice-5d4f8b7c9-x2x2x", http_code="200"}`,
		`rails_requests_total{job="a-stable", namespace="shop", kubernetes_pod_name="twice-5d4f8b7c9-x2x2x", http_code="200"}`,
		`http_requests_total{job="c", exported_job="a", namespace="shop", pod="collector-5d4f8b7c9-x2x2x", code="200"}`,
		`http_requests_total{job="c", exported_job="b", namespace="shop", pod="collector-5d4f8b7c9-x2x2x", k8s_namespace_name="shop", k8s_pod_name="otel-5d4f8b7c9-x2x2x", code="200"}`)
	for name, want := range map[string]string{
		"web":       "pod map[namespace:shop] 15s pods",
		"collector": "pod map[namespace:shop] 15s pods",
		"web-api":   `pod map[namespace:shop] 30s error-rate {"errors":"http_requests_total{code`,
		"otel":      "k8s_pod_name map[k8s_namespace_name:shop] 30s error-rate",
		"twice":     `kubernetes_pod_name map[job:a kubernetes_namespace: namespace:shop] 30s error-rate {"errors":"rails_requests_total{http_code`,
	} {
		r.list(rollouts.Candidate{ID: inShop("Deployment", name)})
		r.Prepare(t.Context(), rules.LaneID{Service: name + ".shop", Environment: "production"})
		if len(r.Warnings)+len(r.Unprotected) > 0 {
			t.Fatal(r.Warnings, r.Unprotected)
		}
		p := r.Plans[0]
		if got := fmt.Sprintln(p.SeriesSelection.PodLabel, p.SeriesSelection.LabelMatchers, p.EvaluationInterval, p.Rules[0].Name, string(p.Rules[0].Options)); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %s", name, got)
		}
	}
}

func TestOutagesTakeNeitherPlansNorMetricsAway(t *testing.T) {
	first, web, cache := newReplica(t, withPrometheus, facts{}), inShop("StatefulSet", "web"), inShop("StatefulSet", "cache")
	first.scrape(t, "up", `http_requests_total{namespace="shop", pod="web-0", code="200"}`, `http_requests_total{namespace="shop", pod="late-0", code="200"}`)
	first.list(rollouts.Candidate{ID: web}, rollouts.Candidate{ID: cache})
	first.SurveyAll(t.Context())
	must(t, first.save(t.Context()))

	next := newReplica(t, withPrometheus, first.Store)
	next.cluster.Update([]rollouts.Candidate{{ID: inShop("StatefulSet", "late")}}, func(workload.ID) bool { return false })
	for _, err := range []error{nil, errors.New("away")} {
		next.Query = func(_ context.Context, _ time.Time, queries []rules.Query) []rules.QueryResult {
			return slices.Repeat([]rules.QueryResult{{Err: err}}, len(queries))
		}
		if next.SurveyAll(t.Context()); next.planOf("web.shop").Hash != first.planOf("web.shop").Hash {
			t.Errorf("the plan has changed after an empty answer with the error %v", err)
		}
	}
	for name, want := range map[string]int{"cache": 1, "late": 0} {
		next.Prepare(t.Context(), rules.LaneID{Service: name + ".shop", Environment: "production"})
		if _, waits := next.planOf(name + ".shop").FindRule("metrics-unknown"); !waits {
			t.Fatalf("%s can pass on pod state alone: %v", name, next.Unprotected)
		}
		query := rules.Query{PrometheusName: "main", PromQLTemplate: next.entries[key{"cluster", inShop("StatefulSet", name)}].input.AbsenceQuery}
		if got := first.Query(t.Context(), noon, []rules.Query{query})[0]; got.Err != nil || len(got.Samples) != want {
			t.Errorf("once Prometheus is back, the rule of %s gets %v", name, got)
		}
		if got := first.Query(t.Context(), noon.Add(-2*time.Minute), []rules.Query{query})[0]; len(got.Samples) > 0 {
			t.Errorf("%s can pass before the first scrape", name)
		}
	}
}

func TestAGuessStaysInShadowModeUntilAPresetFits(t *testing.T) {
	const pod = `{job="any", namespace="shop", pod="web-0", instance="a"`
	r := newReplica(t, withPrometheus, facts{})
	r.list(rollouts.Candidate{ID: inShop("StatefulSet", "web")})
	guessable := []string{"up" + pod + "}", "payments_total" + pod + `, status="failed"}`}
	for _, step := range []struct {
		series []string
		want   string
	}{
		{guessable, "pods enforce, guessed-error-rate-of-payments_total shadow, guessed-work-of-payments_total shadow"},
		{nil, "pods enforce, guessed-error-rate"},
		{[]string{"http_requests_total" + pod + `, code="200"}`}, "error-rate enforce"},
		{guessable, "error-rate enforce"},
	} {
		r.scrape(t, step.series...)
		r.SurveyAll(t.Context())
		var got []string
		for _, spec := range r.planOf("web.shop").Rules {
			got = append(got, spec.Name+" "+spec.EnforcementMode.String())
		}
		if !strings.HasPrefix(strings.Join(got, ", "), step.want) {
			t.Errorf("with %s: got %q", step.series, got)
		}
	}
}

func TestThePresetThatIsAdvisedEnforcesTheGuess(t *testing.T) {
	const pod = `{job="any", namespace="shop", pod="web-0", instance="a"`
	for _, series := range [][]string{
		{"payments_total" + pod + `, status="failed"}`},
		{"payments_total" + pod + `, status="ok"}`},
		{"jobs_total" + pod + "}", "jobs_failed_total" + pod + "}"},
	} {
		planWith := func(preset string) rules.Plan {
			r := newReplica(t, withPrometheus+"\n"+preset, facts{})
			r.list(rollouts.Candidate{ID: inShop("StatefulSet", "web")})
			r.scrape(t, append(series, "up"+pod+"}")...)
			r.SurveyAll(t.Context())
			return r.planOf("web.shop")
		}
		guess, _ := guessed.Find(planWith(""))
		preset := strings.Join(guess.Preset(), "\n")
		if spec, _ := planWith(preset).FindRule("error-rate"); spec.EnforcementMode != rules.ModeEnforce {
			t.Errorf("%s isn't enforced with\n%s", series, preset)
		}
	}
}
