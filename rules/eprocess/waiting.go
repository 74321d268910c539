package eprocess

import (
	"math"
	"slices"
)

// How long trouble must last for a rollback that no control confirms.
const (
	totalFailureSecondsToRollBack = 60
	// Unrelated trouble rarely begins at the moment of a deployment.
	immediateTroubleSecondsToRollBack = 90
	troubleSecondsToRollBack          = 180
)

// freshEvidence is a CUSUM for each size that starts after a waiting time. It shows whether trouble goes on. Counting bad steps
// can't show that, because a healthy service has them too.
type freshEvidence valuesBySize

func (e *freshEvidence) addOrReset(logGains valuesBySize, isWaitOver bool) {
	for i, logGain := range logGains {
		if e[i] = max(0, e[i]+logGain); !isWaitOver {
			e[i] = 0
		}
	}
}

// isEnough asks for nearly as much as two short steps can give.
func (e *freshEvidence) isEnough(s TestSettings) bool {
	return slices.Max(e[:]) >= 0.95*math.Log(s.RequiredEValue)
}

// isBadSinceFirstStep allows for one step that began before the version was live, and for one in four that is clean by chance.
func (t *baselineTest) isBadSinceFirstStep() bool {
	return slices.ContainsFunc(t.onsets[:], func(o onsetEstimate) bool { return o.logEvidence > 0 && 4*o.badSteps >= 3*(t.stepsWithEvents-1) })
}

// stepsToOutlastBlip returns for how long the service has had such trouble and recovered. Blips count whatever their size. Longer
// episodes count only for trouble that isn't much worse, and that didn't begin with the deployment.
func (t *baselineTest) stepsToOutlastBlip() int {
	b := &t.baseline
	if size, _ := t.mostLikelySize(); !t.isBadSinceFirstStep() && b.timesWorse(t.onsets[size].badStepCounts.BadShare(), b.WorstEpisodeShare) <= 3 {
		return max(b.MaxBlipSteps, b.MaxEpisodeSteps)
	}
	return b.MaxBlipSteps
}

func (t *baselineTest) mayBeBlip() bool {
	return t.stepsToOutlastBlip() > 0 && !t.afterBlip.isEnough(t.TestSettings) && !t.hasFailedTotallyForSeconds(totalFailureSecondsToRollBack)
}

func (t *baselineTest) stepsToWaitForRollback() int {
	if t.isBadSinceFirstStep() {
		return t.stepsInSeconds(immediateTroubleSecondsToRollBack)
	}
	return t.stepsInSeconds(troubleSecondsToRollBack)
}

// badStepsUntilRollback returns how many more steps like the last one justify a rollback without a question, and whether
// the warm-up must be over too. isConfirmed says that a control agrees, or that people have set the null as a limit.
func (t *baselineTest) badStepsUntilRollback(isConfirmed bool) (steps int, waitsForWarmUp bool) {
	waitsForWarmUp = !t.hasOutlastedWarmUp()
	if waitsForWarmUp || !isConfirmed && !t.afterWaiting.isEnough(t.TestSettings) {
		steps = 1
	}
	if !isConfirmed {
		steps = max(steps, t.stepsToWaitForRollback()-t.badStepsSinceOnset())
	}
	if steps > 0 && t.totalFailure.counts.Bad >= minTotalFailureEvents {
		return max(0, t.stepsInSeconds(totalFailureSecondsToRollBack)-t.totalFailure.steps), false
	}
	return steps, waitsForWarmUp
}
