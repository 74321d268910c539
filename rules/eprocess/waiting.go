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
func (e *freshEvidence) isEnough(s *TestSettings) bool {
	return slices.Max(e[:]) >= 0.95*math.Log(s.RequiredEValue)
}

// isBadSinceFirstStep allows for one step that began before the version was live, and for one in four that is clean by chance.
func (t *testWithOnsets) isBadSinceFirstStep() bool {
	return slices.ContainsFunc(t.onsets[:], func(o onsetEstimate) bool { return o.logEvidence > 0 && 4*o.badSteps >= 3*(t.stepsWithEvents-1) })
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
	return t.isBadSinceFirstStep() ||
		t.onsets[size].earlierStepsWithEvents < t.stepsInSeconds(600) && t.baseline.timesWorse(t.firstThreeMinutes.BadShare(), t.baseline.NullShare) > 2
}

func (t *testWithOnsets) mayBeBlip() bool {
	_, isLikeEpisode := t.stepsIfLikeKnownEpisode()
	isShort := (t.baseline.MaxBlipSteps > 0 || isLikeEpisode) && !t.afterBlip.isEnough(t.TestSettings)
	return (isShort || t.mayBeBurst() && !t.beganWithDeployment()) && !t.hasFailedTotallyForSeconds(totalFailureSecondsToRollBack)
}

func (t *testWithOnsets) stepsToWaitForRollback() int {
	if t.isBadSinceFirstStep() {
		return t.stepsInSeconds(immediateTroubleSecondsToRollBack)
	}
	return t.stepsInSeconds(troubleSecondsToRollBack)
}

// badStepsUntilRollback returns how many more steps like the last one justify a rollback without a question, and whether
// the warm-up must be over too. isConfirmed says that a control agrees, or that people have set the null as a limit.
func (t *testWithOnsets) badStepsUntilRollback(isConfirmed bool) (steps int, waitsForWarmUp bool) {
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
