// Package kinds lists all kinds of rules, and builds the rules of a plan.
//
// Start reading at AllRuleKinds.
package kinds

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/bakewatch/bakewatch/internal/judge/ownsigns"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/adoption"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/crash"
	"github.com/bakewatch/bakewatch/rules/errorrate"
	"github.com/bakewatch/bakewatch/rules/feedback"
	"github.com/bakewatch/bakewatch/rules/internal/alerts"
	"github.com/bakewatch/bakewatch/rules/internal/blackbox"
	"github.com/bakewatch/bakewatch/rules/internal/callers"
	"github.com/bakewatch/bakewatch/rules/internal/check"
	"github.com/bakewatch/bakewatch/rules/internal/instances"
	"github.com/bakewatch/bakewatch/rules/internal/pods"
	"github.com/bakewatch/bakewatch/rules/internal/resources"
	"github.com/bakewatch/bakewatch/rules/internal/work"
	"github.com/bakewatch/bakewatch/rules/latency"
	"github.com/bakewatch/bakewatch/rules/query"
	"github.com/bakewatch/bakewatch/rules/saturation"
	"github.com/bakewatch/bakewatch/rules/securityscan"
	"github.com/bakewatch/bakewatch/rules/traffic"
	"github.com/bakewatch/bakewatch/rules/up"
)

// AllRuleKinds lists the kinds, in the order of the documentation.
func AllRuleKinds() []rules.ComponentKind {
	return []rules.ComponentKind{
		errorrate.NewRuleKind(),
		latency.NewRuleKind(),
		instances.NewRuleKind(),
		pods.NewRuleKind(),
		work.NewRuleKind(),
		resources.NewRuleKind(),
		alerts.NewRuleKind(),
		securityscan.NewRuleKind(),
		check.NewRuleKind(),
		crash.NewRuleKind(),
		up.NewRuleKind(),
		saturation.NewRuleKind(),
		traffic.NewRuleKind(),
		adoption.NewRuleKind(),
		feedback.NewRuleKind(),
		query.NewRuleKind(),
		blackbox.NewRuleKind(),
		callers.NewRuleKind(),
	}
}

// BuildRules builds the rules of a plan, in its order. It joins the errors of all rules.
func BuildRules(plan rules.Plan) ([]rules.Rule, error) { return buildEachRule(plan, buildRule) }

func buildEachRule(plan rules.Plan, build func(rules.RuleSettings) (rules.Rule, error)) ([]rules.Rule, error) {
	built := make([]rules.Rule, 0, len(plan.Rules))
	var wrong []error
	for _, spec := range plan.Rules {
		settings := rules.RuleSettings{
			WaitIfUnsure: plan.WaitIfUnsure,
			RuleSpec:     spec, EvaluationInterval: plan.EvaluationInterval, PrometheusName: plan.PrometheusName, SeriesSelection: plan.SeriesSelection, BakeDuration: plan.BakeDuration,
			PlanFalseAlarmRate: plan.FalseAlarmRate,
		}
		if spec.Kind == rules.KindWork {
			settings.PlanErrors, settings.PlanRequests = findErrorCounters(plan, spec.PlanSeriesSelectionUse)
		}
		if spec.Kind == "error-rate" {
			settings.PlanRequests = read.FindServiceRequests(plan)
		}
		rule, err := build(settings)
		if err != nil {
			wrong = append(wrong, fmt.Errorf("rule %q: %w", spec.Name, err))
			continue
		}
		built = append(built, rule)
	}
	return built, errors.Join(wrong...)
}

// findErrorCounters returns the selectors of the plan's first error rate that uses [select] in this way, if there is one.
func findErrorCounters(plan rules.Plan, use rules.PlanSeriesSelectionUse) (failed, requests string) {
	for _, spec := range plan.Rules {
		if spec.Kind == "error-rate" && spec.PlanSeriesSelectionUse == use {
			var o errorrate.Options
			_ = json.Unmarshal(spec.Options, &o) // building that rule reports the error
			return o.ErrorsSelector, o.RequestsSelector
		}
	}
	return "", ""
}

// buildRule builds a rule and those of its reference services.
func buildRule(settings rules.RuleSettings) (rules.Rule, error) {
	rule, err := buildRuleIgnoringReferences(settings)
	if err != nil || len(settings.ReferenceServices) == 0 {
		return rule, err
	}
	comparing, compares := rule.(*compare.Rule)
	if !compares {
		return nil, errors.New("it compares nothing, so it can't use reference services")
	}
	lent := make([]compare.ReferenceRule, len(settings.ReferenceServices))
	for i, service := range settings.ReferenceServices {
		lent[i] = buildRuleOfReferenceService(settings, service)
	}
	borrowing, err := comparing.WithReferenceServices(lent)
	if err != nil {
		return nil, err
	}
	return borrowing, nil
}

// buildRuleOfReferenceService builds the rule of a reference service, with this plan's interval and
// Prometheus.
func buildRuleOfReferenceService(settings rules.RuleSettings, service rules.ReferenceService) compare.ReferenceRule {
	lent := compare.ReferenceRule{Service: service.Service, MissingReason: service.MissingReason}
	switch {
	case lent.MissingReason != "":
		return lent
	case service.RuleSpec == nil:
		lent.MissingReason = "Its rule is unknown."
		return lent
	}
	settings.RuleSpec, settings.SeriesSelection = *service.RuleSpec, service.SeriesSelection
	rule, err := buildRuleIgnoringReferences(settings)
	if err != nil {
		lent.MissingReason = "Its rule can't be built: " + err.Error() + "."
	}
	lent.Rule = rule
	return lent
}

// buildRuleIgnoringReferences builds a rule without reference services.
func buildRuleIgnoringReferences(settings rules.RuleSettings) (rules.Rule, error) {
	if settings.Kind == ownsigns.Kind {
		return callers.NewRuleOfCounters(), nil
	}
	options, err := decodeRuleOptionsJSON(settings.RuleSpec)
	if err != nil {
		return nil, err
	}
	if err := options.Check(); err != nil {
		return nil, err
	}
	if settings.PlanSeriesSelectionUse == rules.IgnorePlanSeriesSelection {
		settings.SeriesSelection = rules.SeriesSelection{}
	}
	return options.BuildRule(settings)
}

// decodeRuleOptionsJSON returns an error for unknown keys, which a newer version of Bakewatch may have
// written.
func decodeRuleOptionsJSON(spec rules.RuleSpec) (rules.RuleOptions, error) {
	for _, kind := range AllRuleKinds() {
		if kind.Name != spec.Kind {
			continue
		}
		options, ok := kind.NewDefaultOptions().(rules.RuleOptions)
		if !ok {
			return nil, fmt.Errorf("kind %q is not a kind of rule", kind.Name)
		}
		if len(spec.Options) == 0 {
			return options, nil
		}
		decoder := json.NewDecoder(bytes.NewReader(spec.Options))
		decoder.DisallowUnknownFields()
		if err := decoder.Decode(options); err != nil {
			return nil, fmt.Errorf("options of kind %q: %w", spec.Kind, err)
		}
		return options, nil
	}
	return nil, fmt.Errorf("unknown kind %q", spec.Kind)
}
