package daemon

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/tsdb"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/log"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

const testScrapeInterval = 15 * time.Second

// writeTestMetricsWithRecentOutage stores three hours of metrics of checkout and search. 0.2% of requests fail,
// and 10% in the last ten minutes.
func writeTestMetricsWithRecentOutage(t *testing.T, folder string, now time.Time) {
	t.Helper()
	db, err := tsdb.Open(filepath.Join(folder, "tsdb"), slog.New(slog.DiscardHandler), nil, tsdb.DefaultOptions(), nil)
	if err != nil {
		t.Fatal(err)
	}
	app := db.Appender(t.Context())
	good, bad := 0.0, 0.0
	for at := now.Add(-3 * time.Hour); !at.After(now); at = at.Add(testScrapeInterval) {
		fails := 0.6
		if at.After(now.Add(-10 * time.Minute)) {
			fails = 30
		}
		good, bad = good+300-fails, bad+fails
		for _, service := range []string{"checkout", "search"} {
			for code, count := range map[string]float64{"200": good, "500": float64(int(bad))} {
				series := labels.FromStrings("__name__", "http_requests_total", "app", service, "code", code)
				if _, err := app.Append(0, series, at.UnixMilli(), count); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	if err := app.Commit(); err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
}

// writeTestPlanFiles writes the plans of both services. Their metrics have no version, so there is no
// control.
func writeTestPlanFiles(t *testing.T, folder, checkout string) {
	t.Helper()
	for service, more := range map[string]string{"checkout": checkout, "search": ""} {
		text := fmt.Sprintf(`service = %q
owner = "team"
mode = "enforce"
%s
[select]
match = { app = "$service" }

[[rule]]
kind = "error-rate"
errors = 'http_requests_total{code=~"5.."}'
requests = 'http_requests_total'

[notify]
chat = ["log"]
`, service, more)
		writeTestFiles(t, folder, map[string]string{"plans/" + service + ".toml": text})
	}
}

// runTestDaemonOnSimulatedOutage announces a deployment of checkout 20 minutes ago and returns its watch
// after the outage.
func runTestDaemonOnSimulatedOutage(t *testing.T, plan string) watcher.WatchView {
	t.Helper()
	folder, now := t.TempDir(), time.Now().Truncate(testScrapeInterval)
	writeTestMetricsWithRecentOutage(t, filepath.Join(folder, "prometheus"), now)
	writeTestPlanFiles(t, folder, plan)
	text := "plans = ['plans/*.toml']\n[nats]\nstore = 'nats'\nlisten = '127.0.0.1:0'\n[prometheus.main]\nembedded = true\nstore = 'prometheus'\nsettle = '1s'\nscrape = ['127.0.0.1:9']\n[http]\nlisten = '127.0.0.1:0'\n"
	writeTestFiles(t, folder, map[string]string{"bakewatch.toml": text})
	d, _ := startTestDaemon(t, loadTestDaemonConfigFile(t, newUnloadedTestConfig(folder, configs.ComponentCatalog{ChannelKinds: []rules.ComponentKind{log.NewChannelKind()}})))
	publishTestDeployment(t, d, rules.Deployment{
		EventID: "one", Service: "checkout", Environment: "production", Version: "2", PreviousVersion: "1", Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling, OccurredAt: now.Add(-20 * time.Minute),
	})
	return waitForRecentTestEvaluation(t, d, now)
}

// waitForRecentTestEvaluation waits for an evaluation from the last 30 seconds.
func waitForRecentTestEvaluation(t *testing.T, d *Daemon, now time.Time) watcher.WatchView {
	t.Helper()
	desk, deadline := nats.NewUnsignedDeskClient(d.NATSConn().RawConn()), time.Now().Add(patience)
	for {
		view, err := desk.ShowWatch(t.Context(), watcher.WatchRef{NumberEventIDOrService: "checkout"})
		if err == nil && len(view.Evaluations) > 0 && !view.Evaluations[0].EvaluatedInstant.Before(now.Add(-30*time.Second)) && view.Evaluations[0].SequentialTest != nil && view.Evaluations[0].SequentialTest.OnHoldReason == "" {
			if view.Evaluations[0].Verdict != rules.VerdictBreached || view.BreachedRuleName != "" { // the ruling comes later
				return view
			}
		}
		if time.Now().After(deadline) {
			t.Fatalf("the watch has not caught up: %+v, %v", view.Evaluations, err)
		}
		<-time.After(50 * time.Millisecond)
	}
}

func TestSharedOutageIsNoBreachWithReferenceService(t *testing.T) {
	t.Run("without a reference service", func(t *testing.T) {
		view := runTestDaemonOnSimulatedOutage(t, "")
		if a := view.Evaluations[0]; a.Verdict != rules.VerdictBreached || view.BreachedRuleName != "error-rate" {
			t.Errorf("%s: %s; breached rule: %q", a.Verdict, a.Reason, view.BreachedRuleName)
		}
	})
	t.Run("with a reference service", func(t *testing.T) {
		view := runTestDaemonOnSimulatedOutage(t, `reference_services = ["search"]`)
		a := view.Evaluations[0]
		if a.Verdict != rules.VerdictInconclusive || view.BreachedRuleName != "" {
			t.Errorf("%s: %s; breached rule: %q", a.Verdict, a.Reason, view.BreachedRuleName)
		}
		for _, want := range []string{"Not counted as a breach: other services got worse as well.", "search by 9."} {
			if !strings.Contains(a.Reason, want) {
				t.Errorf("%q is missing in the reason: %s", want, a.Reason)
			}
		}
	})
}
