package ready

import (
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

func (r release) checkPlan() finding {
	hasRuleInMode := func(mode rules.EnforcementMode) bool {
		return slices.ContainsFunc(r.Plan.Rules, func(spec rules.RuleSpec) bool { return spec.EnforcementMode.MaxPower() == mode.MaxPower() })
	}
	switch {
	case r.MissingPlanReason != "":
		return newNotMet("%s", r.MissingPlanReason)
	case r.IsPlanFileBroken:
		return newNotMet("%s has errors, so its last valid version applies. To see them: bakewatch check", r.Plan.File)
	case hasRuleInMode(rules.ModeEnforce):
		return newMet("%s is valid.", r.Plan.File)
	case hasRuleInMode(rules.ModeNotify):
		return newMet("%s is valid. No rule is enforced, so Bakewatch would only notify.", r.Plan.File)
	}
	return newMet("%s is valid. It is in shadow mode, so Bakewatch would only record.", r.Plan.File)
}

func (r release) checkData() finding {
	if r.Plan.JudgesOnlyPods() {
		return newMet("The plan judges only pods, so it needs no metrics.")
	}
	if r.Metrics.Err != nil {
		return newUnknown("Prometheus: %s.", formatError(r.Metrics.Err))
	}
	var findings []finding
	var names []string
	for _, e := range r.Metrics.Evaluations {
		if e.Verdict == rules.VerdictNoData {
			findings = append(findings, newNotMet("Rule %s: %s", phrase.Rule(&r.Plan, e.RuleName), e.Reason))
		}
		if e.Verdict == rules.VerdictBlind {
			findings = append(findings, newUnknown("%s", e.Reason))
		}
		names = append(names, phrase.Rule(&r.Plan, e.RuleName))
	}
	switch worst := joinWorstFindings(findings); {
	case worst.state == rules.ConditionNotMet:
		return newNotMet("%s To see why: bakewatch check --live", worst.text)
	case worst.state == rules.ConditionUnknown:
		return worst
	case len(names) == 0:
		return newUnknown("No rule can be evaluated before the version runs.")
	}
	return newMet("Prometheus has data for %s.", rules.JoinAnd(names))
}

func (r release) checkHealth() finding {
	if r.Preview.TroubleText != "" {
		return newNotMet("%s See: bakewatch show %s", r.Preview.TroubleText, r.Deployment.Service)
	}
	var breaches []finding
	isAnyHealthy, isWorse := false, r.Metrics.IsWorseThanEarlier
	for _, e := range r.Metrics.Evaluations {
		if e.Verdict == rules.VerdictBreached {
			breaches = append(breaches, newNotMet("Rule %s is already breached: %s", phrase.Rule(&r.Plan, e.RuleName), e.Reason))
		}
		isAnyHealthy = isAnyHealthy || e.Verdict == rules.VerdictHealthy
	}
	switch {
	case len(breaches) > 0:
		return joinWorstFindings(breaches)
	case isWorse != nil && *isWorse:
		return newNotMet("The service fails more often or is much slower than half an hour ago.")
	case r.checkData().state != rules.ConditionMet:
		return newUnknown("Metrics are missing.")
	case r.Plan.JudgesOnlyPods():
		return newMet("No watch reports a regression. Requests aren't judged.")
	case isAnyHealthy:
		return newMet("No limit is exceeded.")
	case isWorse != nil:
		return newMet("Errors and durations are like half an hour ago.")
	}
	return newUnknown("There is too little traffic to tell.")
}

// checkErrorBudget counts both failed requests, whatever their cause, and the time for which releases breached any rule.
func (r release) checkErrorBudget() finding {
	objective := r.Plan.Objective
	switch {
	case objective == 0 && !r.required.Blocks(rules.ConditionErrorBudget, rules.ConditionUnknown):
		return finding{}
	case objective == 0:
		return newUnknown(`There is no error budget. Add objective = "99.9%%" to the plan.`)
	}
	var findings []finding
	addUse := func(isSpent bool, use, allowed string) {
		if text := fmt.Sprintf("In 30 days, %s. The objective of %s allows %s.", use, objective, allowed); isSpent {
			findings = append(findings, newNotMet("%s", text), newNotMet("Release only fixes."))
		} else {
			findings = append(findings, newMet("%s", text))
		}
	}
	if share, allowed := r.FailedShare, float64(1-objective); share != nil {
		addUse(*share >= allowed, quantity.Format(*share, quantity.UnitRatio)+" of requests failed", quantity.Format(allowed, quantity.UnitRatio))
	}
	if used, allowed := r.DegradedTime, objective.ErrorBudget(rules.ErrorBudgetPeriod); used != nil {
		addUse(*used >= allowed, "releases degraded the service for "+rules.Duration(used.Round(time.Second)).String(), rules.Duration(allowed).String())
	}
	switch {
	case r.FailedShareErr != nil:
		findings = append(findings, newUnknown("Prometheus: %s.", formatError(r.FailedShareErr)))
	case len(findings) == 0:
		return newUnknown("In 30 days, no request was counted, and rules have judged no release.")
	}
	return joinWorstFindings(findings)
}
