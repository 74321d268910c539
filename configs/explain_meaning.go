package configs

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// These are what it means to skip the guards of harm, and those of time too.
const (
	withoutHarmGuards = "Bakewatch acts however few users are affected, but still waits for a cold start or a late outage to end"
	withoutGuards     = "Bakewatch acts after the warm-up, however few users are affected"
)

// explainMeaning says what a rule's written keys decide, and what is left of its power.
func (e *planExplainer) explainMeaning(p rules.Plan, s rules.RuleSpec) {
	for _, line := range slices.Concat(explainLimitAndWindow(s, e.componentCatalog.traitsOfRule(s)), explainGuards(p, s)) {
		e.writeLine("    %s", line)
	}
	e.writeLine("    Allowed action: %s.", describePowerLeft(p, s))
	if slices.Contains(p.RulesAcceptedByLabel, s.Name) {
		e.writeLine("    A release can accept a change of it with the label accept%s.", describeBanOfLabel(p))
	}
}

func judgesRequestsByTest(s rules.RuleSpec) bool {
	return (s.Kind == "error-rate" || s.Kind == "latency") && s.EvaluationMethod == ""
}

func hasMax(s rules.RuleSpec) bool {
	var options struct {
		Max quantity.Quantity `json:"max"`
	}
	return json.Unmarshal(s.Options, &options) == nil && !options.Max.IsZero()
}

func isMaxSoleTrigger(s rules.RuleSpec) bool {
	return s.MaxDecides && s.RegressionMargin.IsZero() && s.RequiredImprovement.IsZero()
}

func comparesWithNothing(s rules.RuleSpec) bool {
	return s.ControlGroups != nil && len(s.ControlGroups) == 0
}

func explainLimitAndWindow(s rules.RuleSpec, traits rules.EvaluationTraits) (lines []string) {
	switch {
	case s.CountsOnlyNewFindings():
		return []string{"The latest scan counts, and no window. If the previous version has no scan, all findings count, and a rollback needs approval."}
	case s.Kind == "security-scan":
		return []string{"The latest scan counts, and no window. If the previous version has the same findings or worse, a rollback needs approval."}
	case s.Kind == guard.KindBlackbox:
		return []string{"An automatic rollback needs a probe that succeeded steadily and began to fail with the rollout, and another service's probe that succeeds."}
	case s.WatchesLife(), s.IsSideRule(), s.ReadsReports(), s.Origin != "", traits.HasPlainLimitBesidesComparison:
		return nil
	case traits.IgnoresWindow:
		return []string{"Its current value counts, and no window."}
	case s.EvaluationMethod != "":
		return []string{"It is a plain threshold, so random noise or a long enough outage breaches it too."}
	case s.MaxDecides:
		lines = []string{fmt.Sprintf("max is exceeded only while the share of bad requests in the last %s is above it.", s.Window)}
	case s.IsLimitOverWindow:
		lines = []string{fmt.Sprintf("max is exceeded only while the value over the last %s is above it, or over the version's age if that is less.", s.Window)}
	default:
		lines = []string{"Requests count from the start of the regression. To use a sliding window instead, set window beside max."}
	}
	if comparesWithNothing(s) {
		return append(lines, "Only the limit counts, so a version within it passes, however much worse it is.")
	}
	if isMaxSoleTrigger(s) {
		return append(lines, "A version below max passes. If it is proven worse, chat is told. To act on that too, set worse_by.")
	}
	if hasMax(s) {
		return append(lines, "A version below max is flagged too if it is proven worse. To let only max count, set compare_to = [].")
	}
	return lines
}

func explainGuards(p rules.Plan, s rules.RuleSpec) []string {
	meaning := withoutHarmGuards
	if s.HasOwnClock() || s.Kind == rules.KindAlerts || !s.RequiredImprovement.IsZero() || findLateWait(p) == 0 {
		meaning = withoutGuards
	}
	skip := func(condition string) string { return condition + ", " + meaning + "." }
	margin := s.RegressionMargin
	switch {
	case s.ReadsReports(), s.Kind == "security-scan", s.Kind == guard.KindBlackbox:
		return nil
	case s.IsRaised:
		return []string{skip(`With severity = "critical"`)}
	case s.WatchesLife() && s.MinBreachDuration > 0:
		return []string{skip("With for")}
	case s.WatchesLife(), s.IsSideRule():
		return nil
	case !judgesRequestsByTest(s), comparesWithNothing(s), isMaxSoleTrigger(s):
		return []string{skip("At a breach")}
	case !s.RequiredImprovement.IsZero():
		return []string{skip("With better_by")}
	case margin.Factor > 0 && margin.Factor < rules.DefaultRegressionMargin.Factor:
		return []string{skip("With a worse_by that is stricter than the default")}
	}
	text := fmt.Sprintf("Bakewatch first looks for other causes. If the regression starts late, on-call is asked, and the automatic rollback waits %s. The version can pass if the regression ends.", findLateWait(p))
	if s.Kind == "latency" {
		text += fmt.Sprintf(" A slowdown of under %s passes, whatever its factor.", guard.FeltDelay)
	}
	lines := []string{text}
	if margin.AbsoluteDifference > 0 {
		usual := margin.AbsoluteDifference / (rules.DefaultRegressionMargin.Factor - 1)
		lines = append(lines, skip("If over "+quantity.Format(usual, quantity.UnitRatio)+" is usual, worse_by is stricter than the default. Then"))
	}
	if hasMax(s) {
		lines = append(lines, skip("Above max"))
	}
	return lines
}

