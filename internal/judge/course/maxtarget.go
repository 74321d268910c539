package course

import (
	"cmp"
	"math"
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// rankDeviations are many, because each evaluation of a bake compares again.
	rankDeviations = 3.5
	// leastRise is what a share can drift within an hour, without any release.
	leastRise = 1.1
)

// Rank is how a version does beside the target of its rollback.
type Rank uint8

// The ranks.
const (
	Worse       Rank = iota // or the target is unknown
	LittleWorse             // clearly, but by less than the default of worse_by
	MayBeWorse              // by that much, but within chance
	Even
	Better
)

// RankOf is the one comparison of a version with what a rollback would bring back.
func RankOf(m picture.Measure, version, target picture.Level) Rank {
	isClear, isFar := isClearlyAbove(m, version, target), version.Mean() > rules.DefaultRegressionMargin.AddTo(target.Mean())
	switch {
	case target.Count == 0, isClear && isFar:
		return Worse
	case isClear:
		return LittleWorse
	case isFar:
		return MayBeWorse
	case isClearlyAbove(m, target, version):
		return Better
	}
	return Even
}

func isClearlyAbove(m picture.Measure, a, b picture.Level) bool {
	both := a.Plus(b).Mean()
	variance := both * (1 - both)
	if m == picture.MeanDuration { // durations vary by about their mean
		variance = both * both
	}
	chance := rankDeviations * math.Sqrt(variance*(1/max(1, a.Count)+1/max(1, b.Count)))
	return a.Mean() > max(b.Mean()+chance, leastRise*b.Mean())
}

// compareWithTarget also looks at the claim's route, and at later edges: where all requests are above a limit, its share can't rise.
func (b *Book) compareWithTarget(c *Account, by measure, routeName string) {
	at := &c.AtMax
	at.Target = b.findTarget(c, by, ofVersion, ofOld)
	at.Rank = RankOf(picture.Errors, cmp.Or(at.SinceWarmUp, at.Now.Estimate), at.Target)
	window := b.periods.last(min(at.Window, at.Now.Span))
	addProof := func(version, target picture.Level) {
		if rank := RankOf(picture.Errors, version, target); target.Count > 0 && rank < MayBeWorse && version.Mean() > at.Share {
			at.Rank = min(at.Rank, rank)
		}
	}
	addProof(at.Now.Estimate, at.Target)
	if routeName != "" {
		of := ofRoute(route{routeName, false})
		addProof(by(window.sum(of)), b.findTarget(c, by, of, ofRoute(route{routeName, true})))
	}
	if at.MayPartBeWorse { // its own test will tell
		at.Rank = min(at.Rank, MayBeWorse)
	}
	for i, edge := range b.edges {
		if at.Edge > 0 && edge > at.Edge {
			addProof(aboveEdge(i)(window.sum(ofVersion)), b.findTarget(c, aboveEdge(i), ofVersion, ofOld))
		}
	}
}

// findTarget takes the worse of its last minutes and its usual half hour, unless it was clearly better later, or is now.
func (b *Book) findTarget(c *Account, by measure, of, old place) picture.Level {
	before := b.listPeriodsBefore()
	minutes, last := by(before.sum(of)), by(before.last(nowMinutes*b.minute).sum(of))
	beside := by(b.periods.last(c.AtMax.Window).sum(old))
	if b.fleet.keepsStandby { // it answers only probes
		beside = picture.Level{}
	}
	if c.Release.FollowsBadVersion || c.Incident.IsOpen() { // those are of a version that no rollback brings back
		minutes, last, beside = by(of(&b.past.beforeIncident)), picture.Level{}, picture.Level{}
	}
	target := slices.MaxFunc([]picture.Level{minutes, by(of(&b.past.usual))}, func(a, b picture.Level) int {
		return cmp.Or(cmp.Compare(a.Mean(), b.Mean()), cmp.Compare(a.Count, b.Count))
	})
	for _, later := range []picture.Level{minutes, last, beside} {
		if later.Count > 0 && isClearlyAbove(picture.Errors, target, later) {
			target = later
		}
	}
	return target
}
