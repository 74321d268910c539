package course

import (
	"cmp"
	"math"
	"slices"

	"github.com/bakewatch/bakewatch/internal/ceiling"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// Rises below these are no change that anyone would have to accept.
const slackSeconds, slackShare = 0.025, manyRequests

// ListFigures returns the version's errors, or else its durations: in all, for each route, and over each edge.
func (b *Book) ListFigures(areErrors bool) (all ceiling.Figures) {
	recent := b.periods.last(delayMinutes * b.minute)
	s := figureSpans{recent.last(b.minute).joined(), recent.joined(), b.past.before.last(nowMinutes * b.minute).joined(), &b.past.usual}
	newShare := b.shareOfNew(s.latest)
	add := func(subject ceiling.Subject, unit quantity.Unit, m measure, of place) {
		if f, isKnown := s.newFigure(subject, unit, m, of); isKnown {
			f.Now = f.Usual + (f.Now-f.Usual)/newShare // as it will be after the rollout
			all = append(all, f)
		}
	}
	m, unit := measure(meanDuration), quantity.UnitSeconds
	if areErrors {
		m, unit = failures, quantity.UnitRatio
	}
	add(ceiling.Subject{}, unit, m, ofVersion)
	slices.SortFunc(s.recent.routes, func(a, b cell[route]) int { return cmp.Compare(a.key.name, b.key.name) })
	for _, c := range s.recent.routes {
		if !c.key.isOld && c.key.name != "" {
			add(ceiling.Subject{Route: c.key.name}, unit, m, ofRoute(c.key))
		}
	}
	for i, edge := range slices.Backward(b.edges) { // a ceiling for the slowest requests covers the lower edges too
		if !areErrors && edge > 0 && !math.IsInf(edge, 1) {
			add(ceiling.Subject{Edge: edge}, quantity.UnitRatio, aboveEdge(i), ofVersion)
		}
	}
	return all
}

// shareOfNew is less than 1 while the requests of old instances count as the version's.
func (b *Book) shareOfNew(p *period) float64 {
	const least = 0.05 // or chance would be multiplied too
	if !b.fleet.isSplit() || p.version.requests() == 0 {
		return 1
	}
	return min(1, max(least, ofInstances(b.fleet.isNew)(p).requests()/p.version.requests()))
}

// figureSpans are the times that a figure is taken in.
type figureSpans struct{ latest, recent, before, usual *period }

func (ps periods) joined() *period {
	all := &period{}
	for _, p := range ps {
		all.join(p)
	}
	return all
}

// newFigure takes the better of the last minute and the last few as sure, so that neither a start nor a blip counts.
func (s figureSpans) newFigure(subject ceiling.Subject, unit quantity.Unit, m measure, of place) (f ceiling.Figure, isKnown bool) {
	latest, recent, usual := m(of(s.latest)), m(of(s.recent)), m(of(s.usual))
	if latest.Count < EnoughRequests {
		latest = recent
	}
	f = ceiling.Figure{Subject: subject, Unit: unit, Now: latest.Mean(), Usual: usual.Mean(), Before: m(of(s.before)).Mean(), Slack: slackShare}
	if subject.Route != "" {
		f.Share = recent.Count / max(1, m(s.recent.version).Count)
	}
	events := recent.Sum
	if unit == quantity.UnitSeconds {
		events, f.Slack = recent.Count, slackSeconds
	}
	if events >= MinBadEvents {
		f.Sure = min(latest.Mean(), recent.Mean()) / (1 + ClearDeviations/math.Sqrt(events))
	}
	isNewRoute := subject.Route != "" && usual.Count == 0 && unit == quantity.UnitSeconds // it may take any time
	return f, recent.Count >= MinRequests && !isNewRoute
}

// FindMendedRoute returns a route that failed gravely for some minutes up to the deployment, and doesn't now. It is for
// one that is too small to show in the sums.
func (b *Book) FindMendedRoute() (name string, before float64) {
	const lastingMinutes, graveShare, hiddenShare = 5, 0.25, 0.03
	earlier, recent := b.past.before.last(lastingMinutes*b.minute), b.periods.last(delayMinutes*b.minute).joined()
	if failures(earlier.last(b.minute).sum(ofVersion)).Mean() >= hiddenShare {
		return "", 0
	}
	for _, c := range recent.routes {
		of := ofRoute(c.key)
		all, last := failures(earlier.sum(of)), failures(earlier.last(b.minute).sum(of))
		hasFailed := all.Sum >= MinRequests && min(all.Mean(), last.Mean()) >= graveShare
		isMended := Scale{Trouble: all.Mean()}.IsFine(failures(of(recent)))
		if !c.key.isOld && c.key.name != "" && hasFailed && isMended && all.Mean() > before {
			name, before = c.key.name, all.Mean()
		}
	}
	return name, before
}
