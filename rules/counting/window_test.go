package counting_test

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
)

func TestWindowHasExactlyTheRowsThatAreYoungerThanItsLength(t *testing.T) {
	type timedRow struct {
		at     time.Time
		counts []float64
	}
	durations := rapid.SampledFrom([]time.Duration{time.Millisecond, time.Second, 15 * time.Second, 30 * time.Second, time.Minute, 1000 * time.Hour})
	count := rapid.OneOf(rapid.Float64Min(0), rapid.SampledFrom([]float64{0, 1, 300, 1e9}))
	rapid.Check(t, func(t *rapid.T) {
		var window counting.Window
		var want []timedRow
		length, width, at := durations.Draw(t, "length"), rapid.IntRange(1, 12).Draw(t, "width"), time.Unix(rapid.Int64Range(-1e9, 4e9).Draw(t, "start"), 0)
		for _, gap := range rapid.SliceOf(durations).Draw(t, "gaps") {
			at = at.Add(gap)
			added := timedRow{at, rapid.SliceOfN(count, width, width).Draw(t, "counts")}
			window.Add(at, rules.Duration(length), added.counts...)
			want = append(slices.DeleteFunc(want, func(r timedRow) bool { return at.Sub(r.at) >= length }), added)

			var got [][]float64
			row := make([]float64, width)
			window.ForEachRow(row, func() { got = append(got, slices.Clone(row)) })
			if !slices.EqualFunc(got, want, func(a []float64, b timedRow) bool { return slices.Equal(a, b.counts) }) || int(window.Duration(1)) != len(want) {
				t.Fatalf("got %v, want %v", got, want)
			}
		}
	})
}
