package draw

import (
	"math"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/rules"
)

func find(first uint64, count int, pattern string) []Release {
	return Find(first, count, regexp.MustCompile(pattern))
}

func judge(t *testing.T, w *world) Result {
	t.Helper()
	result, err := w.judge(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	return result
}

func TestEveryFaultMeetsEveryDistraction(t *testing.T) {
	t.Parallel()
	met := map[[2]string]bool{}
	for seed := range uint64(50_000) {
		w := newWorld(New(FirstFullSeed + seed))
		met[[2]string{w.fault.name, w.distraction.name}] = true
	}
	for _, f := range slices.Concat(faults, quietFaults) {
		for _, d := range slices.Concat(distractions, twins) {
			if !met[[2]string{f.name, d.name}] {
				t.Errorf("%s never meets %s", f.name, d.name)
			}
		}
	}
}

func TestSamplesShowWhatWasDrawn(t *testing.T) {
	t.Parallel()
	r := Release{service: service{instances: 3, rate: 100, median: 0.05, startTime: 10, hasRoutes: true, shape: steady}}
	w := newWorld(r)
	w.strike(watched, span{5 * minute, forever}, trouble{failing: 0.3, delay: 0.45})
	store, users := w.play()
	if got := w.findGraveHarm(users); got != 5*minute {
		t.Errorf("grave harm begins at %s, want 5m", harness.FormatSecond(got))
	}
	sampler := harness.NewSampler(store, readAhead)
	for selector, want := range map[string]float64{
		`http_requests_total{path="/orders"}`:                           85,
		`http_requests_total{path="/readyz"}`:                           3 * probeRate,
		`http_requests_total{job="shop",code="500"}`:                    30,
		`http_requests_total{job="web",code="500"}`:                     3,
		`http_request_duration_seconds_sum{path="/orders"}`:             85 * 0.51,
		`http_request_duration_seconds_bucket{path="/orders",le="0.5"}`: 85 / 2.0,
	} {
		got := sampler.QueryInstant(t.Context(), harness.TimeOf(30*minute), []rules.Query{{PromQLTemplate: "sum(rate(" + selector + "[20m]))"}})[0]
		if len(got.Samples) != 1 || math.Abs(got.Samples[0].Value/want-1) > 0.1 {
			t.Errorf("%s: got %v, want %v a second", selector, got, want)
		}
	}
}

func TestQuietFaultsAndTheirTwinsShowInTheSamples(t *testing.T) {
	t.Parallel()
	const (
		good   = `sum(rate(http_requests_total{job="shop",code="200"}[5m]))`
		mean   = `sum(rate(http_request_duration_seconds_sum{job="shop"}[5m])) / ` + good
		memory = `avg(avg_over_time(process_resident_memory_bytes[10m]))`
	)
	for kind, c := range map[string]struct {
		query     string
		low, high float64 // times its value before the deployment
	}{
		"loses-route distraction=none":      {good, 0.75, 0.93},
		"loses-instance distraction=none":   {good, 0.45, 0.85},
		"tripled-mean distraction=none":     {mean, 2.5, 3.5},
		"much-memory distraction=none":      {memory, 4, 30},
		"memory-leak distraction=none":      {memory, 1.1, 2},
		"handle-leak distraction=none":      {`avg(process_open_fds)`, 3, 18},
		"new-addresses distraction=none":    {`count(count_over_time(up{job="shop"}[20m]))`, 4, 20},
		"none distraction=renamed-route":    {good, 0.95, 1.05},
		"none distraction=drained-instance": {good, 0.95, 1.05},
		"none distraction=autoscaling":      {good, 0.95, 1.05},
		"none distraction=greedy-client":    {good, 0.95, 1.05},
	} {
		store, _ := newWorld(find(FirstFullSeed, 1, "fault="+kind+` .*rolling .*instances=[2-4] rate=\d\d.*steady`)[0]).play()
		values := harness.NewSampler(store, readAhead).QueryRange(t.Context(),
			harness.DeployedAt, harness.TimeOf(40*minute), 40*time.Minute, []rules.Query{{PromQLTemplate: c.query}})[0]
		if got := values[1].Samples[0].Value / values[0].Samples[0].Value; got < c.low || got > c.high {
			t.Errorf("%s: %.2f times as much, want %v to %v", kind, got, c.low, c.high)
		}
	}
}

func TestReportCountsLookalikesApartAndMissesAsSlowest(t *testing.T) {
	t.Parallel()
	rolledBack := harness.Outcome{PagedAt: 4 * minute, RolledBackAt: 4 * minute, EndedAt: 4 * minute}
	live := harness.Outcome{PagedAt: minute, RolledBackAt: forever, EndedAt: forever}
	page := FormatReport([]Result{
		{class: healthyLookalike, graveAt: 5 * minute, outcome: rolledBack},
		{class: losing, graveAt: forever, faultAt: minute, outcome: harness.Outcome{PagedAt: 11 * minute}},
		{class: losing, graveAt: forever, outcome: harness.Outcome{PagedAt: 11 * minute}},
		{class: distracted, graveAt: 0, outcome: live},
		{class: plainlyBad, graveAt: 0, outcome: rolledBack},
		{class: plainlyBad, graveAt: forever, outcome: live},
	})
	for _, want := range []string{"1,000 rolled back | 0 of 1 |", "95% rolled back | 1 of 2 |", "release | never |", "3m | 1 of 2 |", "10m | 1 of 2 |"} {
		if !strings.Contains(page, want) {
			t.Errorf("%q is missing in:\n%s", want, page)
		}
	}
}
