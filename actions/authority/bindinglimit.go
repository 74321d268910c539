package authority

import (
	"cmp"
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// planOnlyNotifiesReason is why a breach has no more power if no authority grants any.
const planOnlyNotifiesReason = "The plan says to only notify you."

// persistence says how hard a limit is to get rid of. The hardest comes first.
type persistence uint8

const (
	noWayBack persistence = iota
	setByRule
	setByAuthority
	untilLifted
	whileCauseInDoubt
	whileEvidenceIsWeak
	onlyFollowsFromOthers
)

const authorityPowerLimitName = "authority"

var persistenceByLimitName = map[string]persistence{
	noTargetPowerLimitName: noWayBack, noWayBackPowerLimitName: noWayBack, notReversiblePowerLimitName: noWayBack,
	ruleModePowerLimitName: setByRule, ruleSeverityPowerLimitName: setByRule, authorityPowerLimitName: setByAuthority,
	causePowerLimitName: whileCauseInDoubt, evidencePowerLimitName: whileEvidenceIsWeak, noVotersPowerLimitName: onlyFollowsFromOthers,
}

func (l PowerLimit) persistence() persistence {
	if p, isListed := persistenceByLimitName[l.Name]; isListed {
		return p
	}
	return untilLifted
}

// BindingLimit returns the one limit that people should be told: the strictest, and of those the one that outlasts the others.
// There is none if Bakewatch does all that the plan allows.
func (r Ruling) BindingLimit() (PowerLimit, bool) {
	if limit, isWaiting := r.findLimitOfForecast(); isWaiting {
		return limit, true
	}
	limits := slices.DeleteFunc(slices.Clone(r.PowerLimits), r.makesNoDifference)
	if r.Power == rules.PowerNotify && r.MatchedAuthority.Power <= rules.PowerNotify {
		limits = append(limits, PowerLimit{Name: authorityPowerLimitName, MaxPower: rules.PowerNotify, Reason: planOnlyNotifiesReason})
	}
	if len(limits) == 0 {
		return PowerLimit{}, false
	}
	return slices.MinFunc(limits, func(a, b PowerLimit) int {
		return cmp.Or(cmp.Compare(a.MaxPower, b.MaxPower), cmp.Compare(a.persistence(), b.persistence()))
	}), true
}

// findLimitOfForecast returns what holds back another rule than the deciding one, if the expected rollback is for that rule.
func (r Ruling) findLimitOfForecast() (PowerLimit, bool) {
	at := r.ExpectedAutoRollback.ExpectedAt
	if at.IsZero() || r.DecidingEvaluation().AutoRollbackExpectedAt.Equal(at) {
		return PowerLimit{}, false
	}
	for _, e := range r.Evaluations {
		if e.Verdict == rules.VerdictBreached && e.AutoRollbackExpectedAt.Equal(at) {
			return PowerLimit{Name: evidencePowerLimitName, MaxPower: e.MaxPower, Reason: evidenceLimitReason(e)}, true
		}
	}
	return PowerLimit{}, false
}

func (r Ruling) makesNoDifference(l PowerLimit) bool {
	wouldActAlone := r.MatchedAuthority.Power >= rules.PowerVeto || r.ExpectedAutoRollback.IsPossible || r.SilenceNeedsEvidence
	switch l.Name {
	case noVotersPowerLimitName: // people are only needed because of another limit
		return wouldActAlone && slices.ContainsFunc(r.PowerLimits, func(other PowerLimit) bool { return other.Name != l.Name })
	case evidencePowerLimitName: // with more evidence, people would be asked all the same
		return !wouldActAlone && r.PersonRollbackRequest == nil && l.MaxPower >= rules.PowerAsk && r.DecidingEvaluation().MaxPowerReason == ""
	}
	return false
}

// DecidingEvaluation is empty without a breach, and for a person's request.
func (r Ruling) DecidingEvaluation() rules.Evaluation {
	for _, e := range r.Evaluations {
		if e.RuleName == r.DecidingRuleName {
			return e
		}
	}
	return rules.Evaluation{}
}

// MayYetActAlone reports whether a later ruling could roll back without votes, for this breach or another. Until that is
// ruled out, no message may promise that the version stays live. It needs the input's plan, deployment, target and time.
// With WatchEndsAt, a calendar that ends before that rules nothing out.
func (r Ruling) MayYetActAlone(c RulingInput) bool {
	if r.ExpectedAutoRollback.IsPossible {
		return true
	}
	isBarred := slices.ContainsFunc(slices.Concat(r.PowerLimits, findSafetyPowerLimits(c)), func(l PowerLimit) bool {
		return l.IsSafetyGuard && l.MaxPower <= rules.PowerAsk && l.persistence() <= untilLifted && !c.liftsInTime(l)
	})
	if isBarred || r.PersonRollbackRequest != nil {
		return false
	}
	clearBreach := rules.Evaluation{Attribution: rules.BreachAttribution{Cause: rules.CauseThisDeployment}}
	return slices.ContainsFunc(c.Plan.Rules, func(spec rules.RuleSpec) bool {
		_, clause := findFirstMatchingAuthority(c, clearBreach, spec, acceptAnyAuthorityClause)
		return min(clause.Power, spec.EnforcementMode.MaxPower(), spec.Severity.MaxPower()) >= rules.PowerVeto
	})
}
