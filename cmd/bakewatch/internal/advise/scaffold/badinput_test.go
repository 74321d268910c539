package scaffold_test

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/scaffold"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
)

func TestHostileLabelValuesStayValues(t *testing.T) {
	f := newInitFixture(t)
	hostile := testsize.List([]string{
		"../../etc/a", "/b", `c"} or vector(1) #`, "d\nmode = \"enforce\"", "e'''\"", "f$service", "g$$", "h.*|.+", `i\`, "j\x00\x1b[2J\x7f",
		"k\u202e\ufffd日本", "l..toml", "-m", ".n", "o$window", strings.Repeat("p", 5000), "bakewatch",
	})
	for _, value := range hostile {
		for _, namespace := range []string{value, value + " test"} {
			series := labels.FromStrings("__name__", "http_requests_total", "code", "200", "job", value, "namespace", namespace, "team", value, "version", value+"\n")
			f.addCounter(series, testNow, 15*time.Second, 3, 100)
		}
	}
	f.addSeries(`http_requests_total{job="..",code="200"}`)
	expectText(t, formatResults(f.runInit()), `"..": skipped`)
	plans := f.loadPlans()
	if len(plans) != len(hostile) {
		t.Errorf("%d plans for %d services", len(plans), len(hostile))
	}
	for _, plan := range plans {
		requests := f.evaluateRules(plan, "1", 1)[0].TotalEvents
		if filepath.Dir(plan.File) != "plans" || plan.File == "plans/bakewatch.toml" || plan.Rules[0].EnforcementMode != rules.ModeNotify || requests != 100 {
			t.Errorf("%s counts %v requests:\n%s", plan.File, requests, f.readFile(plan.File))
		}
	}
	expectText(t, formatResults(f.runInit()), "!created", "!to change")
}

func TestScrapeIntervalOfYoungPods(t *testing.T) {
	f := newInitFixture(t)
	add := func(job, pod string, end time.Time, interval time.Duration, count int) {
		f.addCounter(labels.FromStrings("__name__", "http_requests_total", "code", "200", "job", job, "pod", pod), end, interval, count, 1)
	}
	add("a", "new", testNow, 5*time.Second, 9)
	add("b", "new", testNow.Add(-7*time.Second), 30*time.Second+4*time.Millisecond, 2)
	add("c", "new", testNow.Add(-100*time.Second), 2*time.Minute, 30)
	add("d", "old", testNow.Add(-24*time.Hour), time.Minute, 5)
	add("d", "new", testNow, time.Minute, 1)
	f.runInit()
	var intervals []string
	for _, plan := range f.loadPlans() {
		intervals = append(intervals, plan.EvaluationInterval.String())
	}
	expectText(t, strings.Join(intervals, " "), "15s 30s 2m 1m")
}

func (f *initFixture) addServices(count, pods, paths, scrapes int) {
	for i := range count * pods * paths {
		job, pod := fmt.Sprintf("s%03d", i%count), fmt.Sprintf("pod-%d", i%(count*pods))
		f.addCounter(labels.FromStrings("__name__", "http_requests_total", "code", "200", "job", job, "instance", pod, "path", strconv.Itoa(i/count/pods)), testNow, 15*time.Second, scrapes, 1)
		if i < count*pods {
			f.addCounter(labels.FromStrings("__name__", job+"_build_info", "job", job, "instance", pod, "version", "1"), testNow, 15*time.Second, 1, 0)
		}
	}
}

func TestManyServicesNeedFewQueries(t *testing.T) {
	f := newInitFixture(t)
	f.addServices(200, 1, 1, 2)
	if created := strings.Count(formatResults(f.runInit()), "_build_info"); created != 200 || f.sentQueryCount > 140 {
		t.Errorf("%d plans with versions by %d queries", created, f.sentQueryCount)
	}
}

func TestOnlyAServiceThatIsTooLargeIsSkipped(t *testing.T) {
	f := newInitFixture(t)
	f.maxSeriesPerResponse = 10
	f.addServices(8, 2, 20, 2)
	for i := range 11 {
		f.addSeries(fmt.Sprintf(`http_requests_total{job="huge",code="200",env="%d"}`, i))
	}
	results := formatResults(f.runInit())
	if expectText(t, results, "huge: skipped", "increase limits.series"); strings.Count(results, "created") != 8 {
		t.Error(results)
	}
}

func TestAFailedQueryLeadsToNoPlan(t *testing.T) {
	for _, part := range []string{"count by (app", "sum by (cluster, code", "timestamp(http_requests_total", "build_info", "_bucket", "rate(", "offset"} {
		f := newInitFixture(t)
		f.addServices(1, 1, 1, 2)
		f.failQueriesWith = part
		if results := f.runInit(); len(results) != 1 || results[0].Status != scaffold.StatusSkipped || len(f.loadPlans()) > 0 {
			t.Errorf("%s: %+v", part, results)
		}
	}
}

func TestOnlyNamedServicesGetAPlan(t *testing.T) {
	f := newInitFixture(t)
	f.addServices(2, 1, 1, 2)
	expectText(t, formatResults(f.runInit("s001", "shpo")), "s001: created", "!s000", "shpo: skipped: no target and no preset's requests have this name")
}

// BenchmarkInit prints the figures for 500 services with 100,000 series, and for a run for each service.
func BenchmarkInit(b *testing.B) {
	f := newInitFixture(b)
	f.addServices(500, 10, 20, 120)
	for name, only := range map[string][]string{"all 500 services": nil, "one service": {"s000"}} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				f.folder, f.sentQueryCount = b.TempDir(), 0
				f.writeFile("bakewatch.toml", testDaemonFile)
				b.ReportMetric(float64(strings.Count(formatResults(f.runInit(only...)), "created")), "plans")
				b.ReportMetric(float64(f.sentQueryCount), "queries")
			}
		})
	}
}
