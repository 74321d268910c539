package work

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/losses"
)

// sideBySide is the service in the last window before its requests fell short.
type sideBySide struct {
	recent          requestSums
	othersServedAt  time.Time
	othersScrapedAt time.Time
}

func (e *evidence) addOthers(served float64, areScraped bool) {
	if areScraped {
		e.beside.othersScrapedAt = e.at
	}
	if served > 0 && e.ofService.Duration == 0 {
		e.beside.recent, e.beside.othersServedAt = e.sumRecent(), e.at
	}
}

// Testify implements guard.Witness. A claim about health checks has no measure that the guards know.
func (e *evidence) Testify(c *guard.Case) {
	c.Usual = 0
	c.HasOwnClock = e.settings.HasOwnClock()
	c.IsWritten = c.IsWritten || c.HasOwnClock
	if e.loss != nil && e.loss.IsProven {
		e.testifyLoss(c, e.loss)
		return
	}
	recent := e.sumRecent()
	_, sign, _ := e.judge(recent)
	if !sign.MeansNoWork() {
		c.Loss.AreOnlyChecks = true
		return
	}
	missing := e.findMissing(sign)
	c.Measure, c.Now = picture.MissingRequests, missing.Level()
	c.Since = e.ago(missing.Duration)
	c.Course.Clean = course.TimeClean(e.rollout, e.firstServedAt, c.Since)
	if sign == rules.SignWorkStopped && e.served <= losses.CollapsedShare*missing.Expected() {
		c.Before.Level = e.idleBefore.Level()
	}
	isLost := e.losesItsShare(recent)
	c.Loss.IsOnlyMissing = !e.isScraped || !isLost && !e.settings.IsRaised
	c.Loss.IsOfUsers = sign == rules.SignWorkStopped
	c.Loss.IsUnreached = sign == rules.SignWorkStopped && e.isUnreached(c.Since)

	switch {
	case isLost:
		c.Old.Level, c.Old.New = picture.Level{Count: recent.service - recent.version}, c.Now
	case sign == rules.SignNoUsers:
		c.Start.Served = course.AllServed
	case e.servedBesideOthersUntil(c.Since):
		c.Old.Level = e.missingOfOthers(recent)
	case e.served == 0 && !e.isScraped:
		c.Start = course.Start{IsPending: true, Served: course.NoneServed}
	}
}

// followReplacement notes when the last old process has gone, while new ones are up.
func (e *evidence) followReplacement(f *picture.Fleet) {
	isOld := func(i picture.Instance) bool {
		if e.TellsVersionsApart && i.Version != picture.VersionUnknown {
			return i.Version == picture.OtherVersion && !i.IsDown
		}
		return !i.IsDown && i.Process.StartedAt.Before(e.deployedAt.Add(-e.Patience))
	}
	isUp := func(i picture.Instance) bool { return !i.IsDown }
	if slices.ContainsFunc(f.Instances, isOld) {
		e.oldRanAt = e.at
	}
	e.areOnlyNewUp = slices.ContainsFunc(f.Instances, isUp) && !e.oldRanAt.Equal(e.at)
}

// isUnreached leaves out what may wait for its requests: a slot, a stage and a worker.
func (e *evidence) isUnreached(onset time.Time) bool {
	mayWait := e.hasSlot || e.rollout.Stage != "" || e.IsWorker || !e.rollout.HasEndedBy(e.at)
	_, isUsuallyBusy := e.forecast.RateAt(e.age())
	wasSteady := (isUsuallyBusy || e.forecast.Pause <= picture.LongestScrape) && e.forecast.Pause <= e.Patience && e.idleBefore == losses.Tally{}
	wereOldIdle := e.oldRanAt.Sub(onset) > e.Patience/2
	return e.served == 0 && e.areOnlyNewUp && wasSteady && !mayWait && !wereOldIdle
}

func (e *evidence) findMissing(sign rules.Sign) losses.Tally {
	switch {
	case sign == rules.SignNoUsers:
		return e.ofVersion.Tally
	case e.ofService.Duration > 0:
		return e.ofService.Tally
	}
	// Only health checks are left.
	duration := time.Duration(e.steady.evaluations) * e.Interval
	return losses.Expect(e.expectedRate()*duration.Seconds(), 0, duration)
}

// servedBesideOthersUntil is false if the rollout may have taken the others' requests away then.
func (e *evidence) servedBesideOthersUntil(onset time.Time) bool {
	b := e.beside
	isNear := func(at time.Time) bool { return onset.Sub(at).Abs() <= e.Patience/2 }
	didBothServe := b.recent.version > 0 && b.recent.service-b.recent.version >= losses.MinExpectedToDoubt
	hasRolloutMoved := isNear(e.rollout.EndedAt) || isNear(e.rollout.StageStartedAt)
	wereOthersIdle := b.othersScrapedAt.Equal(e.at) || b.othersScrapedAt.Sub(onset) >= e.Patience // that stays known when they go
	return didBothServe && isNear(b.othersServedAt) && wereOthersIdle && e.isScraped && !hasRolloutMoved
}

func (e *evidence) missingOfOthers(recent requestSums) picture.Level {
	before := e.beside.recent
	return losses.Expect(before.service-before.version, recent.service-recent.version, e.Patience).Level()
}

// findIdleBefore returns the time up to the rollout in which the old instances ran, and had lost their requests.
// It is zero if that was too short to tell.
func (e *evidence) findIdleBefore(past *picture.Past) losses.Tally {
	if past.Before == nil || !past.Before.Mark.IsHealthy() {
		return losses.Tally{}
	}
	var idle losses.Shortfall
	for _, step := range past.Between(past.Before.At, e.deployedAt) {
		if !e.runsAsBefore(step, past.Before) {
			break
		}
		served, _ := e.Requests(&step.Whole.Counts)
		idle.Add(losses.Expect(e.forecast.Rate*e.Interval.Seconds(), served, e.Interval), losses.CollapsedShare)
	}
	if idle.Duration < picture.LongestScrape || idle.Expected() < losses.MinExpectedToBreach {
		return losses.Tally{}
	}
	return idle.Tally
}

// runsAsBefore is false from the first sign of a rollout.
func (e *evidence) runsAsBefore(step, before *picture.Step) bool {
	isSame := func(now, was picture.Instance) bool {
		return now.Name == was.Name && !now.IsDown && !now.Process.IsReplaced
	}
	hasVersion := e.TellsVersionsApart && step.Version.IsScraped
	return step.Whole.IsScraped && !hasVersion && slices.EqualFunc(step.Fleet.Instances, before.Fleet.Instances, isSame)
}
