package serving

import (
	"fmt"
	"math"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// drifts say how far a healthy service moves within an hour: by a factor, by at least one rise, and by at most another.
// A slightly slower host multiplies a thin tail.
var drifts = map[picture.Measure]struct{ factor, leastRise, mostRise float64 }{
	picture.Errors:       {2, 0.005, 0.05},
	picture.MeanDuration: {1.5, guard.FeltDelay.Seconds(), math.Inf(1)},
	picture.Rejections:   {2, guard.GraveShare / 2, guard.GraveShare},
	picture.SlowRequests: {4, 0.02, 0.25},
}

func addDrift(m picture.Measure, healthy float64) float64 {
	drift := drifts[m]
	return healthy + min(drift.mostRise, max(drift.leastRise, (drift.factor-1)*healthy))
}

// gauge is one measure of a trial.
type gauge struct {
	picture.Focus
	counter         picture.OwnCounter
	healthy, before picture.Level
	// most is the worst mean that counts as recovered.
	most   float64
	pauses pauses
}

func (g *gauge) isMean() bool { return g.Measure == picture.MeanDuration }

func (g *gauge) of(c *picture.Counts) picture.Level {
	switch g.Measure {
	case picture.SlowRequests:
		return slowerThan(c, g.Edge)
	case picture.MeanDuration:
		return Slowness.Of(c)
	case picture.Rejections:
		return picture.Level{Sum: c.Answers.Rejected, Count: c.Answers.All}
	default:
		return Errors.Of(c)
	}
}

// setMost allows for drift, unless the trouble that was rolled back is itself that small.
func (g *gauge) setMost(margin rules.Margin) {
	healthy := g.healthy.Mean()
	g.most = addDrift(g.Measure, healthy)
	wasTrouble := g.isAbove(g.before, max(rules.DefaultRegressionMargin.AddTo(healthy), healthy+g.leastTrouble()))
	if wasTrouble {
		g.most = min(g.most, g.scale(g.before).At(halfPart))
	}
	if margin.Factor > 0 || !margin.IsZero() && !g.isMean() {
		g.most = max(g.most, margin.AddTo(healthy))
	}
}

// Trouble isn't gone while halfPart of it is left, and is about as bad as before with mostPart.
const halfPart, mostPart = 0.5, 0.7

// leastTrouble is the smallest rise that is rolled back.
func (g *gauge) leastTrouble() float64 {
	if g.Measure == picture.Errors {
		return guard.NegligibleShare
	}
	return drifts[g.Measure].leastRise
}

func (g *gauge) scale(trouble picture.Level) course.Scale {
	return course.Scale{Measure: g.Measure, Usual: g.healthy.Mean(), Trouble: trouble.Mean()}
}

// isAbove allows for chance.
func (g *gauge) isAbove(l picture.Level, mean float64) bool {
	if g.isMean() {
		mean *= 1 + course.FewDeviations/math.Sqrt(l.Count)
	}
	return course.Scale{Measure: g.Measure, Usual: mean, Trouble: l.Mean()}.Suffers(l)
}

func (g *gauge) suffers(l picture.Level) bool { return g.isAbove(l, g.most) }

// isWithin allows for one stray event, or one slow request.
func (g *gauge) isWithin(l picture.Level) bool {
	if g.isMean() {
		return l.Mean() <= g.most*(1+1/math.Sqrt(l.Count))
	}
	return l.Sum <= g.most*l.Count+1
}

func (g *gauge) format(l picture.Level) string {
	if g.isMean() {
		return Slowness.Format(l.Mean())
	}
	return Errors.Format(l.Mean())
}

// describe returns such as "7% of requests fail (70 of 1,000). Before the rollback: 20%. Usual: 0.2%."
func (g *gauge) describe(l picture.Level) string {
	counts := quantity.FormatNumber(math.Round(l.Sum)) + " of " + quantity.FormatNumber(math.Round(l.Count))
	text := Slowness.Describe(l.Mean())
	if g.Measure == picture.Errors {
		text = fmt.Sprintf("%s (%s).", g.counter.Describe(g.format(l)), counts)
	}
	if g.Measure == picture.Rejections {
		text = fmt.Sprintf("%s of requests are refused or redirected (%s).", g.format(l), counts)
	}
	if g.Measure == picture.SlowRequests {
		text = fmt.Sprintf("%s of requests take longer than %s (%s).", g.format(l), guard.FormatEdge(g.Edge), counts)
	}
	if g.before.Count > 0 {
		text += " Before the rollback: " + g.format(g.before) + "."
	}
	if g.healthy.Count > 0 {
		text += " Usual: " + g.format(g.healthy) + "."
	}
	return text
}

// compare is empty if the gauge had no trouble before the rollback.
func (g *gauge) compare(now picture.Level) Result {
	switch {
	case !g.suffers(g.before):
		return ""
	case now.Mean() < g.scale(g.before).At(mostPart) && isClearlyLess(now, g.before, g.isMean()):
		return Better
	}
	return Unchanged
}

// isWorse needs a known time before. Little more than the service's drift isn't worth a return to a bad version.
func (g *gauge) isWorse(now, before picture.Level) bool {
	isFarMore := now.Mean() >= WorseningFactor*max(before.Mean(), g.most)
	return before.Count > 0 && isFarMore && isClearlyLess(before, now, g.isMean())
}
