package scaffold

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/survey"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/internal/userfile"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/errorrate"
	"github.com/bakewatch/bakewatch/rules/latency"
	"github.com/bakewatch/bakewatch/rules/promql"
)

type existingPlans struct {
	plans               []existingPlan
	brokenFileByService map[string]string
}

// existingPlan has the selectors of the plan's first error-rate rule and first latency rule, or "".
type existingPlan struct {
	rules.Plan
	errorRate      errorrate.Options
	latency        latency.Options
	requestsMetric string
	probes         [][]*labels.Matcher
}

func (f Folder) loadExistingPlans() existingPlans {
	plans, problems := configs.LoadConfiguredPlans(f.Daemon, f.Catalog)
	existing := existingPlans{brokenFileByService: map[string]string{}}
	for _, plan := range plans {
		existing.plans = append(existing.plans, newExistingPlan(plan))
	}
	for _, problem := range problems {
		var broken struct{ Service string }
		if !problem.IsWarning {
			_ = userfile.DecodeTOML(problem.File, &broken) // if that fails, a new plan still can't overwrite the file
			existing.brokenFileByService[broken.Service] = problem.File
		}
	}
	return existing
}

func newExistingPlan(plan rules.Plan) existingPlan {
	p := existingPlan{Plan: plan, probes: parseProbeMatchers(plan)}
	var work struct{ Requests string }
	for kind, options := range map[string]any{errorRateKind: &p.errorRate, latencyKind: &p.latency, rules.KindWork: &work} {
		if i := slices.IndexFunc(plan.Rules, func(r rules.RuleSpec) bool { return r.Kind == kind && isOwnRule(r) }); i >= 0 {
			_ = json.Unmarshal(plan.Rules[i].Options, options) // the loader has encoded them
		}
	}
	p.requestsMetric = metricNameOf(cmp.Or(p.errorRate.RequestsSelector, work.Requests))
	return p
}

// isOwnRule is false for rules that only follow from the others.
func isOwnRule(r rules.RuleSpec) bool {
	return r.Origin == "" || r.Origin == rules.OriginPreset && !r.WatchesLife()
}

// seesOnlyInstances is true of the plan that init writes for a service without requests.
func (p existingPlan) seesOnlyInstances() bool {
	return !slices.ContainsFunc(p.Rules, func(r rules.RuleSpec) bool {
		return r.Kind != rules.KindInstances && r.Kind != rules.KindPods && !r.IsSideRule() && !isBlackboxRule(r)
	})
}

// seesOnlyConnections is true of the plan that init writes for a service that has only ztunnel.
func (p existingPlan) seesOnlyConnections() bool {
	return p.requestsMetric == "istio_tcp_connections_opened_total"
}

func metricNameOf(selector string) string {
	parsed, err := promql.ParseSelector(selector)
	if err != nil {
		return ""
	}
	return parsed.MetricName()
}

// findPlansOf includes plans that call the service by another name.
func (e existingPlans) findPlansOf(service survey.Service) (found []existingPlan) {
	for _, p := range e.plans {
		if p.Service == service.Name || slices.ContainsFunc(service.Candidates, func(c *survey.Candidate) bool {
			if c.IsOnlyProbed() {
				return slices.ContainsFunc(service.Blackbox.Own, p.readsProbe)
			}
			if c.IsRoute() {
				return p.errorRate.RequestsSelector == c.Route.Narrow(c.Preset.RequestsSelector)
			}
			value, isSelected := p.SeriesSelection.LabelMatchers[c.ServiceLabel]
			return isSelected && bindService(value, p.Service) == c.Labels[c.ServiceLabel] && (p.measuresRequestsOf(c) || !c.HasPreset()) && p.selects(c)
		}) {
			found = append(found, p)
		}
	}
	return found
}

func (e existingPlans) selectJob(job string) bool {
	return slices.ContainsFunc(e.plans, func(p existingPlan) bool {
		return bindService(p.SeriesSelection.LabelMatchers["job"], p.Service) == job
	})
}

func (p existingPlan) measuresRequestsOf(c *survey.Candidate) bool {
	if c.Preset.RequestsSelector == "" {
		return p.seesOnlyInstances()
	}
	return p.requestsMetric == metricNameOf(c.Preset.RequestsSelector)
}

// takesFromPreset reports whether the plan has the rule without listing it.
func (p existingPlan) takesFromPreset(kind string) bool {
	spec, _ := p.FindRule(kind)
	return spec.Origin == rules.OriginPreset
}

// describePlaceOfRule says where a rule's keys go.
func (p existingPlan) describePlaceOfRule(kind string) string {
	if !p.takesFromPreset(kind) {
		return "in the " + kind + " rule"
	}
	return "in a new [[rule]] with kind = " + quoteTOML(kind)
}

func (p existingPlan) selects(c *survey.Candidate) bool {
	for name, value := range p.SeriesSelection.LabelMatchers {
		if !canSelect(c, name, value, p.Service) {
			return false
		}
	}
	return !c.IsRoute() || p.selectsRoute(c.Route)
}

// canSelect is true unless a matcher of [select] surely excludes the candidate. Labels such as a path have more values
// than its examples show, and placeholders other than $service only get theirs from an event.
func canSelect(c *survey.Candidate, label, value, service string) bool {
	actual, isKnown := c.Labels[label]
	if !isKnown || strings.Contains(strings.ReplaceAll(strings.ReplaceAll(value, "$$", ""), "$service", ""), "$") {
		return value == "" || c.ExampleValue(label) != ""
	}
	return bindService(value, service) == actual
}

func bindService(value, service string) string {
	parts := strings.Split(value, "$$")
	for i, part := range parts {
		parts[i] = strings.ReplaceAll(part, "$service", service)
	}
	return strings.Join(parts, "$")
}
