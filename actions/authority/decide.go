package authority

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
)

// ManualRequestRuleName stands for the rule if a person requests the rollback.
const ManualRequestRuleName = "by hand"

// DecideRulingOnBreaches makes the ruling. For each breached rule, and each rule without data whose
// on_no_data is notify or ask:
//
//	power = min(the first authority that matches, every power limit)
//
// The rule with the most power decides; among equals, the first in the plan. The other
// rules are reported but never lower its power. Only a scan's old findings give way to a rule with less.
func DecideRulingOnBreaches(c RulingInput) Ruling {
	ruling := decideRulingNow(c)
	if ruling.DecidingRuleName != "" && ruling.Power < rules.PowerAuto {
		ruling.ExpectedAutoRollback = forecastAutoRollback(c)
		ruling.addEndsOfCalendars(c)
	}
	if ruling.Power == rules.PowerAsk && ruling.MatchedAuthority.OnVoteTimeout == rules.RollBackOnVoteTimeout && ruling.ActionOnVoteTimeout() == rules.KeepOnVoteTimeout {
		_, ruling.SilenceNeedsEvidence = DecideRulingOnSilence(c.withFullEvidence(), ruling)
	}
	return ruling
}

// decideRulingNow makes the ruling without a forecast.
func decideRulingNow(c RulingInput) Ruling {
	var rulings []Ruling // one for each trigger
	deciding := 0
	for i, t := range findRulingTriggers(c) {
		rulings = append(rulings, decideRulingForRule(c, t.evaluation, t.ruleSpec))
		if t.takesOver(rulings[i], rulings[deciding], c.Plan) {
			deciding = i
		}
	}
	if len(rulings) == 0 {
		return Ruling{AuthorityIndex: -1, Evaluations: c.Evaluations}
	}
	ruling := rulings[deciding]
	for i, r := range rulings {
		if r.Power > rules.PowerNone || ruling.Power == rules.PowerNone {
			ruling.BreachedRuleNames = append(ruling.BreachedRuleNames, r.DecidingRuleName)
		}
		if i != deciding {
			ruling.Reasons = append(ruling.Reasons, r.Reasons...)
		}
	}
	return ruling
}

// rulingTrigger is a rule, or a person's request in the form of a rule, that needs a ruling.
type rulingTrigger struct {
	evaluation rules.Evaluation
	ruleSpec   rules.RuleSpec
}

// takesOver reports whether the trigger's own ruling decides instead of an earlier rule's.
func (t rulingTrigger) takesOver(own, other Ruling, plan rules.Plan) bool {
	switch {
	case own.yieldsTo(other, plan):
		return false
	case other.yieldsTo(own, plan):
		return true
	case own.Power != other.Power:
		return own.Power > other.Power
	}
	return t.takesPageOf(other)
}

// yieldsTo is true for findings that a rollback would keep, beside trouble that users have.
func (r Ruling) yieldsTo(other Ruling, plan rules.Plan) bool {
	spec, _ := plan.FindRule(other.DecidingRuleName)
	isOfUsers := spec.WatchesLife() || spec.Kind == "error-rate" || spec.Kind == "latency"
	isHeard := other.Power >= r.Power || isOfUsers && other.Power > rules.PowerNone && !other.IsForMissingData
	return r.DecidingEvaluation().Sign == guard.SignOldFindings && other.DecidingEvaluation().Sign != guard.SignOldFindings && isHeard
}

// takesPageOf keeps an outage that excuses another breach from hiding a scan's new findings. A major outage is still more urgent.
func (t rulingTrigger) takesPageOf(other Ruling) bool {
	hasNewFindings := t.ruleSpec.Kind == "security-scan" && t.evaluation.Verdict == rules.VerdictBreached && t.evaluation.MaxPower == rules.PowerAuto
	isExcused := other.BreachAttribution().Cause != rules.CauseThisDeployment
	return hasNewFindings && isExcused && other.DecidingEvaluation().GraveHarm == nil
}

