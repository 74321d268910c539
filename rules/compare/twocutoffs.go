package compare

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
)

// newLearnedCutoffConfig returns the config of the second judgement, or nil if there is none. By the plan's cutoff alone,
// requests could get many times slower unnoticed.
func newLearnedCutoffConfig(c Config) *Config {
	kinds := slices.DeleteFunc(slices.Clone(c.Settings.ControlGroups), func(c rules.ControlGroupKind) bool { return c == rules.ControlLoadTest })
	if hasNoControls := kinds != nil && len(kinds) == 0; hasNoControls || !c.AdditionalLearnedCutoff.isSet() {
		return nil
	}
	c.Settings.ControlGroups, c.LearnedCutoff = kinds, c.AdditionalLearnedCutoff
	c.Limit, c.PlainLimitRule, c.ReadLoadTestCounts = nil, nil, nil
	return &c
}

// SetUnusableReferencePeriods implements rules.EvidenceWithReferenceServices.
func (e *judge) SetUnusableReferencePeriods(service string, periods rules.UnusableReferencePeriods) {
	e.atPlanCutoff.SetUnusableReferencePeriods(service, periods)
	if e.atLearnedCutoff != nil {
		e.atLearnedCutoff.SetUnusableReferencePeriods(service, periods)
	}
}

// evaluateSum returns the graver of the two evaluations, with the mean of their e-values.
func (e *judge) evaluateSum(at time.Time, arms []events) guard.Finding {
	e.evidence = e.atPlanCutoff
	result := e.atPlanCutoff.add(at, arms)
	if e.atLearnedCutoff == nil {
		return result
	}
	other := e.atLearnedCutoff.add(at, arms)
	if result.SequentialTest == nil || other.SequentialTest == nil {
		return result
	}
	other.Startup = result.Startup // only the plan's cutoff is the same for all versions
	if e.proofOf(other).Outweighs(e.proofOf(result)) {
		result, other, e.evidence = other, result, e.atLearnedCutoff
	}
	result.SequentialTest = &rules.SequentialTest{EValue: (result.SequentialTest.EValue + other.SequentialTest.EValue) / 2}
	if result.IsProvenHealthy && !other.IsProvenHealthy {
		result.Verdict, result.IsProvenHealthy = rules.VerdictInconclusive, false
	}
	if other.BakeEndVerdictIfInconclusive == rules.VerdictInconclusive {
		result.BakeEndVerdictIfInconclusive = rules.VerdictInconclusive
	}
	return result
}
