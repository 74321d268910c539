package shift

import (
	"errors"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
	"github.com/bakewatch/bakewatch/rules"
)

// tally adds up what one arm did, and what is usual for its mix of routes.
type tally struct {
	yardstick.Level
	usualSum          float64
	total             float64   // of the buckets
	above, usualAbove []float64 // by edge
	maybeAbove        []float64 // with the buckets that contain the edge
	hasNewRoutes      bool      // most requests go to them
}

const badSumNote = "The sum of durations is missing, negative or not a number, so the mean isn't judged."

func (t *tally) requests() float64 { return max(t.Count, t.total) }

func (t *tally) usualMean() float64 { return t.usualSum / t.Count }

// add returns a sentence if something can't be counted.
func (t *tally) add(rs *routes, edges []float64, traffic *picture.Traffic) (note string) {
	mix, areNew, err := rs.findMix(traffic)
	if errors.Is(err, picture.ErrTooManyParts) {
		return "There are too many new routes to judge the middle and the mean."
	}
	if err != nil {
		return "The middle and the mean aren't judged now. " + rules.DescribeQueryError(err)
	}
	t.hasNewRoutes = t.hasNewRoutes || areNew
	if rs.whole.above != nil && traffic.BucketsErr == nil {
		t.addBuckets(edges, traffic.Durations.Buckets, mix)
	}
	for _, m := range mix {
		switch {
		case m.Count == 0, traffic.Durations.Count == 0:
		case !m.IsKnown():
			note = badSumNote
		case m.usual.mean > 0:
			t.Level = t.Plus(m.Level)
			t.usualSum += m.Count * m.usual.mean
		}
	}
	return note
}

// addBuckets expects the requests of new routes to be above every edge.
func (t *tally) addBuckets(edges []float64, b picture.Buckets, mix []timed) {
	total, counted := b.Total(), 0.0
	for _, m := range mix {
		counted += m.Count
	}
	if total == 0 || counted == 0 {
		return
	}
	t.total += total
	if t.above == nil {
		t.above, t.usualAbove = make([]float64, len(edges)), make([]float64, len(edges))
		t.maybeAbove = make([]float64, len(edges))
	}
	for i, edge := range edges {
		within := 0.0
		for _, m := range mix {
			if m.usual.above != nil {
				within += m.Count * float64(1-m.usual.above[i])
			}
		}
		t.above[i] += b.SurelyAbove(edge)
		t.maybeAbove[i] += b.MaybeAbove(edge)
		t.usualAbove[i] += total * max(0, 1-within/counted)
	}
}
