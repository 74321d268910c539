package eprocess

// JudgeConfig says what a version is compared with.
type JudgeConfig struct {
	TestSettings
	// History is the service's own. It tells what noise is normal, even if it isn't among the Baselines.
	History    Baseline
	HasHistory bool
	// Baselines are the history, a load test, or both. A breach needs a version that is worse than each of them.
	Baselines []Baseline
	// ControlBaselines has what is normal for each control. Every usable control must confirm a breach.
	ControlBaselines []Baseline
	// IsControlFromThePast marks controls such as last week, which can't show an outage of today. It may be nil.
	IsControlFromThePast []bool
	// HasReferenceServices lets the trouble of other services excuse the version, unless a control shows more.
	HasReferenceServices bool
	// Limit is the worst share that people allow.
	Limit    float64
	HasLimit bool
	// MustLimitLast says that trouble above the Limit waits like any other, because the plan doesn't say when to act.
	MustLimitLast bool
	// FewerIsWorse says that the counted events are wanted. All baselines must agree with it.
	FewerIsWorse bool
	// HasCourse says that the guards will know when the trouble began in the version, and in its controls.
	HasCourse bool
	// CountsAllErrors says that the bad events are the failed requests of the whole version: no slow ones, and no single route.
	CountsAllErrors bool
	// SmallestRegressionShare is what a proof of health must rule out.
	SmallestRegressionShare float64
	// ApplyRequiredImprovement returns the share that is as much better as the plan requires. nil: the version must not be
	// worse. All Baselines must be ImprovementTestable.
	ApplyRequiredImprovement func(share float64) float64
	// LargeRegressionRate replaces minLargeRegressionShare where totals are a time and bad events are rare; 0: they aren't.
	LargeRegressionRate float64
}

// A version passes only if a large regression would have been noticed.
const (
	largeRegressionFactor   = 10
	minLargeRegressionShare = 0.05
)

// doControlsDecide reports whether usable controls give the evidence, rather than confirm that of the baselines. They do for
// improvements, because rates drift more in a day than most improvements are large.
func (c *JudgeConfig) doControlsDecide() bool {
	return len(c.Baselines) == 0 || c.ApplyRequiredImprovement != nil
}

// hasUsefulLimit is false for improvements: a limit can only show a regression.
func (c *JudgeConfig) hasUsefulLimit() bool { return c.HasLimit && c.ApplyRequiredImprovement == nil }

// mustControlsNotice reports whether a regression would go unnoticed if the controls had too little traffic.
func (c *JudgeConfig) mustControlsNotice() bool { return c.doControlsDecide() && !c.hasUsefulLimit() }

// shareThatMustBeNoticed returns that of a large regression or, if an improvement is required, that of no change.
func (c *JudgeConfig) shareThatMustBeNoticed() float64 {
	b := c.bestKnownBaseline()
	large := b.worsenShare(b.NullShare, largeRegressionFactor)
	switch {
	case c.ApplyRequiredImprovement != nil:
		return b.unchangedShare()
	case c.FewerIsWorse:
		return large
	case c.LargeRegressionRate > 0:
		return max(large, c.LargeRegressionRate)
	}
	return min(0.9, max(large, minLargeRegressionShare))
}

func (c *JudgeConfig) bestKnownBaseline() *Baseline {
	switch {
	case len(c.Baselines) > 0:
		return &c.Baselines[0]
	case c.FewerIsWorse && c.HasLimit:
	case c.HasHistory:
		return &c.History
	case len(c.ControlBaselines) > 0:
		return &c.ControlBaselines[0]
	}
	return c.limitAsBaseline()
}

func (c *JudgeConfig) limitAsBaseline() *Baseline {
	b := NewFixedBaseline(c.Limit, c.History, c.HasHistory)
	b.FewerIsWorse = c.FewerIsWorse
	return &b
}

// newComparisonTest returns the test of "not worse than the baseline", or of the improvement that is required.
func (c *JudgeConfig) newComparisonTest(b *Baseline) baselineTest {
	t := newBaselineTest(b, &c.TestSettings)
	if c.ApplyRequiredImprovement != nil {
		improved, _ := b.WithRequiredImprovement(c.ApplyRequiredImprovement)
		t.baseline, t.factors = &improved, new(missedImprovementFactors(b.improvementFactor(b.WorstUnchangedShare, improved.NullShare)))
	}
	return t
}

func (c *JudgeConfig) countsBadRequests() bool {
	return !c.FewerIsWorse && c.LargeRegressionRate == 0 && c.ApplyRequiredImprovement == nil
}

func (c *JudgeConfig) isFromThePast(control int) bool {
	return c.IsControlFromThePast != nil && c.IsControlFromThePast[control]
}
