package latency_test

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/internal/picturetest"
	"github.com/bakewatch/bakewatch/rules/internal/promtest"
	"github.com/bakewatch/bakewatch/rules/latency"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

var usualEdges = []float64{0.05, 0.1, 0.5, 1}

func withoutSum(c *picture.Counts) { c.Durations.Seconds = math.NaN() }

func withOnlyBuckets(c *picture.Counts) { c.Durations.Count, c.Durations.Seconds = 0, 0 }

// Requests take 70ms before.
func TestTheMeanDecidesWhereBucketsCannotBeCompared(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ old, changed []float64 }{
		"coarser":                 {usualEdges, []float64{1}},
		"disjoint":                {usualEdges, []float64{0.06, 0.7, 3}},
		"wider at the same place": {[]float64{0.1, 1}, []float64{0.8, 1}},
	} {
		old, same, slow := picturetest.Taking(0.07, c.old...), picturetest.Taking(0.07, c.changed...), picturetest.Taking(0.6, c.changed...)
		cases := map[string]picturetest.Case{
			"as fast":                 {Scene: picturetest.Scene{Before: old, Version: same}, Want: picturetest.Passes},
			"slower":                  {Scene: picturetest.Scene{Before: old, Version: slow}, Want: picturetest.RollsBack},
			"slower than the control": {Scene: picturetest.Scene{Before: old, Version: slow, Control: old}, Want: picturetest.RollsBack},
			"no sum":                  {Scene: picturetest.Scene{Before: old, Version: slow.With(withoutSum), Control: old}, Want: picturetest.Waits, Says: "no mean"},
			"no count":                {Scene: picturetest.Scene{Before: old, Version: slow.With(withOnlyBuckets)}, Want: picturetest.Waits, Says: "no mean"},
			"no earlier sum":          {Scene: picturetest.Scene{Before: old.With(withOnlyBuckets), Version: slow}, Want: picturetest.Waits, Says: "no mean"},
		}
		t.Run(name, func(t *testing.T) {
			picturetest.Run(t, &latency.Options{HistogramSelector: "d", Quantile: 0.99}, cases)
		})
		cases["no history, as fast"] = picturetest.Case{Scene: picturetest.Scene{Version: same, Control: old}, Want: picturetest.Passes}
		cases["no history, slower"] = picturetest.Case{Scene: picturetest.Scene{Version: slow, Control: old}, Want: picturetest.Asks, Says: "600ms on average"}
		cases["no history, no sum"] = picturetest.Case{Scene: picturetest.Scene{Version: slow.With(withoutSum), Control: old}, Want: picturetest.Waits}
		t.Run(name+" with max", func(t *testing.T) {
			picturetest.Run(t, &latency.Options{HistogramSelector: "d", Quantile: 0.99, MaxLatencyAtQuantile: quantity.MustParse("1s")}, cases)
		})
	}
}

func TestTheMeanDecidesIfNoEdgeIsLeftForTheTail(t *testing.T) {
	t.Parallel()
	old := picturetest.Taking(0.07, usualEdges...)
	picturetest.Run(t, &latency.Options{HistogramSelector: "d", Quantile: 0.99}, map[string]picturetest.Case{
		"as fast":          {Scene: picturetest.Scene{Before: old, Version: picturetest.Taking(0.07, 0.01)}, Want: picturetest.Passes},
		"slower":           {Scene: picturetest.Scene{Before: old, Version: picturetest.Taking(0.6, 0.01), Control: old}, Want: picturetest.RollsBack},
		"a slower summary": {Scene: picturetest.Scene{Before: old, Version: picturetest.Taking(0.6)}, Want: picturetest.RollsBack},
		"no sum":           {Scene: picturetest.Scene{Before: old, Version: picturetest.Taking(0.6, 0.01).With(withoutSum)}, Want: picturetest.Waits},
	})
}

