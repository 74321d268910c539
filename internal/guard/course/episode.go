package course

import (
	"math"
	"slices"

	"github.com/bakewatch/bakewatch/internal/guard"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// troubledPart of an episode's rise still belongs to it.
	troubledPart = 0.25
	// clearDeviations above the usual are more than the strongest stretch of a few minutes has by chance.
	clearDeviations = 4
	// searchMinutes are where trouble is looked for first.
	searchMinutes = 5
)

// levels has one for each of some periods.
type levels []guard.Level

func (ls levels) sum() (sum guard.Level) {
	for _, l := range ls {
		sum = sum.Plus(l)
	}
	return sum
}

// episode is trouble in the periods from begin up to, but without, end.
type episode struct {
	begin, end int
	scale      guard.Scale
}

// findEpisode returns the latest. It looks further back only while it finds nothing clear.
func (v *view) findEpisode(ps periods, ls levels) (e episode, isFound bool) {
	for span := searchMinutes * v.minute; ; span *= 2 {
		from := len(ps) - len(ps.last(span))
		e = v.findStrongest(ls, from)
		if v.isClear(ls[e.begin:e.end].sum()) {
			e.extend(ls)
			return v.skipToLatest(e, ls), true
		}
		if from == 0 {
			return episode{}, false
		}
	}
}

// skipToLatest prefers weaker trouble that follows.
func (v *view) skipToLatest(e episode, ls levels) episode {
	later := v.findStrongest(ls, e.end)
	if !v.isClear(ls[later.begin:later.end].sum()) {
		return e
	}
	later.extend(ls)
	return v.skipToLatest(later, ls)
}

// findStrongest returns the stretch that is least likely by chance.
func (v *view) findStrongest(ls levels, from int) (e episode) {
	most := 0.0
	for begin := from; begin < len(ls); begin++ {
		var sum guard.Level
		for end := begin + 1; end <= len(ls); end++ {
			sum = sum.Plus(ls[end-1])
			if strength := (sum.Mean() - v.usual) * math.Sqrt(sum.Count); strength > most {
				most = strength
				e = episode{begin, end, guard.Scale{Measure: v.kind, Usual: v.usual, Trouble: sum.Mean()}}
			}
		}
	}
	return e
}

func (v *view) isClear(l guard.Level) bool {
	margin := rules.DefaultRegressionMargin.AddTo(v.usual)
	if v.kind == guard.MeanDuration {
		return l.Count > 0 && l.Mean() > margin+clearDeviations*v.usual/math.Sqrt(l.Count)
	}
	return l.Sum > margin*l.Count+clearDeviations*math.Sqrt(margin*l.Count+1)
}

// extend takes in the periods on both sides for as long as they are troubled on balance. It stops at a stretch that is clearly fine.
func (e *episode) extend(ls levels) {
	before := slices.Clone(ls[:e.begin])
	slices.Reverse(before)
	e.begin -= e.reach(before)
	e.end += e.reach(ls[e.end:])
}

func (e *episode) reach(outward levels) (count int) {
	least := e.scale
	least.Trouble = e.scale.At(2 * troubledPart)
	var beyond guard.Level
	for i, l := range outward {
		beyond = beyond.Plus(l)
		if beyond.Mean() >= e.scale.At(troubledPart) {
			count, beyond = i+1, guard.Level{}
		} else if i > count && least.IsFine(beyond) { // one good period is no pause
			break
		}
	}
	return count
}
