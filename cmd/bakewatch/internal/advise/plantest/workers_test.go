package plantest_test

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

func requireWorkerPass(t *testing.T, planLines, script string) {
	t.Helper()
	plan := strings.NewReplacer("prometheus-http", "sidekiq", `"6m"`, `"15m"`).Replace(presetPlanTOML) + autoOrAsk + planLines
	if got := runOneTest(t, plan, "test t\npassed 1.0\n"+script); !strings.HasPrefix(got, "passed") {
		t.Errorf("%s\n%s", planLines, got)
	}
}

// loadTask has a type of task run so often every 30s: for two hours under 1.0, and then under 1.1.
func loadTask(name string, before, after, failing float64) string {
	const series = "  sidekiq_jobs_%s_total{job=\"shop\", instance=%[2]q, version=%[2]q, queue=\"default\", worker=%q} 0+%gx%d stale\n"
	return "load 30s from -7201s\n" + fmt.Sprintf(series, "executed", "1.0", name, before, 240) +
		"load 30s\n" + fmt.Sprintf(series, "executed", "1.1", name, after, 600) + fmt.Sprintf(series, "failed", "1.1", name, failing, 600)
}

const (
	bakesWorker  = "announce 1.1 by=ana\nadvance 17m\n"
	passesWorker = bakesWorker + "expect outcome passed\nexpect pages 0\n"
)

func TestATypeOfTaskIsJudgedAsARoute(t *testing.T) {
	runInParallel(t, false)
	usual := loadTask("Sync", 3000, 3000, 60) + loadTask("Mail", 600, 600, 0) +
		"load 30s from -7201s\n  sidekiq_jobs_failed_total{job=\"shop\", instance=\"1.0\", version=\"1.0\", queue=\"default\", worker=\"Sync\"} 0+60x240 stale\n"
	stops, fails := loadTask("Clean", 200, 0, 0)+loadTask("Digest", 100, 0, 0), loadTask("Bill", 6, 6, 6)
	const asks = bakesWorker + "expect ruling ask\nexpect message "
	for _, c := range []struct{ plan, script string }{
		{"", stops + asks + `"Clean has lost"`},
		{"", fails + bakesWorker + "expect rollback 1.0\nexpect message \"Bill fails 100%\""},
		{"", loadTask("New", 0, 900, 900) + asks + `"New fails 100%"`},
		{"", loadTask("Small", 6, 0, 0) + asks + `"Small has lost"`},
		{"", loadTask("Rare", 0.1, 0, 0) + passesWorker},
		{"select.route_labels = []", stops + fails + passesWorker},
	} {
		requireWorkerPass(t, c.plan, usual+c.script)
	}
}

func TestCompletedAndFailedJobsAreAddedUp(t *testing.T) {
	runInParallel(t, false)
	plan := withRule("kind = 'error-rate', requests = 'completed_total', errors = 'failed_total', requests_exclude_errors = true")
	load := func(metric, version, values string) string {
		return fmt.Sprintf("  %s_total{job=\"shop\", instance=%[2]q, version=%[2]q, queue=\"mail\"} %s\n", metric, version, values)
	}
	// BullMQ keeps its counters in Redis, so a new process may begin with all that has ever been counted.
	past := "load 30s from -3601s\n" + load("completed", "1.0", "900000+300x120 stale") + load("failed", "1.0", "90000+1x120 stale") + "load 30s\n"
	for _, script := range []string{
		load("completed", "1.1", "0+300x40") + load("failed", "1.1", "0+1x40") + passesCalmly,
		load("completed", "1.1", "0+150x40") + load("failed", "1.1", "0+150x40") + rollsBack + "\nexpect message \"50% of requests fail\"",
		load("failed", "1.1", "0+300x40") + rollsBack + "\nexpect message \"100% of requests fail\"",
		load("completed", "1.1", "_ 936300+300x40") + load("failed", "1.1", "_ 90121+1x40") + passesCalmly + "\nexpect no message topic=cold-start",
		load("completed", "1.1", "_ 936300+150x40") + load("failed", "1.1", "_ 90121+150x40") + rollsBack + "\nexpect no message \"90,\"",
	} {
		requirePass(t, plan, past+script)
	}
}

