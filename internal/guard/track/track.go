// Package track finds when another service's trouble began and ended, in one measure of it over time. It knows no claim,
// so all breaches of an environment can share what it finds.
//
// Start reading at Track.Troubles.
package track

import (
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/guard"
)

// StepsPerMinute is how often a track has a point.
const StepsPerMinute = 4

const (
	// nowSteps say how bad trouble is, and end it if they are fine. usualSteps say how it was before.
	nowSteps, usualSteps = 2 * StepsPerMinute, 5 * StepsPerMinute
	// proofSteps is the longest that slight trouble gets to show.
	proofSteps = 8 * StepsPerMinute
	// troubledPart of a rise still belongs to it.
	troubledPart = 0.25
	// clearDeviations are more than any of a few thousand points has by chance.
	clearDeviations = 4
	// A clear rise has minEvents. Bad ones become minFactor as many, or a mean minSlowdown as long.
	minEvents, minFactor, minSlowdown = 4, 2, 1.2
	// minLostInstances and minLostRequests are larger shares than a service loses in ordinary life.
	minLostInstances, minLostRequests = 0.1, 0.5
	// busyRequests in nowSteps are enough to be missed.
	busyRequests = 20
)

// Track is one measure of a service. For MissingRequests, each point's Count has the requests that came.
type Track struct {
	Service string
	Measure guard.Measure
	Edge    float64
	Step    time.Duration
	// Points are in order. Times that couldn't be read have none.
	Points []Point
}

// Point is the step that ends at a time.
type Point struct {
	At time.Time
	guard.Level
}

type points []Point

func (ps points) sum() (sum guard.Level) {
	for _, p := range ps {
		sum = sum.Plus(p.Level)
	}
	return sum
}

func (ps points) first(n int) points { return ps[:min(n, len(ps))] }

func (ps points) last(n int) points { return ps[max(0, len(ps)-n):] }

// counted leaves out the time before the service's series began.
func (t Track) counted() points {
	if i := slices.IndexFunc(t.Points, func(p Point) bool { return p.Count > 0 }); i >= 0 {
		return t.Points[i:]
	}
	return nil
}

// IsKnown reports whether the track would show trouble.
func (t Track) IsKnown() bool {
	if t.Measure == guard.MissingRequests {
		return t.usualRequests()*nowSteps >= busyRequests
	}
	return t.counted() != nil
}

func (t Track) usualRequests() float64 {
	first := t.counted().first(usualSteps)
	return first.sum().Count / float64(max(1, len(first)))
}

// Troubles returns each clear rise. Trouble that gets much worse begins anew, since only then may it be large enough to excuse.
func (t Track) Troubles() (all []guard.Neighbor) {
	if !t.IsKnown() {
		return nil
	}
	ps := t.counted()
	if t.Measure == guard.MissingRequests {
		ps = findMissing(ps, t.usualRequests())
	}
	var last guard.Scale
	lastBegin := 0
	for i := range ps {
		scale, isRise := t.findRise(ps[:i], ps[i:])
		if !isRise {
			continue
		}
		last.Trouble = ps[lastBegin:i].last(nowSteps).sum().Mean()
		if all == nil || scale.Trouble >= last.At(minFactor) {
			all = append(all, t.follow(scale, ps[i:]))
			last, lastBegin = scale, i
		}
	}
	return all
}

func findMissing(ps points, expected float64) points {
	missing := make(points, len(ps))
	for i, p := range ps {
		missing[i] = Point{p.At, guard.Level{Sum: max(0, expected-p.Count), Count: expected}}
	}
	return missing
}

// findRise reports whether trouble begins with the first point after.
func (t Track) findRise(before, after points) (scale guard.Scale, isRise bool) {
	for _, usual := range []guard.Level{before.last(usualSteps).sum(), before.last(nowSteps).sum()} {
		for steps := 1; steps <= proofSteps && after[0].Mean() > usual.Mean(); steps *= 2 {
			if trouble := after.first(steps).sum(); t.isClear(usual, trouble) {
				scale = guard.Scale{Measure: t.Measure, Usual: usual.Mean(), Trouble: trouble.Mean()}
				return scale, beginsAtOnce(scale, after.first(steps))
			}
		}
	}
	return scale, false
}

// beginsAtOnce is false for a stray event that only comes before the trouble.
func beginsAtOnce(scale guard.Scale, ps points) bool {
	return min(ps[0].Mean(), ps.first((len(ps)+1)/2).sum().Mean()) >= scale.At(2*troubledPart)
}

func (t Track) isClear(usual, trouble guard.Level) bool {
	rise, chance := trouble.Mean()-usual.Mean(), clearDeviations*math.Sqrt(1/usual.Count+1/trouble.Count)
	switch {
	case usual.Count <= 0:
		return false
	case t.Measure == guard.InstancesDown:
		return rise >= minLostInstances
	case t.Measure == guard.MissingRequests:
		return rise >= minLostRequests && trouble.Count >= busyRequests
	case t.Measure == guard.MeanDuration:
		return trouble.Count >= minEvents && usual.Sum > 0 && trouble.Mean() >= (minSlowdown+chance)*usual.Mean()
	}
	return trouble.Sum >= minEvents && trouble.Mean() >= minFactor*usual.Mean() && rise >= chance*math.Sqrt(usual.Plus(trouble).Mean())
}

// follow describes the trouble that begins with these points. Only events that are fine end it, and missing ones don't.
func (t Track) follow(scale guard.Scale, ps points) guard.Neighbor {
	end, hasEnded := 1, false
	for i := 2; i <= len(ps); i++ {
		beyond := ps[end:i]
		if max(beyond.sum().Mean(), beyond.last(StepsPerMinute).sum().Mean()) >= scale.At(troubledPart) {
			end, hasEnded = i, false
			continue
		}
		hasEnded = scale.IsFine(beyond.sum())
		if hasEnded && len(beyond) > nowSteps {
			break
		}
	}
	n := guard.Neighbor{Name: t.Service, Measure: t.Measure, Edge: t.Edge, Usual: scale.Usual, Since: ps[0].At.Add(-t.Step)}
	if hasEnded {
		n.EndedAt = ps[end].At.Add(-t.Step)
	}
	n.Level, n.Blur = t.measure(ps[:end])
	return n
}

// measure takes the worse of a short and a long time, so that neither a lull nor a slow beginning hides the trouble.
func (t Track) measure(trouble points) (l guard.Level, blur time.Duration) {
	now := trouble.last(nowSteps)
	if longer := trouble.last(usualSteps); longer.sum().Mean() > now.sum().Mean() {
		now = longer
	}
	l = now.sum()
	steps, events := float64(len(now)), l.Sum
	if t.Measure == guard.InstancesDown { // a crash loop only shows with its second restart
		return guard.Level{Sum: l.Sum / steps, Count: l.Count / steps}, StepsPerMinute * t.Step
	}
	if t.Measure == guard.MeanDuration {
		events = l.Count
	}
	return l, time.Duration(min(nowSteps, minEvents*steps/events) * float64(t.Step))
}
