package course

import (
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// minOdds leaves out rises of a share that would hardly change a figure. From 80% to 100% counts like from 1% to 5%.
const minOdds = 2

// firstPart makes the first quarter of a series stand for the time before its trouble.
const firstPart = 4

// findRises is findEpisodes where nothing is known to be usual: each must stand out from the minutes before it.
// Trouble that gets much worse begins anew. The oldest is first.
func (s Series) findRises(from, to int) []episode {
	part := s
	part.Points = s.Points[from:to]
	core, isFound := part.findStrongestRise()
	if !isFound {
		return nil
	}
	// It is followed from its beginning, so that a pause ends it.
	e := episode{from + part.reach(core.scale, core.begin, -1), from + part.EndOf(core.scale, core.begin+1), core.scale}
	if e.begin == from && e.end == to {
		return nil
	}
	core.begin, core.end = from+core.begin, min(e.end, from+core.end)
	all := s.findRises(from, e.begin)
	for _, span := range []time.Duration{searchMinutes * s.Minute, nowMinutes * s.Minute} {
		if before := s.Points[from:e.begin].last(span).Sum(); s.risesFrom(before.Level, core) {
			e.scale.Usual = before.Mean()
			all = append(all, e)
			break
		}
	}
	return slices.Concat(all, s.findRises(e.begin, e.end), s.findRises(e.end, to))
}

// findStrongestRise goes by the first minutes or, if those had the trouble too, by the calmest.
func (s Series) findStrongestRise() (e episode, isFound bool) {
	s.Usual = s.Points[:(len(s.Points)+firstPart-1)/firstPart].Sum().Mean()
	e, isFound = s.findStrongest(0)
	if !isFound {
		s.Usual = s.findCalmest()
		e, isFound = s.findStrongest(0)
	}
	for isFound && s.Points[e.begin].Count <= 0 {
		e.begin++
	}
	return e, isFound
}

func (s Series) findCalmest() float64 {
	calmest, span := s.Points.Sum().Mean(), nowMinutes*s.Minute
	for end := range s.Points {
		if some := s.Points[:end+1].last(span).Sum(); some.Span >= span && some.Count > 0 {
			calmest = min(calmest, some.Mean())
		}
	}
	return calmest
}

// risesFrom allows for chance in both levels.
func (s Series) risesFrom(before picture.Level, e episode) bool {
	if before.Count <= 0 {
		return false
	}
	now := s.during(e).Level
	was, is, chance := before.Mean(), now.Mean(), ClearDeviations*math.Sqrt(1/before.Count+1/now.Count)
	s.Usual = was
	switch s.Measure {
	case picture.InstancesDown, picture.MissingRequests:
		return s.isClear(now)
	case picture.MeanDuration:
		return was > 0 && now.Count > MinBadEvents && is >= rules.DefaultRegressionMargin.AddTo(was)+chance*was
	default:
		both := before.Plus(now).Mean()
		return is*(1-was) > minOdds*was*(1-is) && is-was >= chance*math.Sqrt(both*(1-both))
	}
}