func findRulingTriggers(c RulingInput) (triggers []rulingTrigger) {
	if r := c.RollbackRequest; r != nil {
		request := rules.Evaluation{
			RuleName: ManualRequestRuleName, Verdict: rules.VerdictBreached, MaxPower: rules.PowerAsk,
			Reason: fmt.Sprintf("%s requests a rollback: %s.", r.RequestedBy, strings.TrimSuffix(r.Reason, ".")),
		}
		if r.IsByBakewatch {
			request.Reason, request.MaxPowerReason = r.Reason+".", "Rolling back the rest of the release needs approval."
		}
		triggers = append(triggers, rulingTrigger{
			request,
			rules.RuleSpec{Name: ManualRequestRuleName, EnforcementMode: rules.ModeEnforce, Severity: rules.SeverityCritical},
		})
	}
	for _, evaluation := range c.Evaluations {
		spec, isKnown := c.Plan.FindRule(evaluation.RuleName)
		if isKnown && (evaluation.Verdict == rules.VerdictBreached || evaluation.Verdict == rules.VerdictNoData && spec.OnNoData.MaxPower() > rules.PowerNone) {
			triggers = append(triggers, rulingTrigger{evaluation, spec})
		}
	}
	return triggers
}

// decideRulingForRule makes the ruling as if no other rule had triggered one.
func decideRulingForRule(c RulingInput, evaluation rules.Evaluation, spec rules.RuleSpec) Ruling {
	return ruleOnRelease(c, spec, func(c RulingInput) Ruling { return decideRulingForPart(c, evaluation, spec) })
}

func decideRulingForPart(c RulingInput, evaluation rules.Evaluation, spec rules.RuleSpec) Ruling {
	index, clause := findFirstMatchingAuthority(c, evaluation, spec, acceptAnyAuthorityClause)
	ruling := Ruling{
		Power: clause.Power, DecidingRuleName: spec.Name, IsForMissingData: evaluation.Verdict == rules.VerdictNoData,
		AuthorityIndex: index, MatchedAuthority: clause, RollbackTarget: c.RollbackTarget, FallbackExecutorName: findFallbackExecutorName(c),
		Reasons: []string{evaluation.Summarize()}, Evaluations: c.Evaluations,
	}
	if spec.Name == ManualRequestRuleName {
		ruling.PersonRollbackRequest = c.RollbackRequest
	}
	for _, limit := range findPowerLimitsForRule(c, evaluation, spec) {
		ruling.applyPowerLimit(limit)
	}
	if ruling.asksOrAllowsVeto() {
		ruling.resolveAuthorityAndRequiredVotes(c, evaluation, spec)
	}
	if ruling.asksOrAllowsVeto() {
		ruling.recordVotersOrLowerPower(c)
	}
	return ruling
}

func (r *Ruling) asksOrAllowsVeto() bool {
	return r.Power == rules.PowerAsk || r.Power == rules.PowerVeto
}

func (r *Ruling) applyPowerLimit(limit PowerLimit) {
	if limit.MaxPower < rules.PowerAuto {
		r.Power = min(r.Power, limit.MaxPower)
		r.PowerLimits = append(r.PowerLimits, limit)
	}
}

func (r *Ruling) limitPowerForLackOfVoters(power rules.Power, reason string) {
	r.applyPowerLimit(PowerLimit{Name: noVotersPowerLimitName, MaxPower: power, Reason: reason, IsSafetyGuard: true})
}

// resolveAuthorityAndRequiredVotes adds the people whom the policies require. If the matched authority names no
// people (auto, lowered by a limit), it takes those of the next one that matches and does.
func (r *Ruling) resolveAuthorityAndRequiredVotes(c RulingInput, evaluation rules.Evaluation, spec rules.RuleSpec) {
	required := c.votesRequiredByOthers()
	if len(r.MatchedAuthority.RequiredVotesByGroup) == 0 {
		index, clause := findFirstMatchingAuthority(c, evaluation, spec, doesAuthorityNameVoterGroups)
		switch {
		case index >= 0:
			r.AuthorityIndex, r.MatchedAuthority = index, clause
		case len(required) > 0:
			r.MatchedAuthority = withDefaultVotingSettings(r.MatchedAuthority)
		default:
			r.limitPowerForLackOfVoters(rules.PowerNotify, "No matching [[authority]] names people who could agree.")
			return
		}
	}
	r.MatchedAuthority.RequiredVotesByGroup = rules.MaxRequiredVotes(r.MatchedAuthority.RequiredVotesByGroup, required)
}

