package losses

import (
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
)

// odds are the logarithm of how much better "lost" explains some counts than "moved". Those of independent counts add up.
type odds float64

const (
	// clearOdds are about 20 to 1, for which chance needs nearly three standard deviations.
	clearOdds odds = 3
	// graveOdds are the head start of a sudden, grave loss, because it costs more to miss one.
	graveOdds odds = 1
	// tails are the degrees of freedom of Student's distribution. Demand jumps, so a fall far from both explanations supports neither.
	tails = 8
	// lossError is the part by which the size of a loss is uncertain.
	lossError = 0.05
)

// weigh takes a fall that should be as large as what a part lacks if that is lost, and zero if it has moved.
func weigh(fall, lacking, deviation float64) odds {
	if lacking <= 0 {
		return 0
	}
	scale := math.Sqrt(tails) * math.Hypot(deviation, lossError*lacking)
	return odds((tails + 1) * math.Log(math.Hypot(scale, fall)/math.Hypot(scale, fall-lacking)))
}

// fate is what has become of the answers that a route or an instance no longer gives.
type fate uint8

const (
	fateOpen fate = iota // the next minutes may tell
	fateLost
	fateMoved
	fateUnknown
)

// fateBy puts the burden of proof on the loss. One that is only likely gets twice the guards' time to become clear.
func fateBy(o odds, s guard.Symptom) fate {
	s.Lasted /= 2
	switch {
	case o >= clearOdds:
		return fateLost
	case o <= -clearOdds:
		return fateMoved
	case o > 0 && guard.IsOnHold(s):
		return fateOpen
	}
	return fateUnknown
}

// remarkOn is for a part whose fate is unknown.
func remarkOn(part string, s Shortfall) *Loss {
	return &Loss{Shortfall: s, IsUnjudged: true, Reason: part + " gives fewer good answers: " + s.describe() +
		" Whether they are lost or have moved wasn't judged: the traffic varies too much."}
}

// noise is how a mean varies by itself, in relative variances of one second. Jitter averages out with time, and wander adds up.
type noise struct{ jitter, wander float64 }

// deviation is that of the relative change between the means of two spans, with a gap between them.
func (n noise) deviation(before, gap, after time.Duration) float64 {
	return math.Sqrt(ratio(n.jitter, before.Seconds()) + ratio(n.jitter, after.Seconds()) + n.wander*(gap+(before+after)/3).Seconds())
}

// bestSpan has the least deviation, of one to so many minutes.
func (n noise) bestSpan(minute time.Duration, most int) time.Duration {
	best := minute
	for range most - 1 {
		if next := best + minute; n.deviation(next, 0, next) < n.deviation(best, 0, best) {
			best = next
		}
	}
	return best
}

// learnNoise solves deviation for the changes between single rows, and between blocks of them.
func learnNoise(s yardstick.Series) noise {
	const block = 5
	means, row := meansOf(s), max(s.Step, time.Second).Seconds()
	ofRows, isKnown := varianceOfChanges(means, 1)
	if !isKnown {
		ofRows, row = unknownDrift*unknownDrift/4, (guard.DrainMinutes * time.Minute).Seconds()
	}
	ofBlocks, isKnown := varianceOfChanges(means, block)
	if !isKnown {
		ofBlocks = ofRows
	}
	wandered := max(0, block*ofBlocks-ofRows) / (block*block - 1)
	return noise{jitter: max(0, ofRows-wandered) * row / 2, wander: 3 * wandered / (2 * row)}
}

// varianceOfChanges goes by a quantile, so that an outage doesn't count.
func varianceOfChanges(means []float64, rows int) (variance float64, isKnown bool) {
	const quantile, deviationsOfQuantile = 0.8, 1.28
	changes := sortChanges(means, rows)
	if len(changes) <= 2*rows {
		return 0, false
	}
	deviation := changes[int(quantile*float64(len(changes)-1))] / deviationsOfQuantile
	return deviation * deviation, true
}

// sortChanges returns the relative changes from any so many rows to the next as many.
func sortChanges(means []float64, rows int) (changes []float64) {
	for at := rows; at+rows <= len(means); at++ {
		var before, after float64
		for i := range rows {
			before, after = before+means[at-1-i], after+means[at+i]
		}
		changes = append(changes, ratio(2*math.Abs(after-before), after+before))
	}
	slices.Sort(changes)
	return changes
}
