package probe

import (
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge"
	"github.com/bakewatch/bakewatch/internal/judge/adapter"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// NewTrial says how to evaluate some rules of a plan together, without other services, at multiples of its interval.
func NewTrial(plan rules.Plan, d rules.Deployment, specs ...rules.RuleSpec) judge.Config {
	plan.Rules, plan.IngestionDelay = slices.Clone(specs), 0
	for i := range plan.Rules {
		plan.Rules[i].ReferenceServices = nil
	}
	return judge.Config{Plan: &plan, Deployment: d, Build: kinds.BuildRules}
}

// LacksValues reports whether a rule of the picture has a placeholder that the deployment doesn't fill. The queries of
// other rules fail with rules.QueryPlaceholderUnbound.
func LacksValues(rule rules.Rule, d rules.Deployment) bool {
	e, isOfPicture := rule.NewEvidence(d).(*adapter.Evidence)
	if !isOfPicture {
		return false
	}
	s := &e.Source
	if s.Failures != nil && promql.CheckBindable(s.Failures.Errors.String(), s.Scope.PlaceholderValues(d)) != nil {
		return true
	}
	return s.CheckBindable(promql.DeployedVersionArm(d)) != nil
}
