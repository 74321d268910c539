package eprocess

import "math"

const (
	// wrongPassRate is how often a version with the smallest regression that matters may be proven healthy.
	wrongPassRate         = 0.01
	minStepsToProveHealth = 4
)

// healthTest rules out a regression, for plans that let a version or a stage pass early. It is a sequential probability ratio
// test (Wald 1945) between two shares.
type healthTest struct {
	noise                       *Baseline
	healthyShare, ruledOutShare float64
	cluster                     clusterSum
	logEvidence                 float64
}

// newHealthTest rules out the smallest regression that matters, but no less than twice the null. A drift to the better
// could hide it, so the test allows for that.
func newHealthTest(b *Baseline, smallestRegression float64) *healthTest {
	drift := math.Exp(z95 * b.LogDriftStdDev)
	if b.FewerIsWorse {
		bad := clampShare(min(min(smallestRegression, b.NullShare/2)*drift, b.ShareConfidenceBound/1.5))
		return &healthTest{noise: b, ruledOutShare: bad, healthyShare: max(bad*1.01, min(b.UsualShare, 10*bad, maxNullShare))}
	}
	bad := clampShare(max(min(0.9, max(smallestRegression, 2*b.NullShare))/drift, 1.5*b.ShareConfidenceBound))
	return &healthTest{noise: b, ruledOutShare: bad, healthyShare: min(bad*0.99, max(b.UsualShare, bad/10))}
}

// newHealthTestForLimit rules out that the version reaches the limit.
func newHealthTestForLimit(limit float64, noise *Baseline) *healthTest {
	if noise.FewerIsWorse {
		return &healthTest{noise: noise, ruledOutShare: limit, healthyShare: min((1+limit)/2, max(2*limit, min(noise.UsualShare, 10*limit)))}
	}
	return &healthTest{noise: noise, ruledOutShare: limit, healthyShare: min(limit/2, max(noise.UsualShare, limit/10))}
}

// addStep keeps little more evidence than a proof takes: a version that was healthy in a small stage must stay so under load.
func (t *healthTest) addStep(c Counts) {
	if !c.hasEvents() {
		return
	}
	before, after := t.cluster.addStep(c, t.noise.StepsPerCluster)
	precision := betaPrecision(float64(t.noise.StepsPerCluster)*c.Total, t.noise.Dispersion)
	gain := logLikelihoodRatio(after, t.healthyShare, t.ruledOutShare, precision) - logLikelihoodRatio(before, t.healthyShare, t.ruledOutShare, precision)
	maxGain := -math.Log(wrongPassRate) / minStepsToProveHealth
	t.logEvidence = min((minStepsToProveHealth+1)*maxGain, t.logEvidence+min(maxGain, gain))
}

func (t *healthTest) isProven() bool { return t.logEvidence >= -math.Log(wrongPassRate) }