// recordVotersOrLowerPower writes down who is asked. If no one may object, only votes can roll back,
// and a question that too few people may answer becomes a notification.
func (r *Ruling) recordVotersOrLowerPower(c RulingInput) {
	r.PolicyRequiredVotesByGroup = c.votesRequiredByOthers()
	q := Question{MatchedAuthority: r.MatchedAuthority, PolicyRequiredVotesByGroup: r.PolicyRequiredVotesByGroup, PeopleByGroup: c.onCallOrPlanPeopleByGroup(), BarredVoters: c.BarredVoters}
	if (r.Power == rules.PowerVeto || r.ActionOnVoteTimeout() == rules.RollBackOnVoteTimeout) && !q.canAnyoneObject() {
		r.limitPowerForLackOfVoters(rules.PowerAsk, "Everyone who could object deployed or wrote this version.")
	}
	if r.Power == rules.PowerAsk && !q.canReachQuorum() {
		r.limitPowerForLackOfVoters(rules.PowerNotify, "The groups have too few people for the votes that are needed.")
	}
	if !r.asksOrAllowsVeto() {
		return
	}
	r.IsExtraVoteOnlyToKeep = true
	r.AskedPeopleByGroup = map[string][]string{}
	for _, group := range q.groupNames() {
		r.AskedPeopleByGroup[group] = c.onCallOrPlanPeopleByGroup()[group]
		if reason, isFallback := c.OnCallFallbackReasons[group]; isFallback {
			if r.OnCallFallbackReasons == nil {
				r.OnCallFallbackReasons = map[string]string{}
			}
			r.OnCallFallbackReasons[group] = reason
		}
	}
}

// findFirstMatchingAuthority returns the first authority that matches the rule and is accepted, with its
// index; -1 and notify if there is none.
func findFirstMatchingAuthority(c RulingInput, evaluation rules.Evaluation, spec rules.RuleSpec, accept func(rules.AuthorityClause) bool) (int, rules.AuthorityClause) {
	for i, clause := range c.Plan.Authorities {
		if accept(clause) && authorityMatchesExceptCause(c, spec, clause) && isEmptyOrContains(clause.BreachCauses, evaluation.Attribution.Cause) {
			return i, clause
		}
	}
	return -1, rules.AuthorityClause{Power: rules.PowerNotify}
}

func acceptAnyAuthorityClause(rules.AuthorityClause) bool { return true }

func doesAuthorityNameVoterGroups(clause rules.AuthorityClause) bool {
	return clause.Power >= rules.PowerAsk && len(clause.RequiredVotesByGroup) > 0
}

func authorityMatchesExceptCause(c RulingInput, spec rules.RuleSpec, clause rules.AuthorityClause) bool {
	return isEmptyOrContains(clause.RuleSeverities, cmp.Or(spec.Severity, rules.SeverityCritical)) &&
		isEmptyOrContains(clause.Environments, c.Deployment.Environment) &&
		isEmptyOrContains(clause.DeploymentStrategies, c.Deployment.Strategy) &&
		isEmptyOrContains(clause.Tiers, c.Plan.Tier) &&
		isEmptyOrContains(clause.RuleNames, spec.Name) &&
		isEmptyOrContains(clause.DeployerNames, c.Deployment.DeployedBy) &&
		c.Plan.IsAnyCalendarActive(clause.CalendarNames, c.Now) &&
		doesPlanOrEventHaveLabels(clause.Labels, c.Plan.Labels, c.Deployment.Labels)
}

func isEmptyOrContains[T comparable](list []T, value T) bool {
	return len(list) == 0 || slices.Contains(list, value)
}

// doesPlanOrEventHaveLabels says whether the plan or the event has every wanted label. The plan's value wins,
// so that an event can't choose another authority.
func doesPlanOrEventHaveLabels(wanted, plan, event map[string]string) bool {
	for name, value := range wanted {
		have, inPlan := plan[name]
		if !inPlan {
			have = event[name]
		}
		if have != value {
			return false
		}
	}
	return true
}
