package eprocess

import "math"

const (
	// minControlEValue is the evidence with which a control counts as affected itself, or as better than the version.
	minControlEValue = 10
	// minControlTrafficRatio is the part of the version's traffic that is always enough for a control. A drained slot that
	// gets only health checks has less.
	minControlTrafficRatio = 1.0 / 20
	// minMissedEvents is how many expected events must fail to come for that to be no chance: its probability is e⁻⁵.
	minMissedEvents = 5
)

// controlTest compares the version with a control, such as the old version in the same minutes.
type controlTest struct {
	splitTest
	// sensitivityTest gets what the split would be with a regression that must be noticed; nil: it has noticed, or
	// needn't.
	sensitivityTest *splitTest
	ownTest         baselineTest // is the control worse than usual itself?

	totals        controlTotals
	totalsAtOnset [regressionSizeCount]controlTotals
	idleSteps     int // last steps in which the control was scraped but had no events
	// unsharedLogEvidence speaks against "the trouble reached the control too, at some time since the onset".
	unsharedLogEvidence valuesBySize
	lastLogEvidence     valuesBySize // of the onsets
}

// controlTotals are running sums. The counts are of the steps in which the control had data.
type controlTotals struct {
	steps, stepsWithData int
	version, control     Counts
}

func newControlTest(c *JudgeConfig, control *Baseline) *controlTest {
	split := splitTest{mixtureProcess: newMixtureProcess(&c.TestSettings), config: c, noise: control}
	t := &controlTest{splitTest: split, ownTest: newBaselineTest(control, &c.TestSettings)}
	if c.mustControlsNotice() {
		t.sensitivityTest = new(split)
	}
	return t
}

// confirmingEValue is the evidence with which the control confirms a breach. With few errors, a shared outage sometimes
// spares the control by chance. Crashes come too slowly to wait for as much.
func (t *controlTest) confirmingEValue() float64 {
	if t.config.LargeRegressionRate > 0 {
		return minControlEValue
	}
	return 2 * minControlEValue
}

// addStep takes a step that onsetTest, the version's own test, has already seen.
func (t *controlTest) addStep(version, control Counts, tolerance Tolerance, onsetTest *testWithOnsets) {
	if tolerance.Share == 0 || version.BadShare() > tolerance.Share || tolerance.isTotalFailure(version) {
		t.splitTest.addStep(version, control, tolerance.Share > 0)
	}
	t.ownTest.addStep(control, 0, Tolerance{})
	t.followOnsets(control, onsetTest)
	t.totals.steps++
	if !control.IsKnown() {
		return
	}
	t.totals.stepsWithData++
	t.totals.version, t.totals.control = t.totals.version.Plus(version), t.totals.control.Plus(control)
	if t.idleSteps++; control.Total > 0 {
		t.idleSteps = 0
	}
}

// followOnsets updates what is counted since each onset. The evidence that the trouble is unshared is the minimum, over all
// times since the onset, of the evidence of a regression up to that time plus that of a healthy control from then on. Without the
// minimum, a few errors by chance before a shared outage would pass for a regression.
func (t *controlTest) followOnsets(control Counts, onsetTest *testWithOnsets) {
	usual := clampShare(t.noise.UsualShare)
	for i, onset := range onsetTest.onsets {
		unshared := min(t.unsharedLogEvidence[i], t.lastLogEvidence[i])
		if onset.step == t.totals.steps {
			t.totalsAtOnset[i], unshared = t.totals, 0
		}
		if onset.logEvidence > 0 && control.hasEvents() {
			ifShared := min(0.9, usual+onsetTest.factors[i]*min(onsetTest.baseline.NullShare, usual)/2)
			if t.noise.FewerIsWorse {
				ifShared = usual * (1 + 1/onsetTest.factors[i]) / 2
			}
			unshared += min(t.maxLogGain, logLikelihoodRatio(control, usual, ifShared, betaPrecision(control.Total, t.noise.Dispersion)))
		}
		t.unsharedLogEvidence[i], t.lastLogEvidence[i] = unshared, onset.logEvidence
	}
}

// finding returns what the control shows since the onset, or since the deployment if there is none.
func (t *controlTest) finding(onsetTest *testWithOnsets) ControlFinding {
	hasBaseline := t.config.HasHistory || t.config.HasLimit // else ownTest rests on a guess
	f := ControlFinding{Counts: t.totals.control, EValue: t.eValue(), IsAffected: hasBaseline && t.ownTest.eValue() >= minControlEValue}
	start, eValue := controlTotals{}, f.EValue
	if size, hasOnset := onsetTest.mostLikelySize(); hasOnset {
		start, eValue = t.totalsAtOnset[size], max(eValue, (eValue+math.Exp(t.unsharedLogEvidence[size]))/2)
	}
	version, control := t.totals.version.minus(start.version), t.totals.control.minus(start.control)
	// The evidence from shared trouble outlasts it. A little chance must not turn that into a breach.
	didControlDoBetter := t.noise.timesWorse(version.BadShare(), control.BadShare()) >= 2
	f.confirmsBreach = eValue >= t.confirmingEValue() && didControlDoBetter || f.EValue >= max(minControlEValue, t.RequiredEValue)

	stepsServing := t.totals.stepsWithData - start.stepsWithData - t.stepsSinceShutdown()
	switch {
	case stepsServing <= 0 || 2*stepsServing < t.totals.steps-start.steps:
	case t.config.ApplyRequiredImprovement != nil && !t.noise.isShareReachable(t.config.ApplyRequiredImprovement(t.controlSum.BadShare())):
		f.IsImpossibleToImproveOn = true
	case f.EValue < minControlEValue && t.hasTooLittleTraffic(version, control, f.IsAffected):
		f.HasTooLittleTraffic = true
	default:
		f.IsUsable = true
	}
	return f
}

// stepsSinceShutdown returns for how long the control has had data although it no longer serves. It may be an idle slot, or
// pods whose last values Prometheus still returns.
func (t *controlTest) stepsSinceShutdown() int {
	if busySteps := t.totals.stepsWithData - t.idleSteps; float64(t.idleSteps)*t.totals.control.Total < minMissedEvents*float64(busySteps) {
		return 0
	}
	return t.idleSteps
}

// hasTooLittleTraffic reports whether the control would hardly show it if it did as badly as the version. Waiting for such
// a control to confirm a breach would take for ever.
func (t *controlTest) hasTooLittleTraffic(version, control Counts, isAffected bool) bool {
	switch {
	case control.Total >= minControlTrafficRatio*version.Total:
		return false
	case t.config.ApplyRequiredImprovement != nil:
		return t.sensitivityTest != nil && t.sensitivityTest.eValue() < minControlEValue
	}
	usual := clampShare(t.noise.UsualShare)
	ifHealthy := Counts{Total: control.Total, Bad: control.Total * usual}
	return !isAffected && logLikelihoodRatio(ifHealthy, usual, clampShare(version.smoothedShare()), math.Inf(1)) < minMissedEvents*t.noise.Dispersion
}
