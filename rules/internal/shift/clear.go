package shift

import (
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// A clear slowdown is too large for a drift of the requests, so it needs no control.
const (
	clearFactor  = 2
	clearSeconds = 0.05
)

func isClearlySlower(seconds, than float64) bool {
	return seconds >= max(clearFactor*than, than+clearSeconds)
}

// isClear judges a block that the gauges have just seen.
func (t *Test) isClear(b *block) bool {
	// If the easy requests have gone, the others look up to so many times worse.
	thinning := t.rate * b.to.Sub(b.from).Seconds() / (b.version.requests() + b.control.requests())
	thinning = min(max(1, thinning), guard.MaxThinning)
	return t.Mean.IsRising() && t.isMeanClear(&b.version, thinning) || t.Middle.IsRising() && t.isMiddleClear(&b.version, thinning)
}

// isMeanClear reports whether the mean is far above the usual one, and not just because other requests come.
func (t *Test) isMeanClear(v *tally, thinning float64) bool {
	if t.routes.byName == nil && t.areMostFarBelowMean(v) { // no label shows whether slow routes are only called more
		return false
	}
	usual := v.usualMean()
	return isClearlySlower(v.Mean(), usual) && v.Mean() > t.Factor*thinning*usual
}

// areMostFarBelowMean reports whether a few slow requests make the mean.
func (t *Test) areMostFarBelowMean(v *tally) bool {
	for i, above := range v.maybeAbove {
		edge := t.edges[i]
		areMostBelowEdge := edge != picture.UnnamedEdge && above < v.total/2
		if areMostBelowEdge && isClearlySlower(v.Mean(), edge) {
			return true
		}
	}
	return false
}

// isMiddleClear reports whether at least half of the requests have moved from below one edge to above a clearly slower one.
func (s *Survey) isMiddleClear(v *tally, thinning float64) bool {
	for i, edge := range s.edges {
		for j, faster := range s.edges[:i] {
			if isClearlySlower(edge, faster) && v.above[i]-thinning*v.usualAbove[j] >= v.total/2 {
				return true
			}
		}
	}
	return false
}
