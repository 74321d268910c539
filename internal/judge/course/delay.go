package course

import (
	"math"
	"slices"
	"time"

	"gonum.org/v1/gonum/mathext"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

const (
	// delayMinutes have enough requests for the rare slow ones.
	delayMinutes = 5
	// manyRequests is the share that must have become slower than an edge above the claim's own.
	manyRequests = 0.005
	// A thin tail doubles if all requests take a tenth longer. These leave room for chance in its few requests.
	tailSteepness, maxTailGrowth = 14, 6
	// A mean that has made a clearShift carries its tail to tailReach times itself, where no request may have been before.
	clearShift, tailReach = 1.25, 5
	// bulk is a share that can cross an edge by a hair, so that only the mean tells by how much.
	bulk = 0.25
	// A request that has newly reached a bucket has gained at least half of its lower edge. Most gain less than a third of the upper one.
	partOfLowerEdge, partOfUpperEdge = 1.0 / 2, 1.0 / 3
)

// addDelay takes the worst route too, because a harmless shift of all requests must not hide one that has become slow.
func (v *view) addDelay(c *Account) {
	recent := v.afterLoneBlip(v.trouble).last(delayMinutes * v.minute)
	now, usual := recent.sum(v.claimed), v.claimed(&v.past.usual)
	if usual.requests() == 0 {
		usual = recent.sum(v.old)
	}
	c.Slowdown = v.findSlowdown(now, usual, c.Quantile)
	c.IsMild = v.isMild(now, usual, c.Quantile) && v.isMild(v.afterLoneBlip(v.trouble).sum(v.claimed), usual, c.Quantile)
	claimedEdge := c.Edge
	if v.kind == picture.MeanDuration { // the rule allows for the mix of routes
		usual.timed, usual.seconds = 1, float32(v.usual)
		claimedEdge = 0
	}
	delay := v.estimateDelay(now, usual, claimedEdge)
	if math.IsInf(delay, 1) {
		return
	}
	c.Delay = toDuration(max(delay, v.findWorstRouteDelay(recent)))
	if now.timed > 0 && usual.timed > 0 {
		c.MeanDelay = toDuration(meanDuration(now).Mean() - meanDuration(usual).Mean())
	}
}

// afterLoneBlip leaves out one short rise that has ended. A harmless shift keeps the trouble going, but users no longer feel that rise.
func (v *view) afterLoneBlip(ps periods) periods {
	now := meanDuration(ps.last(v.minute).sum(v.claimed))
	s := Series{picture.MeanDuration, now.Mean(), v.minute, ps.points(meanDuration, v.claimed)}
	if now.Count < EnoughRequests {
		return ps
	}
	rises := s.findEpisodes()
	if len(rises) != 1 {
		return ps
	}
	length, after := s.during(rises[0]).Span, ps[rises[0].end:]
	if length > nowMinutes*v.minute || after.span() < max(length, v.minute) {
		return ps
	}
	return after
}

// findWorstRouteDelay only counts routes that take twice as long, because one of many is always somewhat slower by chance.
func (v *view) findWorstRouteDelay(recent periods) (worst float64) {
	var cells []cell[route]
	for _, p := range recent {
		cells = joinCells(cells, p.routes)
	}
	for _, c := range cells {
		now, usual := meanDuration(c.tally), meanDuration(ofRoute(c.key)(&v.past.usual))
		if min(now.Count, usual.Count) >= EnoughRequests && now.Mean() >= 2*usual.Mean() {
			worst = max(worst, now.Mean()-usual.Mean())
		}
	}
	return worst
}

// estimateDelay goes by the mean, and by the highest bucket that many requests have newly reached. It is infinite if neither bounds it.
func (v *view) estimateDelay(now, usual tally, claimedEdge float64) float64 {
	hasMean := now.timed > 0 && usual.timed > 0
	rise := meanDuration(now).Mean() - meanDuration(usual).Mean()
	bucket, share := v.findSlowestBucket(now, usual, claimedEdge)
	least, most := partOfLowerEdge*bucket.Low, partOfUpperEdge*bucket.High
	unexplained := max(0, share-v.shareCarriedByShift(now, usual, bucket.Low))
	switch {
	case share == 0 && claimedEdge == 0 && hasMean:
		return rise
	case share == 0:
		return math.Inf(1)
	case !hasMean:
		return max(least, most)
	case unexplained < manyRequests && rise/bucket.High > unexplained && v.isTailOfShift(now, usual, bucket.Low): // the slow requests alone can't have added so much
		return rise
	case share >= bulk && rise > 0:
		least = 0
	}
	if math.IsInf(most, 1) { // the rise isn't that of these requests alone, and a second is harm anyway
		most = max(bucket.Low, time.Second.Seconds())
	}
	return max(rise, least, min(most, rise/share))
}

// shareCarriedByShift returns how many more requests pass an edge if they have moved like the faster ones. Durations are about
// log-normal, so a slower host moves them equally many deviations at every edge. A slowdown of some requests hardly moves the bulk.
func (v *view) shareCarriedByShift(now, usual tally, edge float64) float64 {
	tail := slices.Index(v.edges, edge)
	if tail < 0 {
		return 0
	}
	moved := math.Inf(1)
	for i := tail; i >= 0; i-- {
		was, is := aboveEdge(i)(usual).Mean(), aboveEdge(i)(now).Mean()
		if was <= 0 || is <= was || is >= 1 {
			return 0
		}
		moved = min(moved, mathext.NormalQuantile(is)-mathext.NormalQuantile(was))
		if i < tail && was >= bulk {
			usualTail := aboveEdge(tail)(usual).Mean()
			return normalShare(mathext.NormalQuantile(usualTail)+moved) - usualTail
		}
	}
	return 0
}

// normalShare is the inverse of mathext.NormalQuantile.
func normalShare(deviations float64) float64 { return math.Erfc(-deviations/math.Sqrt2) / 2 }

// isTailOfShift reports whether the requests above an edge have grown no more than they do if all get a little slower, as on another host.
func (v *view) isTailOfShift(now, usual tally, edge float64) bool {
	tail := aboveEdge(slices.Index(v.edges, edge))
	shift := meanDuration(now).Mean() / meanDuration(usual).Mean()
	if shift >= clearShift && edge <= tailReach*meanDuration(now).Mean() {
		return true
	}
	return tail(now).Mean() <= tail(usual).Mean()*min(maxTailGrowth, math.Pow(shift, tailSteepness))
}

// findSlowestBucket also returns the share of the requests that are newly in it or above it; 0: there is no such bucket.
func (v *view) findSlowestBucket(now, usual tally, claimedEdge float64) (bucket picture.Bound, share float64) {
	high := math.Inf(1)
	for i, edge := range slices.Backward(v.edges) {
		slow := aboveEdge(i)(now)
		scale := Scale{Measure: picture.SlowRequests, Usual: aboveEdge(i)(usual).Mean(), Trouble: slow.Mean()}
		share = scale.Trouble - scale.Usual
		isClaimed := edge < claimedEdge || picture.IsSameEdge(edge, claimedEdge)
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
