package releasecost

import (
	"context"
	"math"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/watcher"
)

func TestCountersOfAPodAgreeAndOnlyABadOneFailsOften(t *testing.T) {
	t.Parallel()
	for isBad, want := range map[bool]float64{false: usualErrorShare, true: badErrorShare} {
		p := newPod(Release{isBad: isBad}, 0, 3)
		for range 2000 {
			p.serve(time.Unix(0, 0))
		}
		for _, r := range p.routes {
			count, all := r.count.value, r.buckets[len(buckets)-1]
			if r.ok.value+r.notFound.value+r.failed.value != count || all.value != count || all.labels.Get("le") != "+Inf" {
				t.Errorf("the counters of %s disagree", r.count.labels)
			}
			if share := r.failed.value / count; math.Abs(share/want-1) > 0.3 {
				t.Errorf("%v of the requests fail, want about %v", share, want)
			}
		}
	}
}

func TestSizesAreLimited(t *testing.T) {
	t.Parallel()
	for c, isValid := range map[Case]bool{
		{25, 40, fullBake}: true, {500, 5, minBake}: true,
		{0, 1, minBake}: false, {1, 0, minBake}: false, {math.MaxInt, 2, minBake}: false, {1, 1, time.Minute}: false, {1, 1, time.Hour}: false,
	} {
		if err := c.Check(); (err == nil) != isValid {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestMeterCountsRefusedAndAbandonedQueriesAsFailed(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("query") != "up" {
			w.WriteHeader(http.StatusUnprocessableEntity)
		}
	}))
	defer server.Close()
	abandoned, cancel := context.WithCancel(t.Context())
	cancel()
	m := &Meter{PrometheusURL: server.URL}
	for request, want := range map[*http.Request]int{
		httptest.NewRequest("GET", "/?query=up", nil):                       200,
		httptest.NewRequest("POST", "/", strings.NewReader("query=up")):     200,
		httptest.NewRequest("POST", "/", strings.NewReader("query=sum%28")): 422,
		httptest.NewRequestWithContext(abandoned, "GET", "/?query=up", nil): 502,
	} {
		response := httptest.NewRecorder()
		m.ServeHTTP(response, request)
		if response.Code != want {
			t.Errorf("got status %d, want %d", response.Code, want)
		}
	}
	if got := m.take(); got != (tally{queries: 4, failed: 2, longestBytes: 4}) || m.take() != (tally{}) {
		t.Errorf("got %+v", got)
	}
}

func TestShortBakeIsExtrapolatedWithoutRepeatingItsStart(t *testing.T) {
	t.Parallel()
	for bake, basis := range map[time.Duration]string{minBake: "extrapolated", 7 * time.Minute: "extrapolated", fullBake: "measured"} {
		r := result{bake: bake, readings: []reading{{server: usage{cpuSeconds: 100}}}}
		for n := 1; n <= int(bake/interval); n++ {
			r.readings = append(r.readings, reading{age: time.Duration(n) * interval, server: usage{cpuSeconds: 130 + float64(n)}, tally: tally{queries: 500 + 9*n}})
		}
		got := r.describe() + r.compare(reference{samplesSeconds: 20, graphsSeconds: 30})
		if !strings.Contains(got, "queries_per_evaluation=9.0") || !strings.Contains(got, "minutes=30.0 basis="+basis+" server_cpu_s=150.00 times_reference=3.0") {
			t.Errorf("a bake of %s:\n%s", bake, got)
		}
	}
}

func TestWrongOutcomesFail(t *testing.T) {
	t.Parallel()
	passed, bad := watcher.WatchView{Outcome: watcher.OutcomePassed}, Release{isBad: true}
	for name, c := range map[string]struct {
		result
		isRight bool
	}{
		"a good one passes":               {result{watch: passed}, true},
		"a good one is blamed and passes": {result{watch: passed, blamedBy: "latency"}, false},
		"a good one stays open":           {result{}, false},
		"a bad one is blamed":             {result{Release: bad, blamedBy: "error-rate"}, true},
		"a bad one passes":                {result{Release: bad, watch: passed}, false},
	} {
		if err := c.checkOutcome(); (err == nil) != c.isRight {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestUsageIsReadWhateverTheProgramIsCalled(t *testing.T) {
	t.Parallel()
	got, err := parseUsage("7 (a) b) S 1 7 7 0 -1 0 9 9 9 9 150 50 9 9", "VmHWM:\t 250000 kB\nRssAnon:\t 125000 kB\n")
	if err != nil || got != (usage{cpuSeconds: 2, peakMB: 256, ownMB: 128}) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestProcessOverItsMemoryLimitIsKilled(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("needs /proc")
	}
	child := exec.CommandContext(t.Context(), "sleep", "20")
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}
	errLimit := limitMemory(t.Context(), "it", child.Process, 0)
	if errExit := child.Wait(); errLimit == nil || errExit == nil {
		t.Errorf("the limit gave %v, and the process %v", errLimit, errExit)
	}
}
