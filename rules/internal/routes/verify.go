package routes

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

// A repaired part must show so many requests in the last minute, or since the rollback.
const (
	minVerifiedRequests = 5
	verifiedWindow      = rules.Duration(time.Minute)
)

// recoveredShare doesn't rest on the null, which the bad version may have raised.
func (s *Split) recoveredShare(p *part) float64 {
	return max(2*s.leastShare(), worsen(p.baseline.UsualShare, 4))
}

// learnBroken keeps the parts that were clearly bad just before the rollback, and worse than the others.
func (s *Split) learnBroken(lastMinutes []*picture.Step) {
	var rows []sample
	var all eprocess.Counts
	for _, step := range lastMinutes {
		for _, traffic := range []*picture.Traffic{&step.Others, &step.Whole} { // only one has parts
			row, _ := s.count(traffic)
			rows, all = append(rows, row), all.Plus(row.sum(0))
		}
	}
	s.parts = slices.DeleteFunc(s.parts, func(p *part) bool {
		p.arms = make([]armCounts, 1)
		c, inSum := eprocess.Sum(column(rows, p.name, p.edge)), eprocess.Sum(column(rows, p.name, 0))
		others := eprocess.Counts{Total: all.Total - inSum.Total, Bad: all.Bad - inSum.Bad}
		// No share is many times a large one, so it may also stand out by how few of its requests are good.
		lacksGood := others.Total > others.Bad && !s.isHistogram() && c.Bad >= minVerifiedRequests && standsOut(others.Total-others.Bad, others.Total, c.Total-c.Bad, c.Total)
		isOwnTrouble := lacksGood || standsOut(c.Bad, c.Total, others.Bad, others.Total)
		return !isClearlyAbove(c, s.recoveredShare(p)) || !isOwnTrouble
	})
}

// Verify adds what Read has read. It returns VerdictHealthy if every part that was broken has served well since.
func (s *Split) Verify(at time.Time) (verdict rules.Verdict, reason string) {
	verdict = rules.VerdictHealthy
	if !s.IsActive() {
		return verdict, ""
	}
	for _, p := range s.parts {
		if s.last != nil {
			p.arms[0].last = s.last[0].counts(p.name, p.edge)
			p.addToWindow(at, verifiedWindow)
		}
		f, c := Finding{split: s, part: p}, p.counts(0)
		switch {
		case verdict == rules.VerdictBreached:
		case isClearlyAbove(c, s.recoveredShare(p)):
			verdict, reason = rules.VerdictBreached, f.describeSymptom(c)+" "+f.describePast()
		case c.Total < minVerifiedRequests || c.BadShare() > s.recoveredShare(p):
			verdict, reason = rules.VerdictInconclusive, f.Name()+" has had too few good requests to show that it has recovered."
		}
	}
	s.last = nil
	return verdict, reason
}
