package authority

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
)

// The names of the power limits that other code looks for.
const (
	UndeliveredPowerLimitName = "unheard"
	BudgetPowerLimitName      = "budget"
	DisarmedPowerLimitName    = "disarmed"

	ruleModePowerLimitName     = "mode"
	ruleSeverityPowerLimitName = "severity"
	causePowerLimitName        = "attribution"
	evidencePowerLimitName     = "evidence"
	noVotersPowerLimitName     = "nobody to ask"

	noTargetPowerLimitName      = "no target"
	noWayBackPowerLimitName     = "no way back"
	notReversiblePowerLimitName = "not reversible"
)

// findPowerLimitsForRule returns the limits for one rule: its own first, then the safety guards.
// Limits of auto are included and change nothing.
func findPowerLimitsForRule(c RulingInput, evaluation rules.Evaluation, spec rules.RuleSpec) []PowerLimit {
	limits := []PowerLimit{
		{Name: ruleModePowerLimitName, MaxPower: spec.EnforcementMode.MaxPower(), Reason: describeRuleLimit(phrase.Rule(&c.Plan, spec.Name), spec.EnforcementMode.MaxPower(), "mode", cmp.Or(spec.EnforcementMode, rules.ModeNotify).String())},
		{Name: ruleSeverityPowerLimitName, MaxPower: spec.Severity.MaxPower(), Reason: describeRuleLimit(phrase.Rule(&c.Plan, spec.Name), spec.Severity.MaxPower(), "severity", fmt.Sprint(spec.Severity))},
	}
	if evaluation.Verdict == rules.VerdictNoData {
		limits = append(limits, PowerLimit{Name: "no data", MaxPower: spec.OnNoData.MaxPower(), Reason: fmt.Sprintf("The rule has no data, and its on_no_data is %s.", spec.OnNoData)})
	} else {
		limits = append(limits, PowerLimit{Name: evidencePowerLimitName, MaxPower: evaluation.MaxPower, Reason: evidenceLimitReason(evaluation)})
	}
	if previous, target := c.Deployment.PreviousVersion, c.RollbackTarget.Version; spec.Kind == "security-scan" && previous != "" && target != "" && !rules.IsSameVersion(previous, target) {
		limits = append(limits, PowerLimit{Name: "scan", MaxPower: rules.PowerAsk, Reason: fmt.Sprintf("The scan was compared with %s. %s may have worse findings.", previous, target)})
	}
	// The cause is a safety guard: people must hear of a breach even if something else caused it.
	limits = append(limits, PowerLimit{Name: causePowerLimitName, MaxPower: evaluation.MaxPowerByCause(), Reason: evaluation.Attribution.String(), IsSafetyGuard: true})
	return slices.Concat(limits, findSafetyPowerLimits(c), findCalendarPowerLimits(c), findPolicyPowerLimits(c), c.shared.listLimits())
}

var verbsByMaxPower = map[rules.Power]string{rules.PowerNone: "record", rules.PowerNotify: "notify", rules.PowerAsk: "ask"}

// describeRuleLimit names the key that a team would change.
func describeRuleLimit(rule string, most rules.Power, key, value string) string {
	return fmt.Sprintf("Rule %q may only %s, because its %s is %s.", rule, verbsByMaxPower[most], key, value)
}

// evidenceLimitReason says why the evidence isn't enough for a rollback without people.
func evidenceLimitReason(evaluation rules.Evaluation) string {
	hasControl := slices.ContainsFunc(evaluation.Comparisons, func(c rules.ComparisonResult) bool {
		return c.MissingReason == "" && slices.Contains([]rules.ControlGroupKind{rules.ControlPreviousVersion, rules.ControlToggleOff, rules.ControlLastWeek}, c.ControlKind)
	})
	switch {
	case evaluation.RuleName == ManualRequestRuleName:
		return cmp.Or(evaluation.MaxPowerReason, "A rollback that a person requests needs the agreement of others.")
	case evaluation.MaxPowerReason != "":
		return evaluation.MaxPowerReason
	case evaluation.Sign == guard.SignAboveMax:
		return "A rollback without people needs proof that this is no chance."
	case !hasControl && evaluation.Attribution.HasHealthyControl && !evaluation.AutoRollbackExpectedAt.IsZero():
		return "It may still be a cold start, so the rollback waits for the end of the warm-up."
	case evaluation.SequentialTest != nil && !hasControl:
		return "No other version has enough traffic to compare with now, so more evidence is needed."
	case !evaluation.AutoRollbackExpectedAt.IsZero():
		return "It hasn't lasted long enough to be sure."
	case evaluation.SequentialTest != nil:
		return "The evidence is too weak for more."
	}
	return "Some metrics are missing and were counted as 0."
}

