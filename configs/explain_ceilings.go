package configs

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
)

// allowedActionTextByPower describes the most that a power allows.
var allowedActionTextByPower = map[rules.Power]string{
	rules.PowerNone: "Bakewatch only records breaches", rules.PowerNotify: "Bakewatch only notifies",
	rules.PowerAsk: "people must agree", rules.PowerVeto: "people can object first",
}

// explainIfNoRuleIsEnforced says if no rule is enforced yet, which matters most.
func explainIfNoRuleIsEnforced(p rules.Plan) []string {
	if most := maxPowerOfRuleModes(p); most < rules.PowerAuto {
		return []string{allowedActionTextByPower[most] + `, because no rule is enforced (mode = "enforce").`}
	}
	return nil
}

// maxPowerOfRuleModes returns the most power that the mode of any rule allows.
func maxPowerOfRuleModes(p rules.Plan) (most rules.Power) {
	for _, s := range p.Rules {
		most = max(most, s.EnforcementMode.MaxPower())
	}
	return most
}

// explainRulesWithLowerPower lists the rules that allow less than others because of their mode or severity.
func explainRulesWithLowerPower(p rules.Plan) (lines []string) {
	named := map[rules.Power][]string{}
	for _, s := range p.Rules {
		reason := "severity " + s.Severity.String()
		if s.EnforcementMode.MaxPower() <= s.Severity.MaxPower() {
			reason = "mode " + s.EnforcementMode.String()
		}
		if most := effectivePowerOfCeiling(p, min(s.EnforcementMode.MaxPower(), s.Severity.MaxPower())); most < maxPowerOfRuleModes(p) {
			named[most] = append(named[most], fmt.Sprintf("%q (%s)", phrase.Rule(&p, s.Name), reason))
		}
	}
	for most, format := range []string{"Bakewatch only records breaches of %s.", "Bakewatch only notifies about %s.", "Bakewatch asks first about %s."} {
		if names := named[rules.Power(most)]; len(names) > 0 {
			lines = append(lines, fmt.Sprintf(format, rules.JoinAnd(names)))
		}
	}
	return lines
}

// effectivePowerOfCeiling returns what a ceiling means in this plan: PowerAuto (no limit) if people must
// always agree anyway, and PowerNotify if they would have to agree but the plan names none.
func effectivePowerOfCeiling(p rules.Plan, most rules.Power) rules.Power {
	unattended := func(a rules.AuthorityClause) bool {
		return a.Power > rules.PowerAsk || a.OnVoteTimeout == rules.RollBackOnVoteTimeout
	}
	switch {
	case most < rules.PowerAsk, most == rules.PowerAuto:
		return most
	case !slices.ContainsFunc(p.Authorities, unattended):
		return rules.PowerAuto
	case !doesPlanNameVoterGroups(p):
		return rules.PowerNotify
	}
	return most
}

func doesPlanNameVoterGroups(p rules.Plan) bool {
	return slices.ContainsFunc(p.Authorities, func(a rules.AuthorityClause) bool { return len(a.RequiredVotesByGroup) > 0 }) ||
		slices.ContainsFunc(p.PowerLimitPolicies, func(policy rules.PowerLimitPolicy) bool { return len(policy.MinVotesPerQuestionByGroup) > 0 })
}

// explainPowerCeilings lists what limits all rules.
func explainPowerCeilings(p rules.Plan) (lines []string) {
	when := map[rules.Power][]string{}
	for _, c := range append(powerCeilingsFromRollbacks(p), temporaryPowerCeilings(p)...) {
		most := effectivePowerOfCeiling(p, c.maxPower)
		when[most] = append(when[most], c.condition)
	}
	for most := range rules.PowerAuto {
		if len(when[most]) > 0 {
			lines = append(lines, capitalize(allowedActionTextByPower[most])+" "+rules.JoinOr(slices.Compact(when[most]))+".")
		}
	}
	if doesPlanNameVoterGroups(p) && slices.ContainsFunc(p.Authorities, func(a rules.AuthorityClause) bool { return a.Power == rules.PowerAuto }) {
		lines = append(lines, "Instead of rolling back at once, Bakewatch then asks "+describeAskedGroups(p)+".")
	}
	return lines
}

// powerCeiling is the most power that is allowed in a certain case.
type powerCeiling struct {
	maxPower  rules.Power
	condition string
}

