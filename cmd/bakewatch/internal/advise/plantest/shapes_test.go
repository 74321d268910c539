package plantest_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/plantest"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
)

func TestAPlanForInstancesPassesThoseThatRunAndPagesForOthers(t *testing.T) {
	runInParallel(t, false)
	plan := strings.NewReplacer(`preset = "prometheus-http"`, "select.match.job = 'shop'", `select.version = "version"`, "select.version = ''").Replace(presetPlanTOML) +
		autoOrAsk + "rule = [{ kind = 'instances', targets = 'up' }]"
	for up, want := range map[string]string{
		"1x20":  "expect outcome passed\nexpect message \"Requests weren't judged\"\nexpect no message to=team-chat",
		"0x20":  "expect message \"No instance serves\" to=team-chat\nexpect rollback 1.0",
		"stale": "expect no message \"passed\"",
	} {
		script := "test t\nload 30s from -1h\n  up{job=\"shop\", instance=\"a\"} 1x120 " + up + "\npassed 1.0\nannounce 1.1\nadvance 7m\n"
		if got := runOneTest(t, plan, script+want); !strings.HasPrefix(got, "passed") {
			t.Errorf("%s: %s", up, got)
		}
	}
}

func TestAnnotationChoosesWhetherAWorkloadGoesWithItsRelease(t *testing.T) {
	const file = "testdata/cluster/bakewatch.toml"
	catalog := newRunner(file).Catalog
	text, _ := os.ReadFile(file)
	daemon, _ := configs.ParseDaemonConfig(file, append(text, "[workloads.all]\nnamespaces = ['shop']\ntemplate = 'auto'"...), catalog)
	for value, want := range map[string]rules.ReleaseChoice{"whole": rules.ReleaseWhole, "alone": rules.ReleaseAlone, "all": ""} {
		plan, warnings := daemon.DerivePlan(configs.Workload{Source: "cluster", Kind: "Deployment", Namespace: "shop", Name: "shop", Release: value}, catalog)
		if plan.Release != want || (len(warnings) > 0) != (want == "") {
			t.Errorf("%s: got %q, %v", value, plan.Release, warnings)
		}
	}
}

func TestAGuessInADerivedPlanOnlyTellsChat(t *testing.T) {
	runInParallel(t, false)
	const file = "testdata/cluster/bakewatch.toml"
	runner := newRunner(file)
	text, _ := os.ReadFile(file)
	daemon, problems := configs.ParseDaemonConfig(file, append(text, "[workloads.all]\nnamespaces = ['shop']\ntemplate = 'auto'"...), runner.Catalog)
	if daemon == nil {
		t.Fatal(problems)
	}
	metrics := configs.WorkloadMetrics{Requests: "payments_total", Errors: `payments_total{code="500"}`, Histogram: "payment_seconds"}
	plan, problems := daemon.DerivePlan(configs.Workload{Source: "cluster", Kind: "Deployment", Namespace: "shop", Name: "shop", Metrics: metrics}, runner.Catalog)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	plan.Service, plan.SeriesSelection = "shop", rules.SeriesSelection{VersionLabel: "version"} // no cluster names the pods here
	const steps = `load 15s
  bakewatch_pod_ready{service="shop", environment="production", pod="a", version="1.1"} 1x90
passed 1.0
announce 1.1
advance 6m
expect outcome passed
expect message "Requests weren't judged"
expect no message to=pager
`
	for name, c := range map[string]struct{ series, want string }{
		"all fail": {loadRequests("1.1", 0, 20, 0, 300), `expect message "guessed that payments_total counts requests" to=chat
expect message "[preset.own-payments_total]" to=chat
expect message "is still breached" to=chat`},
		"it has no data": {},
	} {
		series := strings.ReplaceAll(loadRequests("1.0", 60, 60, 300, 0)+c.series, "http_requests_total", "payments_total")
		script, err := plantest.ParseScript("testdata/cluster/preset.plantest", "test t\n"+series+steps+c.want)
		if err == nil {
			_, err = runner.RunBehind(t.Context(), script, func(s rules.Sampler, _ func() time.Time) rules.Sampler { return s }, plan)
		}
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
