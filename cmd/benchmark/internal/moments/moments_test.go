package moments

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/rules"
)

func load(t *testing.T, text string) ([]*Recording, error) {
	t.Helper()
	folder := t.TempDir()
	if err := os.WriteFile(filepath.Join(folder, "shop.csv"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return Load([]string{folder})
}

// fourDays has twice the value in its second half, and trouble on its last day.
func fourDays(t *testing.T) []*Recording {
	t.Helper()
	text := []byte("time,value,total,errors,trouble\n")
	for second := 0; second < 4*day; second += 5 * minute {
		text = fmt.Appendf(text, "%d,%d,303,33,%d\n", second, 7+7*(second/(2*day)), second/(3*day))
	}
	recordings, err := load(t, string(text))
	if err != nil {
		t.Fatal(err)
	}
	return recordings
}

func TestSeedsKeepToTheirHalfAndAvoidTrouble(t *testing.T) {
	t.Parallel()
	for first, from := range map[uint64]int{0: day, harness.ReportingSeed: 2 * day} {
		for _, m := range Find(fourDays(t), first, 500, regexp.MustCompile("")) {
			if m.second < from || m.second+maxWatch > from+day {
				t.Fatal(m)
			}
		}
	}
}

func TestASeriesBecomesTrafficOrDurations(t *testing.T) {
	t.Parallel()
	recording := fourDays(t)[0]
	for _, c := range []struct {
		role           role
		series, metric string
		perSecond      float64
	}{
		{traffic, "value", "http_requests_total", 20},
		{traffic, "total", `http_requests_total{code="500"}`, 0.11},
		{mean, "value", "http_requests_total", 10},
		{mean, "value", "http_request_duration_seconds_sum", 2},
		{tripled, "value", "http_request_duration_seconds_sum", 6},
	} {
		store := Moment{role: c.role, recording: recording, series: c.series, second: 2 * day}.play()
		query := rules.Query{PromQLTemplate: "sum(rate(" + c.metric + "[30m]))"}
		got := harness.NewSampler(store, 0).QueryInstant(t.Context(), harness.TimeOf(30*minute), []rules.Query{query})[0]
		if len(got.Samples) != 1 || math.Abs(got.Samples[0].Value/c.perSecond-1) > 0.03 {
			t.Errorf("%v: got %v", c, got)
		}
	}
}

func TestOnlyTheTripledMeanOfASteadySeriesIsBlamed(t *testing.T) {
	t.Parallel()
	var results []Result
	for _, m := range Find(fourDays(t), 0, len(draws), regexp.MustCompile("")) {
		r, err := m.Judge(t.Context(), "")
		if err != nil || r.Mistake() != "" {
			t.Fatalf("%v\n%s", err, r.outcome.Story)
		}
		results = append(results, r)
	}
	page := FormatReport(results)
	if !strings.Contains(page, "all healthy | 4 | 4 | 0 | 0 | 0 |") || !strings.Contains(page, "all tripled | 1 | 0 | 1 | 1 |") {
		t.Error(page)
	}
}

func TestLoadSaysWhatIsWrong(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"":                         "below a header",
		"time,a\n0,1\n60,-1":       `line 3: "-1"`,
		"time,a\n0,1\n60,1\n180,1": "line 4: rows must be evenly spaced",
		"time,a\n0,1\n0,1":         "3 days",
		"time,a\n0,0\n600000,0":    "above 0",
	} {
		if _, err := load(t, text); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}