// powerCeilingsFromRollbacks returns the limits for missing or irreversible rollbacks.
func powerCeilingsFromRollbacks(p rules.Plan) (all []powerCeiling) {
	if _, always := p.RollbackForStrategy(""); !always {
		all = append(all, powerCeiling{rules.PowerNotify, "where no [[rollback]] matches"})
	}
	for _, r := range p.Rollbacks {
		switch {
		case r.IsDeploymentReversible == nil:
			all = append(all, powerCeiling{rules.PowerAsk, "until [[rollback]] has reversible = true"})
		case !*r.IsDeploymentReversible && r.ExecutorNameIfRollbackImpossible == "":
			all = append(all, powerCeiling{rules.PowerNotify, "where [[rollback]] has reversible = false"})
		case !*r.IsDeploymentReversible:
			all = append(all, powerCeiling{rules.PowerAsk, "where [[rollback]] has reversible = false"})
		}
	}
	return all
}

// temporaryPowerCeilings returns the limits of the daemon's file and of weak evidence.
func temporaryPowerCeilings(p rules.Plan) (all []powerCeiling) {
	for _, name := range slices.Sorted(maps.Keys(p.Calendars)) {
		all = append(all, powerCeiling{p.Calendars[name].MaxPowerWhileActive, "while calendar " + name + " is on"})
	}
	if p.UnattendedRollbackBudget != nil {
		spent := fmt.Sprintf("once the rollback budget (%s) is spent", p.UnattendedRollbackBudget)
		if p.IsBudgetFuse {
			spent += " on rollbacks that weren't seen to help"
		}
		all = append(all, powerCeiling{rules.PowerAsk, spent})
	}
	return append(all, powerCeiling{rules.PowerAsk, "while the evidence is weak"})
}

func explainPowerLimitPolicies(p rules.Plan) (lines []string) {
	for _, policy := range p.PowerLimitPolicies {
		if policy.MaxPower == rules.PowerAuto {
			continue
		}
		text := describePolicyAndMatchers(policy) + ": " + allowedActionTextByPower[policy.MaxPower]
		if len(policy.MinVotesPerQuestionByGroup) > 0 {
			text += ", including " + rules.DescribeRequiredVotes(policy.MinVotesPerQuestionByGroup)
		}
		lines = append(lines, text+".")
	}
	return lines
}

func describePolicyAndMatchers(policy rules.PowerLimitPolicy) string {
	text := fmt.Sprintf("Policy %q", policy.Name)
	if len(policy.KnownEnvironments) > 0 {
		policy.Environments = append(slices.Clone(policy.Environments), "an unknown environment")
	}
	if conditions := describeAuthorityConditions(rules.AuthorityClause{
		Environments: policy.Environments, DeploymentStrategies: policy.DeploymentStrategies, Tiers: policy.Tiers, Labels: policy.Labels, CalendarNames: policy.CalendarNames,
	}); conditions != "" {
		text += ", " + conditions
	}
	return text
}

// explainVoterGroupMembers lists the people of each group and how they are paged.
func explainVoterGroupMembers(p rules.Plan) (lines []string) {
	for _, group := range slices.Sorted(maps.Keys(p.PeopleByGroup)) {
		text := group + ": "
		if schedule := p.OnCallScheduleByGroup[group]; schedule != "" {
			text += "whoever is on call in " + schedule + ", otherwise "
		}
		text += rules.JoinAnd(p.PeopleByGroup[group])
		if page := p.PagingChannelsByGroup[group]; len(page) > 0 {
			text += ", paged on " + rules.JoinAnd(page)
		}
		lines = append(lines, text+".")
	}
	return lines
}

// describeAskedGroups names who decides when an automatic rollback isn't allowed.
func describeAskedGroups(p rules.Plan) string {
	var choices []string
	add := func(votes map[string]int) {
		groups := rules.JoinAnd(slices.Sorted(maps.Keys(votes)))
		if groups != "" && !slices.Contains(choices, groups) {
			choices = append(choices, groups)
		}
	}
	for _, clause := range p.Authorities {
		add(clause.RequiredVotesByGroup)
	}
	if len(choices) == 0 {
		for _, policy := range p.PowerLimitPolicies {
			add(policy.MinVotesPerQuestionByGroup)
		}
	}
	if len(choices) == 1 {
		return choices[0]
	}
	return "the first of these that applies: " + strings.Join(choices, "; ")
}
