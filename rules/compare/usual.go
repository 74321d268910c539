package compare

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

const (
	// A level is usual once it has held through each of levelParts, of levelPart each. A blip fills only one.
	levelParts, levelPart = 3, 10 * time.Minute
	// levelDeviations above the day's margin are no chance.
	levelDeviations = 3
	// maxLevelDrift bounds the day's drift, which the step to the new level has inflated.
	maxLevelDrift = 2
	// maxDriftedShare keeps a high level from hiding harm on top of it.
	maxDriftedShare = 0.05
)

// findRaisedLevel returns the last half hour if all of it was clearly worse than the day, and otherwise zero. Then it is what a
// version is compared with, as for the mean. Grave harm never becomes usual, nor does that of a bad version, whose rows are missing.
func (e *evidence) findRaisedLevel(rows []eprocess.Counts, day eprocess.Baseline) eprocess.Counts {
	size := max(1, int(levelPart/e.history.rowDuration()))
	parts := eprocess.SumInGroups(lastItems(rows, levelParts*size), size)
	parts = slices.DeleteFunc(parts, func(c eprocess.Counts) bool { return !c.IsKnown() }) // as around a deployment
	if !e.testsForHigherBadShare() || len(parts) < levelParts-1 {
		return eprocess.Counts{}
	}
	level := slices.MinFunc(parts, func(a, b eprocess.Counts) int { return cmp.Compare(a.BadShare(), b.BadShare()) })
	if all := eprocess.Sum(parts); all.BadShare() <= maxLevelDrift*level.BadShare() {
		level = all
	}
	isGrave := e.measure() == picture.Errors && level.BadShare()-day.UsualShare >= guard.GraveShare
	if !e.isStillRaised(level, day) || isGrave {
		return eprocess.Counts{}
	}
	return level
}

func (e *evidence) isStillRaised(level eprocess.Counts, day eprocess.Baseline) bool {
	ordinary := level.Total * rules.DefaultRegressionMargin.AddTo(day.UsualShare)
	isRaised := level.Bad > ordinary+levelDeviations*math.Sqrt(day.Dispersion*level.Bad)
	return isRaised && maxLevelDrift*e.history.lastMinutes.BadShare() >= level.BadShare()
}

// learnNoiseOfOlderProblem is for errors that go on, and that the day already allows. The step to them has inflated its noise,
// which would excuse any rise on top. So the noise is that of the time since.
func (e *evidence) learnNoiseOfOlderProblem(rows []eprocess.Counts, b *eprocess.Baseline) {
	size := max(1, int(levelPart/e.history.rowDuration()))
	last := eprocess.Sum(lastItems(rows, size))
	if e.measure() != picture.Errors || !e.testsForHigherBadShare() || !e.isStillRaised(last, *b) || b.NullShare < last.BadShare() {
		return
	}
	since := max(0, len(rows)-size)
	for since > 0 && maxLevelDrift*eprocess.Sum(rows[max(0, since-2):since]).BadShare() >= last.BadShare() {
		since--
	}
	wasAsBad := func(part eprocess.Counts) bool {
		return part.IsKnown() && maxLevelDrift*part.BadShare() >= last.BadShare()
	}
	level, isKnown := eprocess.EstimateBaseline(rows[min(since+1, len(rows)):], e.history.baselineOptions())
	if isKnown && !slices.ContainsFunc(eprocess.SumInGroups(rows[:since], size), wasAsBad) {
		b.NullShare, b.Dispersion, b.LogDriftStdDev = min(b.NullShare, level.NullShare), min(b.Dispersion, level.Dispersion), min(b.LogDriftStdDev, level.LogDriftStdDev)
	}
}

// followRaisedLevel gives such a level the margin and the drift of the day's.
func (e *evidence) followRaisedLevel(rows []eprocess.Counts, b *eprocess.Baseline) {
	level := e.findRaisedLevel(rows, *b)
	e.learnNoiseOfOlderProblem(rows, b)
	if !guard.RaisedLevel.Applies(level.Total > 0) {
		return
	}
	share := level.BadShare()
	if b.IsUnusual(level) {
		e.betterDays = fmt.Sprintf(" Its level over the last day was %s.", e.formatLevel(b.SampleCounts.BadShare()))
	}
	b.LogDriftStdDev = min(b.LogDriftStdDev, math.Log(maxLevelDrift)/levelDeviations)
	drifted := share * math.Exp(levelDeviations*b.LogDriftStdDev)
	drifted = min(drifted, share+maxDriftedShare)
	b.NullShare = max(b.NullShare, min(course.NearlyAll, max(e.addRegressionMargin(share), drifted)))
	b.UsualShare, b.ShareConfidenceBound, b.SampleCounts = share, share, level
}

// remarkOnBetterDays lets the pass of a version say what it has inherited.
func (e *evidence) remarkOnBetterDays(result *guard.Finding) {
	isAsBefore := e.windowCountsOfArm(versionArmIndex).BadShare()*maxLevelDrift >= e.judge.Config().History.UsualShare
	if e.betterDays != "" && isAsBefore && result.Sign == "" && result.BakeEndVerdictIfInconclusive == rules.VerdictHealthy {
		result.Sign = rules.SignRemark
		result.Reason += e.betterDays
	}
}
