package authority

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// findCalendarPowerLimits returns the limits of the active calendars, sorted by name.
func findCalendarPowerLimits(c RulingInput) (limits []PowerLimit) {
	for _, name := range slices.Sorted(maps.Keys(c.Plan.Calendars)) {
		if calendar := c.Plan.Calendars[name]; calendar.MaxPowerWhileActive < rules.PowerAuto && calendar.IsActiveAt(c.Now) {
			limits = append(limits, PowerLimit{Name: calendarPowerLimitName, MaxPower: calendar.MaxPowerWhileActive, Reason: fmt.Sprintf("The calendar %q is active.", name), IsSafetyGuard: true})
		}
	}
	return limits
}

// findPolicyPowerLimits returns the limit of every policy that applies. A policy that requires votes
// allows ask at most.
func findPolicyPowerLimits(c RulingInput) (limits []PowerLimit) {
	for i, p := range c.Plan.PowerLimitPolicies {
		isOnlyForReleases := p.Ready != nil && p.MaxPower == rules.PowerAuto && len(p.MinVotesPerQuestionByGroup) == 0
		if isOnlyForReleases || !policyApplies(c, p) {
			continue
		}
		name := cmp.Or(p.Name, fmt.Sprint(i+1))
		limit := PowerLimit{Name: "policy", MaxPower: p.MaxPower, Reason: fmt.Sprintf("The policy %q allows at most %s.", name, p.MaxPower), IsSafetyGuard: true}
		if name == rules.UnannouncedPolicyName {
			limit.Reason = "No event has confirmed the version that was discovered in Prometheus."
		}
		if len(p.MinVotesPerQuestionByGroup) > 0 && limit.MaxPower > rules.PowerAsk {
			limit.MaxPower, limit.Reason = rules.PowerAsk, fmt.Sprintf("The policy %q requires %s to agree.", name, rules.DescribeRequiredVotes(p.MinVotesPerQuestionByGroup))
		}
		if !isEmptyOrContains(p.Environments, c.Deployment.Environment) {
			limit.Reason += " It applies because the config file doesn't name this environment."
		}
		limits = append(limits, limit)
	}
	return limits
}

func policyApplies(c RulingInput, p rules.PowerLimitPolicy) bool {
	return p.AppliesTo(c.Plan, c.Deployment, c.Now)
}

// policyRequiredVotesByGroup returns how many people of each group the applying policies require together.
func policyRequiredVotesByGroup(c RulingInput) (needs map[string]int) {
	for _, p := range c.Plan.PowerLimitPolicies {
		if policyApplies(c, p) {
			needs = rules.MaxRequiredVotes(needs, p.MinVotesPerQuestionByGroup)
		}
	}
	return needs
}

// withDefaultVotingSettings fills in how to ask if only a policy names people.
func withDefaultVotingSettings(clause rules.AuthorityClause) rules.AuthorityClause {
	clause.VoteTimeout = cmp.Or(clause.VoteTimeout, rules.Duration(15*time.Minute))
	clause.OnVoteTimeout, clause.WithdrawQuestionOnRecovery = rules.KeepOnVoteTimeout, true
	return clause
}