func findLateWait(p rules.Plan) rules.Duration {
	return rules.Duration(course.ReleaseOf(&p, rules.Deployment{}).LateWait)
}

// powerLeft is about a proven breach that the deployment has caused. Its texts go on a sentence.
type powerLeft struct {
	most               rules.Power
	reason, exceptions string
}

func describePowerLeft(p rules.Plan, s rules.RuleSpec) string {
	left := findPowerLeft(p, s)
	return cmp.Or(allowedActionTextByPower[left.most], "Bakewatch rolls back by itself") + left.reason + left.exceptions
}

func findPowerLeft(p rules.Plan, s rules.RuleSpec) powerLeft {
	most, varies := findMostGranted(p, s)
	reason := ""
	lower := func(to rules.Power, why string) {
		if to == rules.PowerAsk && !doesPlanNameVoterGroups(p) {
			to, why = rules.PowerNotify, why+", and no one to ask"
		}
		if to < most {
			most, reason = to, " ("+why+")"
		}
	}
	lower(s.EnforcementMode.MaxPower(), "mode "+s.EnforcementMode.String())
	lower(s.Severity.MaxPower(), "severity "+s.Severity.String())
	if s.WasDeniedRollbacks() {
		lower(rules.PowerAsk, "a plan from before the upgrade")
	}
	isOnlyWayBack := len(p.Rollbacks) == 0 || len(p.Rollbacks) == 1 && len(p.Rollbacks[0].DeploymentStrategies) == 0
	for _, c := range powerCeilingsFromRollbacks(p) {
		if isOnlyWayBack {
			lower(c.maxPower, c.condition)
		}
	}
	exceptions := ""
	for _, policy := range p.PowerLimitPolicies {
		name := fmt.Sprintf("policy %q", policy.Name)
		if appliesAlways(policy, p) {
			lower(policy.MaxPower, name)
		} else if policy.MaxPower < most {
			exceptions += fmt.Sprintf("; where %s applies, %s", name, allowedActionTextByPower[policy.MaxPower])
		}
	}
	if varies && reason == "" {
		reason = ", where the authority allows that"
	}
	return powerLeft{most, reason, exceptions}
}

// findMostGranted also reports whether other deployments, or other times, get less.
func findMostGranted(p rules.Plan, s rules.RuleSpec) (most rules.Power, varies bool) {
	most, least := rules.PowerNotify, rules.PowerAuto
	for _, a := range p.Authorities {
		if !isAnyOrHas(a.RuleNames, s.Name) || !isAnyOrHas(a.RuleSeverities, s.Severity) || !isAnyOrHas(a.Tiers, p.Tier) || !isAnyOrHas(a.BreachCauses, rules.CauseThisDeployment) {
			continue
		}
		most, least = max(most, a.Power), min(least, a.Power)
		if len(a.Environments)+len(a.DeploymentStrategies)+len(a.Labels)+len(a.CalendarNames)+len(a.DeployerNames) == 0 {
			return most, least < most
		}
	}
	return most, most > rules.PowerNotify
}

func isAnyOrHas[T comparable](matcher []T, value T) bool {
	return len(matcher) == 0 || slices.Contains(matcher, value)
}

func appliesAlways(policy rules.PowerLimitPolicy, p rules.Plan) bool {
	return len(policy.Environments)+len(policy.CalendarNames) == 0 && policy.AppliesTo(p, rules.Deployment{Service: p.Service}, time.Time{})
}

func describeBanOfLabel(p rules.Plan) string {
	for _, policy := range p.PowerLimitPolicies {
		if policy.ForbidsAcceptLabel {
			return fmt.Sprintf(", but not where policy %q applies", policy.Name)
		}
	}
	return ""
}
