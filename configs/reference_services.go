package configs

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
)

// maxReferenceServices bounds the queries: each reference service needs as many as the plan's own.
const maxReferenceServices = 5

// checkReferenceServicesKey checks what doesn't depend on the plans of the reference services.
func (l *planLoader) checkReferenceServicesKey() {
	names := l.decodedPlanFile.ReferenceServices
	checkOtherServiceNames(l.rootTable, "reference_services", l.decodedPlanFile.Service, names)
	if len(names) > maxReferenceServices {
		l.rootTable.AddError("reference_services", fmt.Sprintf("reference_services: at most %d services are allowed, not %d", maxReferenceServices, len(names)), "keep those with the most traffic")
	}
	for i, name := range names {
		if slices.Contains(l.decodedPlanFile.DependsOn, name) {
			l.rootTable.AddWarning(fmt.Sprintf("reference_services.%d", i), fmt.Sprintf("reference_services: %q is also in depends_on, so a bad version may affect it and be excused", name), "name services that neither call this one nor are called by it")
		}
	}
	if len(names) > 0 && len(l.resolvedPlan.Rules) > 0 && !slices.ContainsFunc(l.resolvedPlan.Rules, l.componentCatalog.canRuleUseReferenceServices) {
		l.rootTable.AddWarning("reference_services", "reference_services: no rule uses them", "remove them, or compare a rule that counts bad events with before or load-test")
	}
}

// canRuleUseReferenceServices reports whether a test compares the rule's bad events with a baseline or
// load test. These can't tell a bad version from an outage that hits everything.
func (c ComponentCatalog) canRuleUseReferenceServices(s rules.RuleSpec) bool {
	known := s.ControlGroups == nil || slices.Contains(s.ControlGroups, rules.ControlBeforeDeployment) || slices.Contains(s.ControlGroups, rules.ControlLoadTest)
	return s.EvaluationMethod == "" && known && c.traitsOfRule(s).CanUseReferenceServices && s.RequiredImprovement.IsZero()
}

// PlanWithReferenceServicesInRules returns the plan with, in each of its rules, the matching rules of the
// reference services. plans must include the plans of those.
func (c ComponentCatalog) PlanWithReferenceServicesInRules(p rules.Plan, environment string, plans []rules.Plan) rules.Plan {
	if len(p.ReferenceServices) == 0 {
		return p
	}
	services := groupPlansByService(plans)
	p.Rules = slices.Clone(p.Rules)
	for i, spec := range p.Rules {
		if !c.canRuleUseReferenceServices(spec) {
			continue
		}
		for _, service := range p.ReferenceServices {
			p.Rules[i].ReferenceServices = append(p.Rules[i].ReferenceServices, c.newReferenceServiceForRule(p, spec, service, environment, services[service]))
		}
	}
	if text, _, err := encodeAndHashPlan(p); err != nil || len(text) > maxResolvedPlanJSONBytes {
		for _, spec := range p.Rules {
			for i, s := range spec.ReferenceServices {
				spec.ReferenceServices[i] = rules.ReferenceService{Service: s.Service, MissingReason: s.Service + "'s rules would make the plan too large."}
			}
		}
	}
	return p
}

func groupPlansByService(plans []rules.Plan) map[string][]rules.Plan {
	services := map[string][]rules.Plan{}
	for _, p := range plans {
		services[p.Service] = append(services[p.Service], p)
	}
	return services
}

// newReferenceServiceForRule returns the reference service with its rule that matches spec, or with the
// reason why it has none. plans are the service's own. An empty environment matches any plan.
func (c ComponentCatalog) newReferenceServiceForRule(p rules.Plan, spec rules.RuleSpec, service, environment string, plans []rules.Plan) rules.ReferenceService {
	missing := func(format string, args ...any) rules.ReferenceService {
		return rules.ReferenceService{Service: service, MissingReason: service + " " + fmt.Sprintf(format, args...)}
	}
	at := slices.IndexFunc(plans, func(q rules.Plan) bool { return environment == "" || q.CoversEnvironment(environment) })
	if at < 0 && environment != "" {
		return missing("has no plan for %s.", environment)
	} else if at < 0 {
		return missing("has no plan.")
	}
	of := plans[at]
	rule, found := c.findRuleOfSameKind(of, spec)
	switch {
	case slices.Contains(of.DependsOn, p.Service):
		return missing("depends on %s and fails with it.", p.Service)
	case of.PrometheusName != p.PrometheusName:
		return missing("has its metrics in another Prometheus (%s).", of.PrometheusName)
	case !found:
		return missing("has no %s rule that is judged by a test.", spec.Kind)
	}
	return rules.ReferenceService{Service: service, SeriesSelection: of.SeriesSelection, RuleSpec: &rule}
}

// findRuleOfSameKind finds a rule of the same kind, preferably with the same name.
func (c ComponentCatalog) findRuleOfSameKind(p rules.Plan, spec rules.RuleSpec) (best rules.RuleSpec, found bool) {
	for _, s := range p.WithoutGuesses().Rules {
		if s.Kind != spec.Kind || s.EvaluationMethod != "" || !c.traitsOfRule(s).CanUseReferenceServices {
			continue
		}
		if s.Name == spec.Name {
			return s, true
		}
		if !found {
			best, found = s, true
		}
	}
	return best, found
}

// referenceServiceWarnings warns of reference services that can't be used. plans are all plans in
// force. The result can contain duplicates.
func (c ComponentCatalog) referenceServiceWarnings(w loadedPlans, plans []rules.Plan) (problems Problems) {
	services := groupPlansByService(plans)
	for _, p := range w.plans {
		for i, service := range p.ReferenceServices {
			if i < len(w.referenceServiceLocations[p.File]) {
				problems = append(problems, c.unusableReferenceServiceWarnings(p, service, w.referenceServiceLocations[p.File][i], services)...)
			}
		}
	}
	return problems
}

func (c ComponentCatalog) unusableReferenceServiceWarnings(p rules.Plan, service string, warning Problem, services map[string][]rules.Plan) (problems Problems) {
	warning.IsWarning, warning.Hint = true, "remove it, or change that plan"
	environments := p.CoveredEnvironments
	if services[service] == nil {
		others := maps.Clone(services)
		delete(others, p.Service)
		warning.Hint = strict.DidYouMeanHint(service, slices.Sorted(maps.Keys(others)))
		environments = nil
	}
	if len(environments) == 0 {
		environments = []string{""}
	}
	for _, spec := range p.WithoutGuesses().Rules {
		for _, environment := range environments {
			reason := c.newReferenceServiceForRule(p, spec, service, environment, services[service]).MissingReason
			if reason != "" && c.canRuleUseReferenceServices(spec) {
				warning.Message = "reference_services: " + strings.TrimSuffix(reason, ".")
				problems = append(problems, warning)
			}
		}
	}
	return problems
}
