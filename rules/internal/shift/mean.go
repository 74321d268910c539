package shift

import (
	"math"
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
)

func scaleOfMean(spread float64) yardstick.Scale {
	scale := yardstick.Mean(spread)
	scale.Enough = minPastRequests
	return scale
}

// learnMean has no usual mean if the past has too few requests with a sum.
func (s *Survey) learnMean(c yardstick.Config, past *picture.Past) yardstick.Yardstick {
	const leastFloor = 0.01 // worse_by may have no factor
	means := yardstick.PastOf(past, func(r *picture.Row) yardstick.Level { return timingOf(&r.Durations) })
	c.Scale = scaleOfMean(findSpread(means.Week))
	usual := findUsual(means.Week, findKept(past))
	if usual.Count < minPastRequests {
		return yardstick.Yardstick{}
	}
	c.Scale.Floor = max(leastFloor, math.Log(s.slowerThan(usual.Mean())/usual.Mean()))
	y := yardstick.Learn(c, means)
	y.Usual = usual.Mean()
	return y
}

// findKept returns how much of the last row's mean was left at the deployment. The minutes in between can't raise it, because
// the version may have been announced late.
func findKept(past *picture.Past) float64 {
	var before, after yardstick.Level
	for _, step := range past.UpToBefore(picture.CoarseRow) {
		before = before.Plus(timingOf(&step.Whole.Durations))
	}
	if before.Mean() == 0 {
		return 1
	}
	end := past.Recent[len(past.Recent)-1].At
	for _, step := range past.Between(end.Add(-picture.CoarseRow/2), end) {
		after = after.Plus(timingOf(&step.Whole.Durations))
	}
	if after.Count < yardstick.ManyRequests || !after.IsKnown() {
		return 1
	}
	return min(1, after.Mean()/before.Mean())
}

// findUsual continues a series up to the deployment. So a level that has just changed is usual, and an outage that has just ended isn't.
func findUsual(means yardstick.Series, kept float64) yardstick.Level {
	const clearChange = 1.25 // one row differs from the half hour by less all the time
	usual, n := means.Usual(scaleOfMean(1)), len(means.Points)
	if n == 0 || means.Points[n-1].Count < minPastRequests {
		return usual
	}
	last := means.Points[n-1]
	last.Sum *= kept
	means.Points = append(slices.Clip(means.Points), last)
	continued := means.Usual(scaleOfMean(1))
	if max(continued.Mean(), usual.Mean()) > clearChange*min(continued.Mean(), usual.Mean()) {
		return continued
	}
	return usual
}

// findSpread returns the standard deviation of one request's duration, in means. It goes by the steps between rows.
func findSpread(means yardstick.Series) float64 {
	// Nine of ten normal steps are within so many deviations. A larger spread than the most is drift, and no chance.
	const share, deviations, most = 0.9, 1.645, 10
	var steps []float64
	var last, open yardstick.Level
	for _, p := range means.Points {
		if p.IsKnown() && p.Mark.IsHealthy() {
			open = open.Plus(p.Level)
		}
		if open.Count < yardstick.ManyRequests {
			continue
		}
		if last.IsKnown() {
			steps = append(steps, math.Abs(math.Log(open.Mean()/last.Mean()))*math.Sqrt(open.Count/2))
		}
		last, open = open, yardstick.Level{}
	}
	if len(steps) == 0 {
		return 1
	}
	slices.Sort(steps)
	spread := steps[int(share*float64(len(steps)))] / deviations
	if guard.UnevenRequests.Applies(spread > 1) {
		return min(most, spread)
	}
	return 1
}

// expectMean returns the usual mean for the version's routes, or more if the control is slower than usual too.
func expectMean(version, control *tally) float64 {
	if control == nil {
		return version.usualMean()
	}
	return version.usualMean() * max(1, control.Sum/control.usualSum)
}
