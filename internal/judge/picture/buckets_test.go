package picture_test

import (
	"math"
	"slices"
	"testing"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

func expect[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func TestTwoLayoutsGuessNothingBetweenTheirSharedEdges(t *testing.T) {
	first := picture.NewBuckets([]float64{0.1, 0.5, 1}, 80, 10, 6, 4)
	var both picture.Buckets
	both.Add(first)
	both.Add(picture.NewBuckets([]float64{0.1, 1}, 50, 30, 20))

	expect(t, "all", both.Total(), 200)
	expect(t, "surely slow", both.SurelyAbove(0.5), 30)
	expect(t, "maybe slow", both.MaybeAbove(0.5), 60)
	expect(t, "the next shared edge", both.EdgeFrom(0.5), 1)
	expect(t, "an edge above all", both.EdgeFrom(2), 0)
	expect(t, "the shared edges", slices.Equal(both.Edges(), []float64{0.1, 1}), true)
	expect(t, "what was added", first.Total(), 100)
}

func TestRoundedEdgesAreTheSame(t *testing.T) {
	b := picture.NewBuckets([]float64{0.3333}, 9, 1)
	expect(t, "it has the edge", b.HasEdge(1.0/3), true)
	expect(t, "surely slow", b.SurelyAbove(1.0/3), 1)
	expect(t, "maybe slow", b.MaybeAbove(1.0/3), 1)
}

func TestQuantile(t *testing.T) {
	b := picture.NewBuckets([]float64{1, 2}, 50, 40, 10)
	expect(t, "in the first bucket", b.Quantile(0.25), 0.5)
	expect(t, "in the second", b.Quantile(0.7), 1.5)
	expect(t, "in the endless one", b.Quantile(0.99), 2)
	expect(t, "without requests", picture.Buckets{}.Quantile(0.5), 0)
}

func TestFineRangesHaveAnyEdge(t *testing.T) {
	b := picture.Buckets{Bounds: []picture.Bound{{Low: 0.4642, High: 0.5275}}, Counts: []float64{10}}
	expect(t, "the edge", b.EdgeFrom(0.5), 0.5)
	expect(t, "surely slow", b.SurelyAbove(0.5), 0)
	expect(t, "the median is near", math.Abs(b.Quantile(0.5)-0.5) < 0.1, true)
}
