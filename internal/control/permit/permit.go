// Package permit says whether a control may run. It runs old code on today's data for real users, so it needs all that a
// rollback needs, except the proof.
package permit

import (
	"cmp"
	"slices"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
)

// IsAskedFor reports whether the plan has control = true for such a deployment.
func IsAskedFor(plan *rules.Plan, strategy rules.DeploymentStrategy) bool {
	rollback, _ := plan.RollbackForStrategy(strategy)
	return rollback.StartsControl
}

// MayStart reports whether such a deployment can get one at all: by that key, or just before an automatic rollback.
func MayStart(plan *rules.Plan, strategy rules.DeploymentStrategy) bool {
	rollback, _ := plan.RollbackForStrategy(strategy)
	return rollback.StartsControl || rollback.ControlsBeforeRollback
}

// FindObstacle says why none may run for any rule, in sentences, or returns "".
func FindObstacle(in authority.RulingInput) (obstacle string) {
	for _, spec := range in.Plan.Rules {
		if !spec.JudgesRequests() {
			continue
		}
		ofRule := FindObstacleFor(in, spec.Name)
		if ofRule == "" {
			return ""
		}
		obstacle = cmp.Or(obstacle, ofRule)
	}
	return cmp.Or(obstacle, "The plan has no rule of the kind error-rate or latency.")
}

// FindObstacleFor is FindObstacle for the trouble of one rule.
func FindObstacleFor(in authority.RulingInput, rule string) string {
	switch {
	case in.Deployment.Strategy == rules.StrategyFeatureToggle:
		return "A feature toggle has no instances of its own."
	case !in.Plan.SeriesSelection.TellsVersionsApart():
		return "Its requests would count as the new version's. Set select.version, select.join or select.pods."
	}
	return cmp.Or(findObjection(in.Evaluations), findLimitOfRollback(in, rule), findUncomparedScan(in))
}

func findObjection(evaluations []rules.Evaluation) (objection string) {
	for _, e := range evaluations {
		objection = cmp.Or(objection, e.Control.Objection)
	}
	return objection
}

// findLimitOfRollback rules on a proven breach. That the plan has people decide is no limit, because the key is their consent.
func findLimitOfRollback(in authority.RulingInput, rule string) string {
	blame := rules.BreachAttribution{Cause: rules.CauseThisDeployment}
	in.Evaluations = []rules.Evaluation{{RuleName: rule, Verdict: rules.VerdictBreached, MaxPower: rules.PowerAuto, Attribution: blame}}
	in.RollbackRequest, in.NotificationUndeliveredReason = nil, ""
	ruling := authority.DecideRulingOnBreaches(in)
	if ruling.Power < rules.PowerAsk {
		limit, _ := ruling.BindingLimit()
		return cmp.Or(limit.Reason, "The plan allows no rollback.")
	}
	for _, limit := range ruling.PowerLimits {
		if limit.IsSafetyGuard {
			return limit.Reason
		}
	}
	return ""
}

// findUncomparedScan is needed because scans are compared with the previous version only.
func findUncomparedScan(in authority.RulingInput) string {
	hasScan := slices.ContainsFunc(in.Plan.Rules, func(s rules.RuleSpec) bool { return s.Kind == "security-scan" })
	if hasScan && !rules.IsSameVersion(in.Deployment.PreviousVersion, in.RollbackTarget.Version) {
		return in.RollbackTarget.Version + " may have scan findings that this version lacks."
	}
	return ""
}
