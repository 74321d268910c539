package eprocess

// naturalArmRatio is how much two groups of one service's instances differ for no reason.
const naturalArmRatio = 1.25

// splitTest tests whether the version has more than its part of the bad events that it and a control have together
// (Turner, Ly and Grünwald 2024, with beta-binomial arms). It needs no history.
type splitTest struct {
	mixtureProcess
	config                         *JudgeConfig
	noise                          *Baseline
	versionCluster, controlCluster clusterSum
	versionSum, controlSum         Counts // of the steps in which both had events
}

func (t *splitTest) addStep(version, control Counts, isWarmingUp bool) {
	if !version.hasEvents() || !control.hasEvents() {
		return
	}
	versionBefore, versionAfter := t.versionCluster.addStep(version, t.noise.StepsPerCluster)
	controlBefore, controlAfter := t.controlCluster.addStep(control, t.noise.StepsPerCluster)
	logRatios := t.logRatiosOfSplit(versionAfter, controlAfter)
	for i, before := range t.logRatiosOfSplit(versionBefore, controlBefore) {
		logRatios[i] -= before
		if version.Bad == 0 && !t.noise.FewerIsWorse { // a change of traffic within a cluster is no evidence
			logRatios[i] = min(0, logRatios[i])
		}
	}
	// Where bad events are rare, a clean step takes little anyway, and each event must count fully.
	minGain := usualMinGain * min(1, t.controlSum.BadShare()*version.Total)
	t.addLogRatios(logRatios, minGain, isWarmingUp)
	if !isWarmingUp && logRatios[0] <= 0 { // without bad events in either arm, the evidence of a cold start would never fade
		for i, afterWarmUp := range t.eValuesAfterWarmUp {
			t.eValues[i] = max(afterWarmUp, usualMinGain*t.eValues[i])
		}
	}
	t.versionSum, t.controlSum = t.versionSum.Plus(version), t.controlSum.Plus(control)
}

func (t *splitTest) logRatiosOfSplit(version, control Counts) (logRatios valuesBySize) {
	badEvents := Counts{Bad: version.Bad, Total: version.Bad + control.Bad}
	if badEvents.Total == 0 {
		return logRatios
	}
	expectedPart := func(timesWorse float64) float64 {
		if t.noise.FewerIsWorse {
			timesWorse = 1 / timesWorse
		}
		return timesWorse * version.Total / (timesWorse*version.Total + control.Total)
	}
	allowedRatio, factors := naturalArmRatio, splitFactors
	if t.config.ApplyRequiredImprovement != nil {
		// An improvement in percentage points is the smallest factor where the control's share is highest.
		share := clampShare(upperShareBound(t.controlSum, t.noise.Dispersion, z9995))
		improvement := t.noise.improvementFactor(share, t.config.ApplyRequiredImprovement(share))
		allowedRatio, factors = 1/improvement, missedImprovementFactors(improvement)
	}
	null := newNullLikelihood(badEvents, expectedPart(allowedRatio), betaPrecision(badEvents.Total, t.noise.Dispersion))
	for i, factor := range factors {
		logRatios[i] = null.logRatioOf(expectedPart(allowedRatio * factor))
	}
	return logRatios
}
