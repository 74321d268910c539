package yardstick

import (
	"time"
)

// spellMargin is less than margin, because users wait for as long as a spell is taken for ordinary.
const spellMargin = 1.5

// LearnSpell returns for how long a mean may stay below low. That judges a measure which often falls as far as it can, as the
// requests of a service with pauses do. Spells are different ones only if the mean was back in between.
// It pretends bakes all over the series, and takes a length that their longest spell seldom has.
func LearnSpell(s Series, low, back float64) time.Duration {
	spells := s.findSpells(low, back).withoutWorst(0) // the longest may have been an outage. Their rise is in seconds
	if len(spells) == 0 {
		return 0
	}
	var pretended moves
	for at := s.End.Add(-s.span()); at.Before(s.End); at = at.Add(pretendEvery) {
		inBake := func(m move) bool { return m.at.After(at) && m.at.Sub(at) <= leastBake }
		pretended = append(pretended, spells.where(inBake).largest())
	}
	return time.Duration(spellMargin * pretended.quantile(seldom).rise * float64(time.Second))
}

// findSpells returns those that have ended. Their rise is in seconds.
func (s Series) findSpells(low, back float64) (spells moves) {
	var lasted, longest time.Duration
	for i, p := range s.Points {
		if !p.IsKnown() || !p.Mark.IsHealthy() {
			continue
		}
		lasted += s.Step
		if p.Mean() >= low {
			lasted = 0
		}
		longest = max(longest, lasted)
		if p.Mean() >= back && longest > 0 {
			spells = append(spells, move{at: s.beginOf(i), rise: longest.Seconds()})
			longest = 0
		}
	}
	return spells
}
