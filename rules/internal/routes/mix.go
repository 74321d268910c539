package routes

import (
	"math"
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

// mixMargin is how much worse a mix may be before it is corrected. It is well within what the test of the sum allows.
const mixMargin = 1.1

// clusterCredit allows for errors that come together.
const clusterCredit = 20

// Mix takes those bad requests out of a sum that only a changed mix of routes has caused. It never adds any: what a better mix
// hides, the test of each route finds.
type Mix struct {
	split *Split
	arms  []armMix
}

// armMix has sums that fade within a few minutes.
type armMix struct {
	requests, expected, excused float64
	// fraction is carried, because a part of an error would prove nearly as much as a whole one.
	fraction float64
	// credit is how many bad requests the mix can still explain. Without it, a route that is called more could fail at will.
	credit float64
}

// NewMix returns the Mix for one test of the sum, or nil if the split can't tell.
func (s *Split) NewMix() *Mix {
	if !s.IsActive() || s.oldCount == 0 {
		return nil
	}
	return &Mix{split: s, arms: slices.Repeat([]armMix{{credit: clusterCredit}}, s.armCount())}
}

// learnUsualMix takes the median half hour if that is better than the whole day: the sum's baseline leaves out a nightly export.
func (s *Split) learnUsualMix(rows []sample) {
	for edge := range s.edges {
		var day eprocess.Counts
		var shares []float64
		for halfHour := range slices.Chunk(rows, 6) {
			var sum eprocess.Counts
			for _, row := range halfHour {
				for _, name := range row.names {
					if u, n := s.usuals[name], row.byName[name].total; u != nil {
						sum = sum.Plus(eprocess.Counts{Total: n, Bad: n * u.counts[edge].BadShare()})
					}
				}
			}
			if day = day.Plus(sum); sum.Total > 0 {
				shares = append(shares, sum.BadShare())
			}
		}
		s.usualMix[edge] = min(day.BadShare(), median(shares))
	}
}

// expect returns how many of a route's requests are bad if it is as good as before. Requests far beyond its usual traffic get the
// benefit of the doubt that its small past leaves.
func (u *usual) expect(edge int, requests, all float64) float64 {
	past := u.counts[edge]
	doubt := min(1-past.BadShare(), (2+2*math.Sqrt(past.Bad))/(past.Total+1))
	return requests*past.BadShare() + max(0, requests-2*all*u.trafficShare-3)*doubt
}

// Adjust changes the sum's counts of each arm, for the instant that the Split has just read.
func (m *Mix) Adjust(cutoff float64, byArm []eprocess.Counts) {
	s, edge := m.split, m.split.edgeAbove(cutoff)
	if edge < 0 || s.last == nil || s.isRenamed() {
		return
	}
	target := s.usualMix[edge]
	for arm := len(m.arms) - 1; arm >= 0; arm-- { // a control with an easier mix sets the version's target
		a, sum := &m.arms[arm], &byArm[arm]
		if !sum.IsKnown() {
			continue
		}
		excused := 2 * sum.Total * a.excused / max(1, a.requests) // missing routes must not bring the blame back
		if found := s.last[arm]; found.hasEdge[edge] && len(found.names) > 0 {
			var expected float64
			excused, expected = a.excuse(s, found, edge, mixMargin*target)
			const kept = 0.9
			a.requests, a.expected, a.excused = kept*a.requests+sum.Total, kept*a.expected+expected, kept*a.excused+excused
		}
		if arm > 0 && a.requests >= 100 && 20*a.requests >= m.arms[0].requests {
			target = min(target, a.expected/a.requests)
		}
		if guard.MixOfRoutes.Applies(excused > 0) {
			sum.Bad, a.fraction = math.Modf(max(0, sum.Bad-excused) + a.fraction)
			sum.Bad = min(sum.Bad, sum.Total)
		}
	}
}

// excuse scales down the bad requests of the routes that are usually worse than the target, until the mix is expected to
// meet it. Those of new routes count as far as the old routes have them too.
func (a *armMix) excuse(s *Split, found sample, edge int, target float64) (excused, expected float64) {
	var fresh, old eprocess.Counts
	var badOfHard, expectedOfHard float64
	all := found.sum(edge)
	for _, name := range found.names {
		c, u := found.counts(name, edge), s.usuals[name]
		if s.isNew(name) {
			fresh = fresh.Plus(c)
			continue
		}
		if old = old.Plus(c); u == nil {
			continue
		}
		e := u.expect(edge, c.Total, all.Total)
		if expected += e; e > target*c.Total {
			badOfHard, expectedOfHard = badOfHard+c.Bad, expectedOfHard+e
		}
	}
	if surplus := expected - target*old.Total; surplus > 0 && expectedOfHard > 0 {
		a.credit = min(a.credit+3*surplus, clusterCredit+10*surplus)
		excused = min(a.credit, badOfHard*surplus/expectedOfHard)
		a.credit -= excused
	}
	alsoOfOld := (old.Bad - excused) * min(1, fresh.Total/max(1, old.Total))
	return excused + max(0, fresh.Bad-alsoOfOld), expected
}

// ExcusedShare returns the share of the version's recent requests that were bad but didn't count.
func (m *Mix) ExcusedShare() float64 {
	if m.split.isRenamed() {
		return 0
	}
	return m.arms[0].excused / max(1, m.arms[0].requests)
}
