package rules

// This file has what releases up to 0.6.0 stored in plans and evaluations, and this one no longer writes.
// It is decoded so that an old entry prints as it was written.

type formerPlanFields struct {
	WaitsForInstances bool `json:"wait_for_instances,omitempty"`
	MergesRules       bool `json:"merge_rules,omitempty"`
}

type formerRuleFields struct {
	AsksWithoutOldScan bool            `json:"ask_without_old_scan,omitempty"`
	IsHeldBack         bool            `json:"held_back,omitempty"`
	DistributionMode   EnforcementMode `json:"distribution,omitempty"`
}

type formerEvaluationFields struct {
	IsHeldBack bool `json:"held_back,omitempty"`
}

// OriginAdded is that of a default rule beside listed ones, in a plan that didn't merge them.
const OriginAdded RuleOrigin = "added"

// WasDeniedRollbacks reports whether the rule, or a part of it, could not roll back by itself when its plan was stored.
// An upgrade must not give it that power in an open watch or a last good plan. No plan that is loaded today has such a rule.
func (s RuleSpec) WasDeniedRollbacks() bool {
	wasOnTrial := s.DistributionMode == ModeShadow || s.DistributionMode == ModeNotify
	return wasOnTrial || s.Origin == OriginAdded
}

// WithoutFormerFields returns the rule as today's loader would store it.
func (s RuleSpec) WithoutFormerFields() RuleSpec {
	s.formerRuleFields = formerRuleFields{}
	return s
}
