package eprocess

import (
	"math"
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
)

// describeRun returns the facts by which the guards say how long the trouble must go on.
func (t *testWithOnsets) describeRun() guard.Run {
	r := guard.Run{
		Pace: t.pace(), BadSteps: t.badStepsSinceOnset(), IsFromStart: t.isBadSinceFirstStep(),
		MayBeWarmUp: !t.hasOutlastedWarmUp(), GoesOn: t.afterWaiting.isEnough(t.TestSettings),
	}
	if t.totalFailure.counts.Bad >= course.MinRequests {
		r.TotalFailureSteps = t.totalFailure.steps
	}
	return r
}

// describeComparison returns the run of the leading test, with what the controls add.
func (j *Judge) describeComparison(f Finding) guard.Run {
	t := j.leadingTest(f)
	r := t.describeRun()
	r.IsUnconfirmed = !j.tolerance.HasFineControl
	hasLiveControl, mayBeWarmUpBesideControl := j.tolerance.HasFineControl, false
	for i, c := range f.Controls {
		if c.IsUsable && !c.mayBeVictim {
			r.IsUnconfirmed = false
			hasLiveControl = hasLiveControl || !j.config.isFromThePast(i)
			mayBeWarmUpBesideControl = mayBeWarmUpBesideControl || !j.controlTests[i].hasOutlastedWarmUp()
		}
	}
	if j.doControlsGiveEvidence(f) && !mayBeWarmUpBesideControl {
		r.MayBeWarmUp = false
	}
	if j.config.countsBadRequests() && !hasLiveControl {
		r.Harm, r.IsLikeYesterday = j.describeHarm(t), t.isLikeYesterday(j.tolerance.Elapsed)
	}
	return r
}

// describeLimit returns the run of the limit's test. A limit says that the harm is enough, so it has no Harm to wait for.
func (j *Judge) describeLimit(f Finding) guard.Run {
	r := j.limitTest.describeRun()
	if !j.config.MustLimitLast {
		return r
	}
	compared := j.describeComparison(f)
	r.IsUnconfirmed, r.IsLikeYesterday = compared.IsUnconfirmed, compared.IsLikeYesterday
	if j.config.HasHistory && j.config.History.UsualShare > j.config.Limit { // then all steps are above it, with trouble or without
		r.BadSteps, r.IsFromStart, r.GoesOn = compared.BadSteps, compared.IsFromStart, compared.GoesOn
	}
	return r
}

func (j *Judge) describeHarm(t *testWithOnsets) *guard.Harm {
	h := &guard.Harm{FailedEarly: t.firstThreeMinutes.Bad > 0, IdleSteps: t.steps - t.lastStepWithEvents}
	h.SinceOnsets = append(h.SinceOnsets, t.baseline.stretchOf(t.totalFailure.counts, t.totalFailure.steps))
	for _, o := range t.onsets {
		if o.logEvidence > 0 {
			h.SinceOnsets = append(h.SinceOnsets, t.baseline.stretchOf(o.badStepCounts, o.badSteps))
		}
	}
	if j.config.CountsAllErrors {
		h.SinceStart = t.baseline.stretchOf(j.versionSum, t.steps)
	}
	return h
}

func (b Baseline) stretchOf(c Counts, steps int) guard.Stretch {
	excess, _ := b.ExcessBadEvents(c)
	return guard.Stretch{Steps: steps, Requests: c.Total, Bad: c.Bad, Excess: excess}
}

// describeBlip compares the run with the trouble that the service has recovered from before.
func (t *testWithOnsets) describeBlip() guard.Run {
	r := t.describeRun()
	_, isLikeEpisode := t.stepsIfLikeKnownEpisode()
	knowsSuchTrouble := t.baseline.MaxBlipSteps > 0 || isLikeEpisode
	r.IsAsShortAsBlips = knowsSuchTrouble && !t.afterBlip.isEnough(t.TestSettings)
	r.IsAsSmallAsBursts = t.mayBeBurst() && !t.beganWithDeployment()
	return r
}

// mayBeBurst reports whether the trouble is no larger than bursts that the service has recovered from, and hasn't lasted.
func (t *testWithOnsets) mayBeBurst() bool {
	const maxSeconds = 420 // of bad steps
	for i := range t.onsets {
		if excess, _ := t.baseline.ExcessBadEvents(t.onsets[i].badStepCounts); excess >= t.baseline.maxBurstEvents {
			return false
		}
	}
	return t.baseline.maxBurstEvents > 0 && t.badStepsSinceOnset() < t.stepsInSeconds(maxSeconds)
}

// freshEvidence is a CUSUM for each size that starts after a waiting time. It shows whether trouble goes on. Counting bad steps
// can't show that, because a healthy service has them too.
type freshEvidence valuesBySize

func (e *freshEvidence) addOrReset(logGains valuesBySize, isWaitOver bool) {
	for i, logGain := range logGains {
		e[i] = max(0, e[i]+logGain)
		if !isWaitOver {
			e[i] = 0
		}
	}
}

// isEnough asks for nearly as much as two short steps can give.
func (e *freshEvidence) isEnough(s *TestSettings) bool {
	return slices.Max(e[:]) >= 0.95*math.Log(s.RequiredEValue)
}

// isBadSinceFirstStep allows for one step that began before the version was live, and for one in four that is clean by chance.
func (t *testWithOnsets) isBadSinceFirstStep() bool {
	return slices.ContainsFunc(t.onsets[:], func(o onsetEstimate) bool { return o.logEvidence > 0 && 4*o.badSteps >= 3*(t.stepsWithEvents-1) })
}

// wasAsBadAtFirst stays false for trouble that began later, however long that lasts.
func (t *testWithOnsets) wasAsBadAtFirst() bool {
	const mostOfIt = 0.75 // of three minutes, which leaves the first steps to chance
	size, hasOnset := t.mostLikelySize()
	return hasOnset && t.firstThreeMinutes.BadShare() >= mostOfIt*t.onsets[size].badStepCounts.BadShare()
}

// stepsIfLikeKnownEpisode returns how long the trouble has lasted, and whether it may be an episode such as the service has
// recovered from before. It isn't if it is much worse, or if it began with the deployment.
func (t *testWithOnsets) stepsIfLikeKnownEpisode() (steps int, isLikeEpisode bool) {
	b := t.baseline
	if b.MaxEpisodeSteps == 0 {
		return 0, false
	}
	size, _ := t.mostLikelySize()
	o := &t.onsets[size]
	return t.stepsWithEvents - o.earlierStepsWithEvents, !t.beganWithDeployment() && b.timesWorse(o.badStepCounts.BadShare(), b.WorstEpisodeShare) <= 3
}

func (t *testWithOnsets) beganWithDeployment() bool {
	size, _ := t.mostLikelySize()
	// With few bad events, the onset seems to be after the warm-up. The first minutes show that it was earlier.
	seemsEarly := t.onsets[size].earlierStepsWithEvents < t.stepsInSeconds(600)
	wereFirstMinutesBad := t.baseline.timesWorse(t.firstThreeMinutes.BadShare(), t.baseline.NullShare) > 2
	return t.isBadSinceFirstStep() || seemsEarly && wereFirstMinutesBad
}
