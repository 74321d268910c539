package resources

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

func TestServiceWithoutMetricsCostsOneRequest(t *testing.T) {
	r, err := (&Options{Requests: "r"}).BuildRule(rules.RuleSettings{EvaluationInterval: rules.Duration(time.Minute)})
	if err != nil {
		t.Fatal(err)
	}
	e := r.NewEvidence(rules.Deployment{OccurredAt: time.Unix(1_700_000_000, 0)}).(*evidence)
	e.LearnBaseline([][]rules.QueryResult{{{}}, {{}}, {{}}, {{}}}, nil)
	if _, more := e.NextBaselineRequest(); more || len(e.FurtherQueries()) > 0 {
		t.Errorf("more of the past: %t, queries: %v", more, e.FurtherQueries())
	}
}

func TestOnlyMemoryThatKeepsRisingIsSteadyGrowth(t *testing.T) {
	for name, c := range map[string]struct {
		at   func(minute float64) float64
		want bool
	}{
		"a leak":              {func(m float64) float64 { return m }, true},
		"a leak with garbage": {func(m float64) float64 { return m + 9*math.Mod(m, 2) }, true},
		"garbage":             {func(m float64) float64 { return math.Mod(m, 3) }, false},
		"one step":            {func(m float64) float64 { return math.Floor(m / 20) }, false},
		"a cache that fills":  {func(m float64) float64 { return min(m, 20) }, false},
	} {
		var i instance
		for age := time.Duration(0); age < 30*time.Minute; age += 15 * time.Second {
			i.bytes = 100 + c.at(age.Minutes())
			i.recordMemory(age, time.Minute)
		}
		if _, _, got := i.steadyGrowth(); got != c.want || len(i.lows) > 40 {
			t.Errorf("%s: %t, with %d lows", name, got, len(i.lows))
		}
	}
}

func TestFleetIsBoundedAndDropsWhatIsNoNumber(t *testing.T) {
	var all rules.QueryResult
	for n := range 5000 {
		all.Samples = append(all.Samples, rules.Sample{Labels: map[string]string{"instance": fmt.Sprint(n)}, Value: []float64{1, math.NaN(), -1, math.Inf(1)}[n%4]})
	}
	var total usage
	for _, i := range new(fleet).add(time.Unix(1, 0), []rules.QueryResult{all, all, {}, all, all}, "") {
		total.add(i)
	}
	if total.cores != maxInstances || total.peak != 1 {
		t.Errorf("got %+v", total)
	}
}
