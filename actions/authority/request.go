package authority

import (
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// DecideRulingOnRequest rules on c.RollbackRequest or, without one, on that of any person. With the power auto, it is an
// order that needs no votes. c.Evaluations are those that people were last told of.
func DecideRulingOnRequest(c RulingInput) Ruling {
	if c.RollbackRequest == nil {
		c.RollbackRequest = &PersonRollbackRequest{}
	}
	return ruleOnRelease(c, findRulingTriggers(c)[0].ruleSpec, decideRequestForPart)
}

func decideRequestForPart(c RulingInput) Ruling {
	triggers := findRulingTriggers(c)
	request, breaches := triggers[0], triggers[1:]
	ruling := decideRulingForPart(c, request.evaluation, request.ruleSpec)
	ruling.BreachedRuleNames = []string{ManualRequestRuleName}
	voters, _ := findFirstMatchingAuthority(c, request.evaluation, request.ruleSpec, doesAuthorityNameVoterGroups)
	index := findAutoAuthority(c, breaches, voters >= 0)
	if index < 0 || c.RollbackRequest.IsByBakewatch || c.Plan.Bots.Contains(c.RollbackRequest.RequestedBy) {
		return ruling
	}
	if voters < 0 { // these guards want a person to confirm, and the plan names no other
		c.BudgetSpentReason, c.ClockSkewReason, c.WasRolledBackBefore = "", "", false
		if c.RollbackRequest.IsForRelease {
			c.shared.doubts = nil
		}
		if len(breaches) > 0 || c.RollbackRequest.NamesTarget { // its message has named the doubt, or the person the target
			c.RollbackTarget.DoubtReason = ""
		}
	}
	order := Ruling{
		Power: rules.PowerAuto, DecidingRuleName: ManualRequestRuleName, BreachedRuleNames: ruling.BreachedRuleNames, Reasons: ruling.Reasons,
		AuthorityIndex: index, MatchedAuthority: c.Plan.Authorities[index], RollbackTarget: ruling.RollbackTarget, PersonRollbackRequest: c.RollbackRequest,
	}
	for _, limit := range slices.Concat(findSafetyPowerLimits(c), findCalendarPowerLimits(c), findPolicyPowerLimits(c), c.shared.listLimits()) {
		order.applyPowerLimit(limit)
	}
	if order.Power < rules.PowerAuto {
		return ruling
	}
	return order
}

// findAutoAuthority returns the index of an authority by which a rule could roll this deployment back, or -1. If the plan
// has voters, an authority for certain rules replaces them only while such a rule is breached.
func findAutoAuthority(c RulingInput, breaches []rulingTrigger, hasVoters bool) int {
	blamed := rules.Evaluation{Attribution: rules.BreachAttribution{Cause: rules.CauseThisDeployment}}
	for _, spec := range c.Plan.Rules {
		index, clause := findFirstMatchingAuthority(c, blamed, spec, acceptAnyAuthorityClause)
		isBreached := slices.ContainsFunc(breaches, func(t rulingTrigger) bool {
			return t.ruleSpec.Name == spec.Name && t.evaluation.Verdict == rules.VerdictBreached
		})
		isAuto := min(clause.Power, spec.EnforcementMode.MaxPower(), spec.Severity.MaxPower()) == rules.PowerAuto && !spec.WasDeniedRollbacks()
		if isAuto && (!hasVoters || isBreached || len(clause.RuleNames) == 0) {
			return index
		}
	}
	return -1
}