func TestHarmlessBucketsPassWithoutAMean(t *testing.T) {
	t.Parallel()
	cases := map[string]picturetest.Case{}
	for _, edges := range [][]float64{usualEdges, {0.01, 0.05, 0.06, 0.08, 0.1, 0.5, 1}, {0.1, 1}, {0.05, 0.1}, {0.04, 0.11, 2}, {0.08, 2}} {
		scene := picturetest.Scene{Before: picturetest.Taking(0.07, usualEdges...), Version: picturetest.Taking(0.07, edges...).With(withoutSum)}
		cases[fmt.Sprint(edges)] = picturetest.Case{Scene: scene, Want: picturetest.Passes}
	}
	picturetest.Run(t, &latency.Options{HistogramSelector: "d", Quantile: 0.99}, cases)
}

func TestCoarserControlMakesNoVersionLookSlow(t *testing.T) {
	t.Parallel()
	mixed := func(edges ...float64) picturetest.Traffic {
		return picturetest.Routes(map[string]picturetest.Traffic{"a": picturetest.Taking(0.07, edges...), "b": picturetest.Taking(0.6, edges...)})
	}
	picturetest.Run(t, &latency.Options{HistogramSelector: "d", Quantile: 0.3, MaxLatencyAtQuantile: quantity.MustParse("500ms")}, map[string]picturetest.Case{
		"without a history": {Scene: picturetest.Scene{Version: mixed(0.5, 1), Control: mixed(1)}, Want: picturetest.Passes},
	})
}

func TestDurationsOfABadVersionAreNeverUsual(t *testing.T) {
	t.Parallel()
	again := func(periods picture.Periods, edges ...float64) picturetest.Scene {
		slow := picturetest.Taking(0.4, edges...)
		return picturetest.Scene{Before: picturetest.Taking(0.07, edges...).Then(-2*time.Hour, slow), Version: slow, Periods: periods}
	}
	bad := picture.Periods{Bad: picturetest.Between(-2*time.Hour, 0)}
	left := picture.Periods{Bad: picturetest.Between(-2*time.Hour, -100*time.Minute), Lingering: picturetest.Between(-100*time.Minute, 0)}
	atPeak := again(bad)
	atPeak.History, atPeak.Before = 25*time.Hour, atPeak.Version.Then(-22*time.Hour, atPeak.Before)
	picturetest.Run(t, &latency.Options{HistogramSelector: "d", Quantile: 0.99}, map[string]picturetest.Case{
		"a good version":            {Scene: again(picture.Periods{}, usualEdges...), Want: picturetest.Passes},
		"the tail":                  {Scene: again(bad, usualEdges...), Want: picturetest.RollsBack},
		"the mean":                  {Scene: again(bad), Want: picturetest.RollsBack, Says: "up from 70ms"},
		"the tail, left live":       {Scene: again(left, usualEdges...), Want: picturetest.Tells},
		"the mean, left live":       {Scene: again(left), Want: picturetest.RollsBack, Says: "up from 70ms"},
		"as at this time yesterday": {Scene: atPeak, Want: picturetest.Passes},
	})
}

func TestSlowerMeanIsNoBreachIfAReferenceServiceIsSlowToo(t *testing.T) {
	t.Parallel()
	plain := promtest.BuildRule(t, &latency.Options{HistogramSelector: "d", Quantile: 0.99}, picturetest.Settings())
	rule, err := plain.(*compare.Rule).WithReferenceServices([]compare.ReferenceRule{{Service: "search", Rule: plain}})
	if err != nil {
		t.Fatal(err)
	}
	for seconds, want := range map[float64]picturetest.Outcome{0.07: picturetest.RollsBack, 0.4: picturetest.Passes} {
		search := picturetest.Scene{Before: picturetest.Taking(0.07, usualEdges...), Version: picturetest.Taking(seconds, usualEdges...)}
		scene := picturetest.Scene{Before: picturetest.Taking(0.07, 1), Version: picturetest.Taking(0.4, 1), Others: map[string]picturetest.Scene{"search": search}}
		if got, last := scene.Bake(rule); got != want {
			t.Errorf("beside %vs, it %s: %s", seconds, got, last.Reason)
		}
	}
}