func TestLaterLookTellsOfAJobThatFailsEachRun(t *testing.T) {
	runInParallel(t, false)
	halfHourly := func(series, version string, runs int) string {
		text := fmt.Sprintf("  %s, job=\"shop\", instance=%[2]q, version=%[2]q} _x20", series, version)
		for run := range runs {
			text += fmt.Sprintf(" %dx29", run+1)
		}
		return text + " stale\n"
	}
	usual := loadTask("Sync", 300, 300, 0) + "load 1m from -2h\n  up{job=\"shop\"} 1x420\n"
	const looks = "later-looks\n" + passesWorker + "advance 260m\nexpect pages 0\n"
	for _, series := range testsize.List([]string{`sidekiq_jobs_failed_total{worker="Backup"`, `runs_total{result="error", task="Backup"`, `cron_errors_total{name="Backup"`}) {
		now := "load 1m\n" + halfHourly(series, "1.1", 9)
		requireWorkerPass(t, "", usual+now+looks+"expect message \"Backup\" topic=later-look\nexpect message \"counted 8 failures\"")
		requireWorkerPass(t, "", usual+halfHourly(series, "1.0", 3)+now+looks+"expect no message topic=later-look")
	}
	const retried = "load 5m\n  sidekiq_jobs_%s_total{job=\"shop\", version=\"1.1\", worker=\"Backup\"} 0x7 %s\n"
	const uneven = "4 5 6x2 7x6 11 12 14x1 15x9 19 21x3 22x20"
	failures := fmt.Sprintf(retried, "failed", uneven)
	requireWorkerPass(t, "", usual+failures+fmt.Sprintf(retried, "executed", uneven)+looks+"expect message \"22 failures in 22 runs\" topic=later-look")
	requireWorkerPass(t, "", usual+failures+fmt.Sprintf(retried, "executed", "50+50x50")+looks+"expect no message topic=later-look")
}

func TestFlakyTaskThatRunsMoreOftenIsNoRegression(t *testing.T) {
	runInParallel(t, false)
	const wasFlaky = "load 30s from -7201s\n  sidekiq_jobs_failed_total{job=\"shop\", instance=\"1.0\", version=\"1.0\", worker=\"Hook\"} 0+10x240 stale\n"
	usual := loadTask("Sync", 3000, 3000, 0) + wasFlaky
	requireWorkerPass(t, "", usual+loadTask("Hook", 100, 500, 50)+passesWorker)
	requireWorkerPass(t, "", usual+loadTask("Hook", 100, 500, 400)+bakesWorker+"expect rollback 1.0")
}

func TestASlowTaskIsJudgedByItsOwnPast(t *testing.T) {
	runInParallel(t, false)
	task := func(name, version string, runs, seconds float64) (text string) {
		add := func(metric, label string, step float64) {
			text += fmt.Sprintf("  sidekiq_%s{job=\"shop\", instance=%[2]q, version=%[2]q, worker=%q%s} 0+%gx240 stale\n", metric, version, name, label, step)
		}
		add("jobs_executed_total", "", runs)
		add("job_runtime_seconds_count", "", runs)
		add("job_runtime_seconds_sum", "", runs*seconds)
		for _, edge := range []float64{0.1, 0.25, 1, 10, math.Inf(1)} {
			within := runs
			if seconds > edge {
				within = 0
			}
			add("job_runtime_seconds_bucket", fmt.Sprintf(`, le="%g"`, edge), within)
		}
		return text
	}
	past := "load 30s from -7201s\n" + task("Sync", "1.0", 600, 0.2) + task("Mail", "1.0", 300, 0.05) + "load 30s\n"
	export := task("Export", "1.1", 150, 5)
	const goesBack = bakesWorker + "expect rollback 1.0"
	requireWorkerPass(t, "", past+task("SyncJob", "1.1", 600, 2)+task("Mail", "1.1", 300, 0.05)+bakesWorker+"expect ruling ask")
	requireWorkerPass(t, "", past+task("Sync", "1.1", 600, 0.2)+task("Mail", "1.1", 300, 0.05)+export+passesWorker)
	requireWorkerPass(t, "", past+task("Sync", "1.1", 600, 2)+task("Mail", "1.1", 300, 0.05)+export+goesBack)
	requireWorkerPass(t, "", past+task("SyncJob", "1.1", 600, 2)+task("MailJob", "1.1", 300, 2)+goesBack)
}
