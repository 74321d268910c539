package configs

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
)

// ExplainPlanAuthorities explains who decides about a rollback: each [[authority]] in its order, then
// what limits them, then the people in the groups.
func ExplainPlanAuthorities(p rules.Plan) []string {
	return slices.Concat(explainIfNoRuleIsEnforced(p), explainAuthorityClauses(p), explainRulesWithLowerPower(p), explainPowerCeilings(p), explainPowerLimitPolicies(p), explainVoterGroupMembers(p))
}

// explainAuthorityClauses explains each [[authority]]. If none matches, Bakewatch notifies, as if that were
// the last one. Those after one without conditions are never reached.
func explainAuthorityClauses(p rules.Plan) (lines []string) {
	for i, a := range append(slices.Clip(p.Authorities), rules.AuthorityClause{Power: rules.PowerNotify}) {
		a.RuleNames = phrase.Rules(&p, a.RuleNames)
		conditions := describeAuthorityConditions(a)
		switch {
		case conditions == "" && i == 0:
			return []string{"If an enforced rule is breached, " + DescribeAuthorityAction(a)}
		case conditions == "":
			return append(lines, fmt.Sprintf("%d. Otherwise: %s", i+1, DescribeAuthorityAction(a)))
		case i == 0:
			lines = append(lines, "If an enforced rule is breached, the first line that matches applies:")
		}
		lines = append(lines, fmt.Sprintf("%d. %s: %s", i+1, capitalize(conditions), DescribeAuthorityAction(a)))
	}
	return lines
}

// describeAuthorityConditions returns when an [[authority]] applies, or "" for always.
func describeAuthorityConditions(a rules.AuthorityClause) string {
	var conditions []string
	add := func(format, values string) {
		if values != "" {
			conditions = append(conditions, fmt.Sprintf(format, values))
		}
	}
	add("rule %s", strict.QuoteAndJoinWords(a.RuleNames))
	add("severity %s", rules.JoinOr(a.RuleSeverities))
	add("tier %s", rules.JoinOr(a.Tiers))
	add("in %s", rules.JoinOr(a.Environments))
	add("%s deployment", rules.JoinOr(a.DeploymentStrategies))
	add("deployed by %s", rules.JoinOr(a.DeployerNames))
	add("with %s", formatLabels(a.Labels))
	add("attribution %s", rules.JoinOr(a.BreachCauses))
	add("while calendar %s is on", rules.JoinOr(a.CalendarNames))
	return strings.Join(conditions, ", ")
}

// DescribeAuthorityAction says what Bakewatch does if the clause applies.
func DescribeAuthorityAction(a rules.AuthorityClause) string {
	switch a.Power {
	case rules.PowerAuto:
		return "Bakewatch rolls back without asking."
	case rules.PowerVeto:
		return fmt.Sprintf("Bakewatch rolls back after %s unless someone in %s objects.", a.VoteTimeout, rules.JoinOr(slices.Sorted(maps.Keys(a.RequiredVotesByGroup))))
	case rules.PowerAsk:
		return describeVotesAndTimeouts(a)
	case rules.PowerNone, rules.PowerNotify:
	}
	return "Bakewatch only notifies."
}

func describeVotesAndTimeouts(a rules.AuthorityClause) string {
	text, time := rules.DescribeRequiredVotes(a.RequiredVotesByGroup)+" must agree to a rollback.", a.VoteTimeout
	for _, e := range a.Escalations {
		text += fmt.Sprintf(" After %s, %d of %s is enough.", time, max(1, e.RequiredVotes), e.AddedGroup)
		time += e.VoteTimeout
	}
	if a.OnVoteTimeout == rules.RollBackOnVoteTimeout {
		return fmt.Sprintf("%s Without an answer within %s, Bakewatch rolls back.", text, time)
	}
	return fmt.Sprintf("%s Without an answer within %s, the new version stays live.", text, time)
}

func capitalize(text string) string { return strings.ToUpper(text[:1]) + text[1:] }
