package eprocess

import (
	"math"
	"slices"
)

// testWithOnsets also follows when the trouble began and how long it has lasted, which takes twice the memory of the test.
type testWithOnsets struct {
	baselineTest
	steps              int
	stepsWithEvents    int
	lastStepWithEvents int
	firstThreeMinutes  Counts
	onsets             [regressionSizeCount]onsetEstimate
	// The evidence from when the trouble has lasted longer than a blip, and long enough for a rollback.
	afterBlip, afterWaiting freshEvidence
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

func (t *testWithOnsets) addStep(c Counts, sharedIncrease float64, tolerance Tolerance) {
	t.steps++
	if !c.hasEvents() {
		return
	}
	t.stepsWithEvents++
	if t.stepsWithEvents <= t.stepsInSeconds(180) {
		t.firstThreeMinutes = t.firstThreeMinutes.Plus(c)
	}
	t.updateOnsets(c, t.baselineTest.addStep(c, sharedIncrease, tolerance), t.nullRaisedBy(sharedIncrease), tolerance.Share > 0)
	t.lastStepWithEvents = t.steps
}

func (t *testWithOnsets) updateOnsets(c Counts, logGains valuesBySize, null float64, isWarmingUp bool) {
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
	mayBeEpisode := isLikeEpisode && episodeSteps <= t.baseline.MaxEpisodeSteps
	run := t.describeRun()
	t.afterBlip.addOrReset(logGains, run.BadSteps > t.baseline.MaxBlipSteps && !mayBeEpisode)
	// Fresh evidence takes two steps, so it counts from two steps before the time is up.
	t.afterWaiting.addOrReset(logGains, run.BadSteps+2 > run.StepsToLast())
}

// mostLikelySize returns the index of the size of regression with the most evidence since its onset.
func (t *testWithOnsets) mostLikelySize() (size int, hasOnset bool) {
	for i, o := range t.onsets {
		if o.logEvidence > t.onsets[size].logEvidence {
			size = i
		}
	}
	return size, t.onsets[size].logEvidence > 0 || t.totalFailure.steps > 0
}

// badStepsSinceOnset counts from the earliest onset of any size. A cold start that has ended doesn't count.
func (t *testWithOnsets) badStepsSinceOnset() (steps int) {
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
