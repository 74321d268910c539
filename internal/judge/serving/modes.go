package serving

import (
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// IsInShadow reports whether all rules of the plan are. Otherwise, a rule in shadow mode is on trial, and says nothing about a version.
func IsInShadow(plan *rules.Plan) bool {
	return len(plan.Rules) > 0 && !slices.ContainsFunc(plan.Rules, func(r rules.RuleSpec) bool { return r.EnforcementMode != rules.ModeShadow })
}

// AsIfEnforced returns the plan by which to say how a version did. A mode limits what Bakewatch does, and not what it knows.
func AsIfEnforced(plan *rules.Plan) *rules.Plan {
	if !IsInShadow(plan) {
		return plan
	}
	enforced := *plan
	enforced.Rules = slices.Clone(plan.Rules)
	for i := range enforced.Rules {
		enforced.Rules[i].EnforcementMode = rules.ModeEnforce
	}
	return &enforced
}

// WithheldText begins the sentence about what shadow mode has kept Bakewatch from doing.
const WithheldText = "Under enforce, Bakewatch would have "

// DescribeWithheld continues it. The target may be empty.
func DescribeWithheld(power rules.Power, target string) string {
	switch {
	case power > rules.PowerAsk && target != "":
		return "rolled it back to " + target
	case power > rules.PowerAsk:
		return "rolled it back"
	case power == rules.PowerAsk:
		return "asked whether to roll it back"
	}
	return "told you, and left it live"
}