// findSafetyPowerLimits returns the limits that don't depend on the rule.
func findSafetyPowerLimits(c RulingInput) (limits []PowerLimit) {
	limit := func(name string, power rules.Power, reason string) {
		if reason != "" {
			limits = append(limits, PowerLimit{Name: name, MaxPower: power, Reason: reason, IsSafetyGuard: true})
		}
	}
	if findFallbackExecutorName(c) == "" { // a fallback needs no target
		if c.RollbackTarget.Version == "" {
			reason := cmp.Or(c.RollbackTarget.MissingReason, "No version is known to roll back to.")
			if len(c.Plan.Rollbacks) == 0 {
				reason += " Bakewatch looks for one only if the plan has a [[rollback]]."
			}
			limit(noTargetPowerLimitName, rules.PowerNotify, reason)
		}
		limit("unseen target", rules.PowerAsk, c.RollbackTarget.DoubtReason)
	}
	rollback, isPlanned := c.Plan.RollbackForStrategy(c.Deployment.Strategy)
	irreversible := rollbackImpossibleReason(c, rollback)
	switch {
	case !isPlanned:
		limit(noWayBackPowerLimitName, rules.PowerNotify, fmt.Sprintf("The plan has no [[rollback]] for the strategy %q.", c.Deployment.Strategy))
	case irreversible != "" && rollback.ExecutorNameIfRollbackImpossible != "":
		limit(notReversiblePowerLimitName, rules.PowerAsk, fmt.Sprintf("%s Bakewatch can run %s instead.", irreversible, rollback.ExecutorNameIfRollbackImpossible))
	case irreversible != "":
		limit(notReversiblePowerLimitName, rules.PowerNotify, irreversible)
	case rollback.IsDeploymentReversible == nil:
		limit(notReversiblePowerLimitName, rules.PowerAsk, "The plan doesn't say whether a rollback is safe (reversible in [[rollback]]).")
	}
	if c.IsRollbackDeployment {
		limit("a rollback of a rollback", rules.PowerNotify, "This deployment is itself a rollback.")
	}
	if c.Deployment.IsAdjustment {
		limit("only an adjustment", rules.PowerAsk, "Only resources or the name of a Secret changed, which may be a response to an incident.")
	}
	limit("an edit", rules.PowerAsk, c.Deployment.RollbackDoubt)
	if c.WasRolledBackBefore {
		limit("same again", rules.PowerAsk, c.Deployment.Version+" was rolled back here before.")
	}
	if c.WasQuarantineLifted {
		limit("quarantine lifted", rules.PowerAsk, "An earlier rollback of "+c.Deployment.Version+" was reported as a false alarm.")
	}
	if c.RollbacksDisarmedReason != "" {
		limit(DisarmedPowerLimitName, rules.PowerNotify, "Rollbacks are disarmed: "+strings.TrimSuffix(c.RollbacksDisarmedReason, ".")+".")
	}
	limit("a mistake", rules.PowerAsk, c.Plan.Origin.DescribeMistake())
	limit("blind or skewed", rules.PowerAsk, c.ClockSkewReason)
	limit(BudgetPowerLimitName, rules.PowerAsk, c.BudgetSpentReason)
	limit(UndeliveredPowerLimitName, rules.PowerAsk, c.NotificationUndeliveredReason)
	return append(limits, findDroppedFieldLimits(c)...)
}

// rollbackImpossibleReason says why the deployment can't be rolled back; empty if it can, or if that is unknown.
func rollbackImpossibleReason(c RulingInput, rollback rules.RollbackSpec) string {
	switch {
	case c.Deployment.Repairs["reversible"] == rules.RepairDropped:
		return `The event's field "reversible" couldn't be read, so this version counts as not reversible.`
	case c.Deployment.IsReversible != nil && !*c.Deployment.IsReversible:
		return "The deployment event says that this version can't be rolled back."
	case rollback.IsDeploymentReversible != nil && !*rollback.IsDeploymentReversible:
		return "The plan says that this version can't be rolled back."
	}
	return c.RollbackTarget.BelowRollbackFloorReason
}

// findFallbackExecutorName returns the executor to offer if the deployment can't be rolled back. It is
// empty if it can, or if the plan has no fallback.
func findFallbackExecutorName(c RulingInput) string {
	rollback, isPlanned := c.Plan.RollbackForStrategy(c.Deployment.Strategy)
	if !isPlanned || rollbackImpossibleReason(c, rollback) == "" {
		return ""
	}
	return rollback.ExecutorNameIfRollbackImpossible
}
