package eprocess

import (
	"math"
	"slices"
)

// baselineTest tests whether the share of bad events is worse than a baseline's null.
type baselineTest struct {
	mixtureProcess
	baseline Baseline
	factors  valuesBySize

	cluster           clusterSum
	steps             int
	stepsWithEvents   int
	firstThreeMinutes Counts
	onsets            [regressionSizeCount]onsetEstimate
	// The evidence from when the trouble has lasted longer than a blip, and long enough for a rollback.
	afterBlip, afterWaiting freshEvidence
	totalFailure            totalFailureRun
}

// onsetEstimate is the most likely start of a regression of one size (the CUSUM of Page 1954).
type onsetEstimate struct {
	earlierStepsWithEvents int
	step                   int
	logEvidence            float64 // since that step
	badSteps               int     // clearly worse than the null
	badWarmUpSteps         int     // of these
	badStepCounts          Counts
}

// totalFailureRun counts the last steps in a row in which nearly all events were bad.
type totalFailureRun struct {
	steps       int
	counts      Counts
	logEvidence float64
}

const (
	// totalFailureShare is above what retry storms reach.
	totalFailureShare     = 0.8
	minTotalFailureEvents = 10
	// earlyQuestionShare makes a total failure a breach before it has lasted long enough for a rollback.
	earlyQuestionShare = 0.95
)

func newBaselineTest(b Baseline, s TestSettings) *baselineTest {
	return &baselineTest{mixtureProcess: newMixtureProcess(s), baseline: b, factors: regressionFactors}
}

// addStep takes the counts of a step, and by which share the null is raised because other services suffer too. A step
// without events changes nothing.
func (t *baselineTest) addStep(c Counts, sharedIncrease float64, tolerance Tolerance) {
	t.steps++
	if !c.hasEvents() {
		return
	}
	if t.stepsWithEvents++; t.stepsWithEvents <= t.stepsInSeconds(180) {
		t.firstThreeMinutes = t.firstThreeMinutes.Plus(c)
	}
	null := min(maxNullShare, t.baseline.NullShare+sharedIncrease)
	lenientNull := min(maxNullShare, null+tolerance.Share)
	precision := t.baseline.precisionOfStep(c.Total, 1-null/lenientNull)
	before, after := t.cluster.addStep(c, t.baseline.StepsPerCluster)
	with, without := newNullLikelihood(after, lenientNull, precision), newNullLikelihood(before, lenientNull, precision)
	var logRatios valuesBySize
	for i, factor := range t.factors {
		if share := t.baseline.worsenShare(lenientNull, factor); tolerance.Share < 1 {
			logRatios[i] = with.logRatioOf(share) - without.logRatioOf(share)
		}
	}
	t.updateOnsets(c, t.addLogRatios(logRatios, usualMinGain, tolerance.Share > 0), null, tolerance.Share > 0)

	if t.baseline.FewerIsWorse || !tolerance.isTotalFailure(c) || null >= totalFailureShare/2 {
		t.totalFailure = totalFailureRun{}
		return
	}
	t.totalFailure.steps++
	t.totalFailure.counts = t.totalFailure.counts.Plus(c)
	t.totalFailure.logEvidence += min(t.maxLogGain, logLikelihoodRatio(c, totalFailureShare, null, precision))
}

func (t *baselineTest) updateOnsets(c Counts, logGains valuesBySize, null float64, isWarmingUp bool) {
	isToleratedTrouble, hasGained := isWarmingUp && c.BadShare() > 2*null, slices.Max(logGains[:]) > 0
	for i, logGain := range logGains {
		o := &t.onsets[i]
		if o.logEvidence < 0 {
			*o = onsetEstimate{}
		}
		if o.logEvidence == 0 && 2*o.badSteps < t.stepsWithEvents { // tolerated trouble leaves no evidence, but has an onset
			o.step, o.earlierStepsWithEvents = t.steps-1, t.stepsWithEvents-1
		}
		o.logEvidence += logGain
		// Stray errors before the trouble must not make it look longer.
		if isToleratedTrouble || hasGained && o.logEvidence >= 0.4*math.Log(t.RequiredEValue) {
			o.badSteps, o.badStepCounts = o.badSteps+1, o.badStepCounts.Plus(c)
			if isWarmingUp {
				o.badWarmUpSteps++
			}
		}
	}
	episodeSteps, isLikeEpisode := t.stepsIfLikeKnownEpisode()
	t.afterBlip.addOrReset(logGains, t.badStepsSinceOnset() > t.baseline.MaxBlipSteps && (!isLikeEpisode || episodeSteps > t.baseline.MaxEpisodeSteps))
	// Fresh evidence takes two steps, so it counts from two steps before the time is up.
	t.afterWaiting.addOrReset(logGains, t.badStepsSinceOnset()+2 > t.stepsToWaitForRollback())
}

// eValue returns the evidence. Neither the warm-up nor a late onset weakens that of a total failure.
func (t *baselineTest) eValue() float64 {
	eValue := t.mixtureProcess.eValue()
	if t.hasFailedTotallyForSeconds(totalFailureSecondsToRollBack) ||
		t.hasFailedTotallyForSeconds(minSecondsToBreach) && t.totalFailure.counts.BadShare() >= earlyQuestionShare {
		eValue = max(eValue, min(maxEValueToRequired*t.RequiredEValue, math.Exp(t.totalFailure.logEvidence)))
	}
	return eValue
}

func (t *baselineTest) hasFailedTotallyForSeconds(seconds float64) bool {
	return t.totalFailure.counts.Bad >= minTotalFailureEvents && t.totalFailure.steps >= t.stepsInSeconds(seconds)
}

// mostLikelySize returns the index of the size of regression with the most evidence since its onset.
func (t *baselineTest) mostLikelySize() (size int, hasOnset bool) {
	for i, o := range t.onsets {
		if o.logEvidence > t.onsets[size].logEvidence {
			size = i
		}
	}
	return size, t.onsets[size].logEvidence > 0 || t.totalFailure.steps > 0
}

// badStepsSinceOnset counts from the earliest onset of any size. A cold start that has ended doesn't count.
func (t *baselineTest) badStepsSinceOnset() (steps int) {
	countsWarmUp := t.isBadSinceFirstStep()
	for i := range t.onsets {
		switch o := &t.onsets[i]; {
		case o.logEvidence <= 0:
		case countsWarmUp:
			steps = max(steps, o.badSteps)
		default:
			steps = max(steps, o.badSteps-o.badWarmUpSteps)
		}
	}
	return steps
}
