package attention

import (
	"slices"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/target"
)

// This file is for plans with page_on_harm. A major outage pages by a note of its own.

// kindsOfRisk find what may harm users later.
var kindsOfRisk = []string{"security-scan", rules.KindResources, "saturation"}

// mustPageForHarm is for a ruling that only notifies. Whoever has disarmed rollbacks is at work already.
func mustPageForHarm(r *authority.Ruling, plan *rules.Plan, d *rules.Deployment) bool {
	if slices.ContainsFunc(r.PowerLimits, func(l authority.PowerLimit) bool { return l.Name == authority.DisarmedPowerLimitName }) {
		return false
	}
	for _, e := range listBreaches(r) {
		spec, _ := plan.FindRule(e.RuleName)
		isFailedFix := d.Labels[target.FixesLabel] != "" && guard.IsInherited(e) // its author takes the trouble for solved
		canWait := hasOtherCause(e) && !isUntoldOutage(e, spec) && !isFailedFix
		if canWait || isUnfelt(e, spec) {
			continue
		}
		replacesQuestion := e.RuleName == r.DecidingRuleName && r.IsNotifyOnlyDueToSafetyGuards()
		if replacesQuestion || harmsUsers(e, spec) {
			return true
		}
	}
	return false
}

// PagesOnlyForHarm reports whether the ruling would stay in the chat without the key.
func PagesOnlyForHarm(r *authority.Ruling, plan *rules.Plan, d *rules.Deployment) bool {
	without := *plan
	without.Paging.OnHarm = false
	return plan.Paging.OnHarm && RulingNeedsPerson(r, plan, d) && !RulingNeedsPerson(r, &without, d)
}

func listBreaches(r *authority.Ruling) []rules.Evaluation {
	return slices.DeleteFunc(slices.Clone(r.Evaluations), func(e rules.Evaluation) bool { return !slices.Contains(r.BreachedRuleNames, e.RuleName) })
}

func hasOtherCause(e rules.Evaluation) bool {
	return guard.PointsElsewhere(e) || e.Attribution.SharedOutage != nil
}

// majorShare of failing requests is a major outage.
const majorShare = 0.25

// isUntoldOutage is for one that gets no note of its own, because it is older than the deployment.
func isUntoldOutage(e rules.Evaluation, spec rules.RuleSpec) bool {
	return spec.Kind == "error-rate" && e.GraveHarm == nil && e.TotalEvents > 0 && e.BadEvents >= majorShare*e.TotalEvents
}

func isUnfelt(e rules.Evaluation, spec rules.RuleSpec) bool {
	return spec.Severity == rules.SeverityInfo || guard.IsHardlyFelt(e.Reasoning)
}

func isAllUnfelt(r *authority.Ruling, plan *rules.Plan) bool {
	breaches := listBreaches(r)
	return len(breaches) > 0 && !slices.ContainsFunc(breaches, func(e rules.Evaluation) bool {
		spec, _ := plan.FindRule(e.RuleName)
		return !isUnfelt(e, spec)
	})
}

// harmsUsers needs evidence that would be enough for a question.
func harmsUsers(e rules.Evaluation, spec rules.RuleSpec) bool {
	isProven := e.Verdict == rules.VerdictBreached && e.MaxPower >= rules.PowerAsk
	return isProven && !slices.Contains(kindsOfRisk, spec.Kind) && !guard.DoubtsHarm(e.Reasoning)
}
