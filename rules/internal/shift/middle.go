package shift

import (
	"math"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
)

// The middle's measure is how many more requests are surely slower than in the last day, as an angle.
const (
	// minShareMargin is the angle from 50% to 65%, or from 1% to 6%.
	minShareMargin = 0.15
	// minMiddleShare is how many requests must be above an edge for it to belong to the middle.
	minMiddleShare = 0.25
)

// angle gives a share of n requests the standard error 1/(2√n), whatever the share is.
func angle(share float64) float64 { return math.Asin(math.Sqrt(min(1, max(0, share)))) }

// learnMiddle has no usual level if the last day has too few requests in buckets.
func (s *Survey) learnMiddle(c yardstick.Config, past *picture.Past) yardstick.Yardstick {
	if s.bucketed < minPastRequests {
		return yardstick.Yardstick{}
	}
	whole := []timed{{yardstick.Level{Count: 1}, route{above: s.above}}}
	moved := yardstick.PastOf(past, func(r *picture.Row) yardstick.Level {
		var t tally
		t.addBuckets(s.edges, r.Durations.Buckets, whole)
		level, _ := s.measureMiddle(&t, nil, 0)
		return level
	})
	c.Scale = yardstick.Scale{Rise: func(block yardstick.Level, usual float64) float64 { return block.Mean() - usual }, Floor: minShareMargin}
	c.NeedsTwoDays = false // only one has buckets
	return yardstick.Learn(c, moved)
}

// measureMiddle takes the edge at which most have moved beyond chance, among those with at least minShare of the requests above.
func (s *Survey) measureMiddle(version, control *tally, minShare float64) (_ yardstick.Level, edge int) {
	most := 0.0
	for i, above := range version.above {
		j, share := s.fasterEdge(i), above/version.total
		if j < 0 || share < minShare {
			continue
		}
		usual, variance := angle(version.usualAbove[j]/version.total), 1/version.total
		if control != nil {
			usual += max(0, angle(control.maybeAbove[j]/control.total)-angle(control.usualAbove[j]/control.total))
			variance += 1 / control.total
		}
		if moved := angle(share) - usual - math.Sqrt(variance); moved > most {
			most, edge = moved, i
		}
	}
	return yardstick.Level{Sum: most * version.total, Count: version.total}, edge
}

// fasterEdge returns the index of the last edge that edge i is clearly slower than, or -1. If more requests are above edge i
// than were above that one, some are surely that much slower. More requests above the same edge may only have gone from 49ms to 51ms.
func (s *Survey) fasterEdge(i int) int {
	j := i - 1
	for j >= 0 && s.slowerThan(s.edges[j]) > s.edges[i] && !picture.IsSameEdge(s.slowerThan(s.edges[j]), s.edges[i]) {
		j--
	}
	return j
}
