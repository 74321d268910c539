package shift

import (
	"cmp"
	"errors"
	"maps"
	"math"
	"slices"

	"github.com/bakewatch/bakewatch/internal/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// tally adds up what one arm did, and what is usual for its mix of routes.
type tally struct {
	timing
	usualSum          float64
	total             float64   // of the buckets
	above, usualAbove []float64 // by edge
	maybeAbove        []float64 // with the buckets that contain the edge
	hasNewRoutes      bool      // most requests go to them
}

const badSumNote = "The sum of durations is missing, negative or not a number, so the mean isn't judged."

// add returns a sentence if something can't be counted.
func (t *tally) add(s *Survey, traffic *picture.Traffic) (note string) {
	split := picture.Split{Parts: map[string]*picture.Part{"": {Counts: traffic.Counts}}}
	if s.isDivided {
		split = traffic.Split(picture.MeanDuration, s.division)
	}
	if err := cmp.Or(traffic.MeanErr, split.Err); errors.Is(err, picture.ErrTooManyParts) {
		return "There are too many new routes to judge the middle and the mean."
	} else if err != nil {
		return "The middle and the mean aren't judged now. " + rules.DescribeQueryError(err)
	}
	timings := map[string]timing{}
	for name, part := range split.Parts {
		if part.Durations.Count > 0 && len(s.routes) > 0 {
			timings[name] = timingOf(&part.Durations)
		}
	}
	mix, isNew := s.findMix(timings)
	t.hasNewRoutes = t.hasNewRoutes || isNew
	if s.hasMiddle() && traffic.BucketsErr == nil {
		t.addBuckets(s, traffic.Durations.Buckets, mix)
	}
	for _, m := range mix {
		switch {
		case !s.hasMean(), m.usual == nil, m.usual.mean == 0:
		case math.IsNaN(m.sum):
			note = badSumNote
		default:
			t.timing, t.usualSum = t.plus(m.timing), t.usualSum+m.count*m.usual.mean
		}
	}
	return note
}

type routeTiming struct {
	timing
	usual *route // nil: the route is new
}

// findMix compares with the whole service if nearly all routes are new, because then they were renamed.
func (s *Survey) findMix(timings map[string]timing) (mix []routeTiming, isNew bool) {
	var all timing
	var known float64
	for _, name := range slices.Sorted(maps.Keys(timings)) {
		m := routeTiming{timing: timings[name]}
		if usual := s.routes[name]; usual != nil {
			if known += m.count; usual.count >= minRequests {
				m.usual = usual
			}
		}
		mix, all = append(mix, m), all.plus(m.timing)
	}
	if known < all.count/10 {
		return []routeTiming{{all, &s.whole}}, true
	}
	return mix, false
}

// addBuckets expects the requests of new routes to be above every edge.
func (t *tally) addBuckets(s *Survey, b picture.Buckets, mix []routeTiming) {
	total, counted := b.Total(), 0.0
	if len(s.routes) == 0 {
		mix = []routeTiming{{timing{count: total}, &s.whole}}
	}
	for _, m := range mix {
		counted += m.count
	}
	if total == 0 || counted == 0 {
		return
	}
	if t.total += total; t.above == nil {
		t.above, t.usualAbove = make([]float64, len(s.edges)), make([]float64, len(s.edges))
		t.maybeAbove = make([]float64, len(s.edges))
	}
	for i, edge := range s.edges {
		within := 0.0
		for _, m := range mix {
			if m.usual != nil {
				within += m.count * float64(1-m.usual.above[i])
			}
		}
		t.above[i] += b.SurelyAbove(edge)
		t.maybeAbove[i] += b.MaybeAbove(edge)
		t.usualAbove[i] += total * max(0, 1-within/counted)
	}
}

// minMiddleShare is how many requests must be above an edge for it to belong to the middle.
const minMiddleShare = 0.25

// meanGain compares the mean with the usual one, and with the control's if there is one.
func (s *Survey) meanGain(version, control *tally) float64 {
	usual, variance := version.usualSum/version.count, 1/version.count
	if control != nil {
		usual, variance = usual*max(1, control.sum/control.usualSum), variance+1/control.count
	}
	if version.mean() < usual+minSlowdown {
		return 0
	}
	rise, margin := math.Log(version.mean()/usual), max(s.meanMargin, math.Log1p(2.5*s.spread*math.Sqrt(variance)))
	if rise > margin && rise <= s.spikeMargin {
		return spikeGain
	}
	return gainOf(rise / max(margin, s.spikeMargin))
}

// middleGain is meanGain for the edge at which it is largest, among those with at least minShare of the requests above.
func (s *Survey) middleGain(version, control *tally, minShare float64) (_ float64, edge int) {
	excess := 0.0
	for i := range s.edges {
		j, share := s.fasterEdge(i), version.above[i]/version.total
		if j < 0 || share < minShare {
			continue
		}
		usual, variance := angle(version.usualAbove[j]/version.total), 1/version.total
		if control != nil {
			usual += max(0, angle(control.maybeAbove[j]/control.total)-angle(control.usualAbove[j]/control.total))
			variance += 1 / control.total
		}
		if x := (angle(share) - usual) / (s.shareMargins[i] + math.Sqrt(variance)); x > excess {
			excess, edge = x, i
		}
	}
	return gainOf(excess), edge
}
