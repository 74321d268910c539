package eprocess

import "math"

// The floor of harm. Real services have small bursts that no history predicts, and only a control tells them from a regression.
const (
	minHarmEvents = 50    // more bad events than usual
	minHarmShare  = 0.001 // of the events in the same steps
)

// A version that has hardly ever worked does all the harm that a quiet service allows. Time tells that from a burst.
const (
	minOutageSeconds = 300 // the longest cold start that an unknown service is allowed
	minOutageEvents  = 20  // more than one client's retries
	// crippledShare of so few requests is seldom missed by a version that fails half.
	crippledShare = 1.0 / 3
)

const belowFloorReason = "The harm is small so far: a rollback without asking takes 50 more bad requests than usual, and 0.1% of the requests."

// stepsUntilHarm returns how many more steps like these reach the floor: 0 if they have, and +Inf if their share is too small.
func (b Baseline) stepsUntilHarm(c Counts, steps int) float64 {
	excess, _ := b.ExcessBadEvents(c)
	if excess <= minHarmShare*c.Total {
		return math.Inf(1)
	}
	return max(0, math.Ceil(float64(steps)*(minHarmEvents-excess)/excess))
}

func (t *testWithOnsets) stepsUntilHarm() float64 {
	steps := t.baseline.stepsUntilHarm(t.totalFailure.counts, t.totalFailure.steps)
	for i := range t.onsets {
		if o := &t.onsets[i]; o.logEvidence > 0 {
			steps = min(steps, t.baseline.stepsUntilHarm(o.badStepCounts, o.badSteps))
		}
	}
	return steps
}

// stepsUntilCrippled is the same for a version that has failed a large part of its requests from its start, and not in one burst.
func (j *Judge) stepsUntilCrippled(t *testWithOnsets) float64 {
	excess, _ := t.baseline.ExcessBadEvents(j.versionSum)
	isSpread := t.badStepsSinceOnset() >= t.stepsInSeconds(immediateTroubleSecondsToRollBack)
	isFromStart := t.firstThreeMinutes.Bad > 0 || j.versionSum.BadShare() >= 2*crippledShare
	if !j.config.CountsAllErrors || !isSpread || !isFromStart || excess < crippledShare*j.versionSum.Total {
		return math.Inf(1)
	}
	failed := j.versionSum.Bad
	return max(0, float64(t.stepsInSeconds(minOutageSeconds)-t.lastStepWithEvents), math.Ceil(float64(t.steps)*(minOutageEvents-failed)/failed))
}

func (c *JudgeConfig) countsBadRequests() bool {
	return !c.FewerIsWorse && c.LargeRegressionRate == 0 && c.ApplyRequiredImprovement == nil
}

// waitForHarm puts off a rollback that no control of the same minutes confirms.
func (j *Judge) waitForHarm(f *Finding) {
	for i, c := range f.Controls {
		if c.IsUsable && (j.config.IsControlFromThePast == nil || !j.config.IsControlFromThePast[i]) {
			return
		}
	}
	t, never := j.leadingTest(*f), j.config.StepsPerBake+1
	switch steps := min(t.stepsUntilHarm(), j.stepsUntilCrippled(t)); {
	case !j.config.countsBadRequests():
	case steps >= float64(never):
		f.BadStepsUntilRollback, f.OnlyAskReason = never, belowFloorReason
	case !f.HasFailedTotally && t.isLikeYesterday(j.tolerance.Elapsed):
		f.BadStepsUntilRollback, f.OnlyAskReason = never, likeYesterdayReason
	default:
		f.BadStepsUntilRollback = max(f.BadStepsUntilRollback, int(steps))
	}
}

// learnBursts finds how many bad events the service's recurring bursts may have. One client can cause a few dozen, whatever the
// traffic and the dispersion. Larger trouble is told from a blip by its length.
func (b *Baseline) learnBursts(rows []Counts, o BaselineOptions) {
	var bursts, largest float64
	for _, c := range SumInGroups(rows, o.rowsInMinutes(10)) {
		if excess, _ := b.ExcessBadEvents(c); c.BadShare() > 3*b.UsualShare && isClearlyAbove(c, b.UsualShare, assumedDispersion) {
			bursts, largest = bursts+1, max(largest, excess)
		}
	}
	if bursts >= 2 {
		b.maxBurstEvents = min(3*largest, 2*minHarmEvents)
	}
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
