package compare

import (
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

func (e *evidence) isLimitBrokenOnAverage() bool {
	switch {
	case e.Limit == nil, e.countsSinceWarmUp.Total == 0:
		return false
	case e.Settings.IsLimitOverWindow:
		return e.isWindowOverLimit() || e.max.isSurelyAbove()
	case e.FewerIsWorse:
		return e.countsSinceWarmUp.BadShare() < *e.Limit
	}
	return e.shareSinceWarmUp() > *e.Limit
}

// breaksLimit reports whether the plan's max is proven broken. Another test may lead, and the window may still be below it.
func (e *evidence) breaksLimit() bool {
	return e.Limit != nil && e.lastStatus.IsCounted && e.judge.Finding().LimitEValue >= e.requiredEValue()
}

func (e *evidence) isWindowOverLimit() bool {
	return e.Limit != nil && e.windowCountsOfArm(versionArmIndex).BadShare() > *e.Limit
}

// IsLimitInQuestion reports whether the plan's max keeps the version from passing.
func (e *judge) IsLimitInQuestion() bool {
	return e.atPlanCutoff.breaksLimit() || e.atPlanCutoff.isLimitBrokenOnAverage()
}

// wouldLimitMislead is true if the comparison speaks against a version that keeps its limit.
func (e *evidence) wouldLimitMislead(result guard.Finding) bool {
	isSuspicious := result.SequentialTest != nil && eprocess.Finding{EValue: result.SequentialTest.EValue}.IsSuspicious(e.requiredEValue())
	return isSuspicious && len(e.comparisons) > 0 && !e.FewerIsWorse && !e.isWindowOverLimit() && !e.breaksLimit()
}

// mostAllowedShare returns what the plan lets pass, however good the service usually is.
func (e *evidence) mostAllowedShare() float64 {
	if len(e.comparisons) == 0 && e.Limit != nil {
		return *e.Limit
	}
	return e.addRegressionMargin(e.judge.Config().History.UsualShare)
}
