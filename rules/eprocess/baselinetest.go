package eprocess

import (
	"math"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
)

// baselineTest tests whether the share of bad events is worse than a baseline's null.
type baselineTest struct {
	mixtureProcess
	baseline     *Baseline
	factors      *valuesBySize
	cluster      clusterSum
	totalFailure totalFailureRun
}

// totalFailureRun counts the last steps in a row in which nearly all events were bad.
type totalFailureRun struct {
	steps       int
	counts      Counts
	logEvidence float64
}

const (
	// earlyQuestionShare makes a total failure a breach before it has lasted long enough for a rollback.
	earlyQuestionShare = 0.95
)

func newBaselineTest(b *Baseline, s *TestSettings) baselineTest {
	return baselineTest{mixtureProcess: newMixtureProcess(s), baseline: b, factors: &regressionFactors}
}

func (t *baselineTest) nullRaisedBy(sharedIncrease float64) float64 {
	return min(maxNullShare, t.baseline.NullShare+sharedIncrease)
}

// addStep takes the counts of a step, and by which share the null is raised because other services suffer too. A step
// without events changes nothing.
func (t *baselineTest) addStep(c Counts, sharedIncrease float64, tolerance Tolerance) (logGains valuesBySize) {
	if !c.hasEvents() {
		return logGains
	}
	null := t.nullRaisedBy(sharedIncrease)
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
	if t.baseline.FewerIsWorse || !tolerance.isTotalFailure(c) || null >= course.NearlyAll/2 {
		t.totalFailure = totalFailureRun{}
	} else {
		t.totalFailure.steps++
		t.totalFailure.counts = t.totalFailure.counts.Plus(c)
		t.totalFailure.logEvidence += min(t.maxLogGain, logLikelihoodRatio(c, course.NearlyAll, null, precision))
	}
	return t.addLogRatios(logRatios, usualMinGain, tolerance.Share > 0)
}

// eValue returns the evidence. Neither the warm-up nor a late onset weakens that of a total failure.
func (t *baselineTest) eValue() float64 {
	eValue := t.mixtureProcess.eValue()
	if t.hasFailedTotallyForSeconds(guard.TotalFailureSeconds) ||
		t.hasFailedTotallyForSeconds(minSecondsToBreach) && t.totalFailure.counts.BadShare() >= earlyQuestionShare {
		eValue = max(eValue, min(maxEValueToRequired*t.RequiredEValue, math.Exp(t.totalFailure.logEvidence)))
	}
	return eValue
}

func (t *baselineTest) hasFailedTotallyForSeconds(seconds float64) bool {
	return t.totalFailure.counts.Bad >= course.MinRequests && t.totalFailure.steps >= t.stepsInSeconds(seconds)
}
