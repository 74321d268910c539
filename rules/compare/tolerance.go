package compare

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

// starts is what a test knows about the starts of instances. The zero value knows nothing.
type starts struct {
	habit        course.ColdStart
	meanDuration time.Duration // for which the mean is usually slow
	cold         course.Cold   // in the last evaluation
	young        picture.Level // likewise
	coldShare    float64       // of the step's events, by any measure
	replacedAt   time.Time     // when the oldest instance started, while all are cold again
	// isRetry says that a fix has failed already, and that its trouble went on up to the deployment.
	isRetry    bool
	isInDoubt  bool
	fullWarmUp time.Duration // see endWarmUpOfRetry
}

const (
	// After clean starts, a test tolerates this part of what it otherwise would. So it asks at once, and rolls back after
	// cleanWarmUp of the time.
	cleanTolerance, cleanWarmUp = 0.01, 0.4
	// retryWarmUp is the part of the time that is left after a failed fix, or releases in quick succession would never be judged.
	retryWarmUp = 0.2
	// likeRetry of the earlier attempts' trouble is about as much.
	likeRetry = 0.6
)

func (e *evidence) usualNull() float64 {
	return e.historyOrAssumedBaseline(e.judge.Config()).NullShare
}

// learnHabit believes the journal if that has a cold start or a false alarm. It reaches further back than a week.
func (e *evidence) learnHabit(h course.ColdStart) {
	wasEverCold := !course.LearnStart(course.EarlierStarts{Journal: e.warmUp.EarlierStartups}).Journal.IsAllClean()
	h.IsClean = h.IsClean && !wasEverCold
	h.Duration = min(h.Duration, 2*time.Duration(e.Settings.BakeDuration)) // the last extension is left to judge in
	part := 1.0
	if h.IsClean {
		part = cleanWarmUp
	}
	e.starts.isRetry = e.starts.isRetry && !wasEverCold && (h.IsClean || e.Distribution == nil) // many services start slowly
	e.starts.habit = h
	e.warmUp.Duration = max(time.Duration(part*float64(e.warmUp.Duration)), h.Duration)
	e.starts.fullWarmUp = e.warmUp.Duration
}

// followsFailedFix leaves a written warm_up alone.
func (e *evidence) followsFailedFix(past *picture.Past) bool {
	hasFixFailed := past.Incident.Of(e.Settings.Name).Releases > 1
	return hasFixFailed && e.Settings.WarmUpSource == rules.WarmUpFromStarts && e.isUnusual(e.history.lastMinutes)
}

// endWarmUpOfRetry is for a version that fails about as much as the attempts before it. Lesser trouble may be a cold start.
func (e *evidence) endWarmUpOfRetry(last eprocess.Counts) {
	short := max(time.Duration(retryWarmUp*float64(e.Settings.WarmUpDuration)), e.starts.habit.Duration)
	least := likeRetry * e.history.lastMinutes.BadShare()
	isAsBad := min(last.BadShare(), e.windowCountsOfArm(versionArmIndex).BadShare()) >= least
	young := e.starts.young
	switch {
	case !e.starts.isRetry:
	case young.Count > 0 && young.Mean() < least: // without a label, the trouble so far may be that of the last attempt's instances
		e.warmUp.Duration = e.starts.fullWarmUp
	case isAsBad && e.warmUpAge() >= short:
		e.warmUp.Duration = min(e.warmUp.Duration, short)
	}
}

// warmUpAge is for how long the oldest instances have served.
func (e *evidence) warmUpAge() time.Duration {
	return min(e.timeServing(), e.lastResultAt.Sub(e.starts.replacedAt))
}

// withoutColdInstances takes their part out of the version's counts. It keeps a total failure, which is no cold start.
func (e *evidence) withoutColdInstances(c evaluationCounts) evaluationCounts {
	version, cold := c.byArm[versionArmIndex], e.starts.cold
	isTotalFailure := version.BadShare() >= course.NearlyAll && e.Distribution == nil
	if !version.IsKnown() || isTotalFailure || !guard.ColdInstances.Applies(cold.OfTotal > 0) {
		return c
	}
	warm := version.Total * (1 - cold.OfTotal)
	c.byArm = slices.Clone(c.byArm)
	c.byArm[versionArmIndex] = eprocess.Counts{Total: warm, Bad: min(warm, version.Bad*(1-cold.OfBad))}
	return c
}

// endUnusualWarmUp takes a lengthened warm-up from a version that does far worse than earlier ones did in theirs.
func (e *evidence) endUnusualWarmUp() {
	planned, c := time.Duration(e.Settings.WarmUpDuration), e.windowCountsOfArm(versionArmIndex)
	if e.warmUp.Duration > planned && e.warmUpAge() >= planned && c.BadShare() > 2*e.starts.habit.Share && e.isUnusual(c) {
		e.warmUp.Duration, e.starts.habit = planned, course.ColdStart{}
		e.starts.fullWarmUp = planned
	}
}

// ownTolerance allows for a cold process, nearly all of whose requests are a little slower than usual. That is no total
// failure. If the plan has a cutoff of its own, only that one counts during the warm-up.
func (e *evidence) ownTolerance() eprocess.Tolerance {
	from := e.warmUpAge() - e.stepDuration()
	t := e.warmUp.MeanToleranceBetween(from, e.warmUpAge())
	if h := e.starts.habit; h.IsClean {
		t.Share *= cleanTolerance
	} else if guard.ColdStart.Applies(max(0, from) < h.Duration) {
		t.Share, t.IgnoresTotalFailure = max(t.Share, h.Share), t.IgnoresTotalFailure || h.Share == 1
	}
	t.Elapsed, t.HasFineControl = e.versionAge(), e.hasFineControl
	t.IgnoresTotalFailure = t.IgnoresTotalFailure || e.learnsCutoff() || e.mayAllStartSlow()
	if e.learnsCutoff() && t.Share > 0 && e.AdditionalLearnedCutoff.isSet() {
		t.Share = 1
	}
	return t
}

// mayAllStartSlow is about the plan's own cutoff. A written warm_up holds even if the plan says when to act.
func (c *Config) mayAllStartSlow() bool {
	return c.measure() == picture.SlowRequests && (!c.Settings.ActsAtLimit() || c.Settings.WarmUpSource == rules.WarmUpFromPlan)
}

// toleranceOfLastStep is for the other tests of the rule. They can't leave out cold instances, and know only one day.
func (e *evidence) toleranceOfLastStep() eprocess.Tolerance {
	t := e.ownTolerance()
	usual, _ := e.judge.Config().History.SharesAt(t.Elapsed)
	t.IsDaily = usual > 0
	t.Share = min(1, t.Share+e.starts.coldShare)
	if e.starts.meanDuration > 0 && guard.ColdStart.Applies(e.warmUpAge() <= e.starts.meanDuration) {
		t.Share = 1
	}
	return t
}

// isWarmingUpLate includes the minute that it takes to find trouble afterwards.
func (e *evidence) isWarmingUpLate() bool {
	isLate := e.warmUpStart.isSecond || !e.starts.replacedAt.IsZero() || e.warmUp.Duration > time.Duration(e.Settings.WarmUpDuration)
	return e.starts.isInDoubt || isLate && e.warmUpAge() < e.warmUp.Duration+time.Minute
}
