package authority

import (
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// PowerIfRuleEnforced returns the power that the breach would have if its rule were enforced and
// were the only one breached.
func PowerIfRuleEnforced(c RulingInput, breach rules.Evaluation) rules.Power {
	spec, _ := c.Plan.FindRule(breach.RuleName)
	spec.EnforcementMode = rules.ModeEnforce
	return decideRulingForRule(c, breach, spec).Power
}

// FindAuthorityForBreach returns the plan's authority for a breach of the rule, before any power
// limit applies. Its power is notify if none matches.
func FindAuthorityForBreach(c RulingInput, breach rules.Evaluation) rules.AuthorityClause {
	spec, _ := c.Plan.FindRule(breach.RuleName)
	_, clause := findFirstMatchingAuthority(c, breach, spec, acceptAnyAuthorityClause)
	return clause
}

// PowerWithFullEvidence returns the power that the breaches would have if they lasted long enough to leave no doubt about
// the evidence, and if the clocks agreed.
func PowerWithFullEvidence(c RulingInput) rules.Power {
	return decideRulingNow(c.withFullEvidence()).Power
}

// withFullEvidence returns the input without doubts about the evidence and the clocks.
func (c RulingInput) withFullEvidence() RulingInput {
	c.ClockSkewReason, c.Evaluations = "", slices.Clone(c.Evaluations)
	for i := range c.Evaluations {
		if c.Evaluations[i].MaxPowerReason == "" || !c.Evaluations[i].AutoRollbackExpectedAt.IsZero() {
			c.Evaluations[i].MaxPower = rules.PowerAuto
		}
	}
	return c
}
