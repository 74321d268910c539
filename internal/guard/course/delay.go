package course

import (
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/guard"
	"github.com/bakewatch/bakewatch/internal/picture"
)

const (
	// manyRequests is the share that must have become slower than an edge above the claim's own.
	manyRequests = 0.005
	// bulk is a share that can cross an edge by a hair, so that only the mean tells by how much.
	bulk = 0.25
	// A request that has newly reached a bucket has gained at least half of its lower edge. Most gain less than a third of the upper one.
	partOfLowerEdge, partOfUpperEdge = 1.0 / 2, 1.0 / 3
)

// findDelay estimates how much longer the affected requests take: by the mean, and by the highest bucket that many have newly reached.
func (v *view) findDelay(claimedEdge float64) *time.Duration {
	now, usual := v.now.sum(v.claimed), v.claimed(&v.past.usual)
	if control := v.now.sum(v.old); usual.requests() == 0 {
		usual = control
	}
	if !v.kind.IsOfDurations() {
		return nil
	}
	hasMean := now.timed > 0 && usual.timed > 0
	rise := meanDuration(now).Mean() - meanDuration(usual).Mean()
	if v.kind == guard.MeanDuration {
		hasMean, rise = true, meanDuration(now).Mean()-v.usual
	}
	bucket, share := v.findSlowestBucket(now, usual, claimedEdge)
	least, most := partOfLowerEdge*bucket.Low, partOfUpperEdge*bucket.High
	switch {
	case share == 0 && v.kind == guard.MeanDuration:
		return toDuration(rise)
	case share == 0, !hasMean && math.IsInf(most, 1):
		return nil
	case !hasMean:
		return toDuration(max(least, most))
	case share >= bulk && rise > 0:
		least = 0
	}
	return toDuration(max(rise, least, min(most, rise/share)))
}

// findSlowestBucket also returns the share of the requests that are newly in it or above it; 0: there is no such bucket.
func (v *view) findSlowestBucket(now, usual tally, claimedEdge float64) (bucket picture.Bound, share float64) {
	high := math.Inf(1)
	for i, edge := range slices.Backward(v.edges) {
		slow := aboveEdge(i)(now)
		scale := guard.Scale{Measure: guard.SlowRequests, Usual: aboveEdge(i)(usual).Mean(), Trouble: slow.Mean()}
		share = scale.Trouble - scale.Usual
		isClaimed := v.kind == guard.SlowRequests && (edge < claimedEdge || picture.IsSameEdge(edge, claimedEdge))
		if isClaimed || share >= max(manyRequests, scale.Usual) && scale.Suffers(slow) {
			return picture.Bound{Low: edge, High: high}, max(0, share)
		}
		high = edge
	}
	return picture.Bound{}, 0
}

func toDuration(seconds float64) *time.Duration {
	return new(time.Duration(min(max(0, seconds), picture.Day.Seconds()) * float64(time.Second)))
}
