package scaffold

import (
	"fmt"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/survey"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// renderOwnRules repeats a gateway's rules with the route's namespace, which select.match can't hold.
func (f Folder) renderOwnRules(c *survey.Candidate) (string, error) {
	if !c.IsRoute() {
		return renderRules(c), nil
	}
	specs, err := f.loadRulesOf(c)
	if err != nil {
		return "", fmt.Errorf("the rules for its route can't be written: %w", err)
	}
	text := "\n# These rules add up all rules and backends of the route " + quoteTOML(c.Route.String()) + ".\n"
	for _, spec := range specs {
		switch {
		case spec.Kind == latencyKind && !c.HasHistogram:
			text += renderRule(latencyKind, setting{key: "enabled", value: "false"})
		case spec.Kind != rules.KindWork: // it takes the requests of error-rate
			text += renderRule(spec.Kind, listSelectorSettings(spec, c.Route.Narrow)...)
		}
	}
	return text, nil
}

// selectsRoute reports whether the plan counts any of the route's requests.
func (p existingPlan) selectsRoute(route survey.GatewayRoute) bool {
	requests, err := promql.ParseSelector(p.errorRate.RequestsSelector)
	if err != nil { // the plan has no such rule
		return true
	}
	if value, isSet := p.SeriesSelection.LabelMatchers[route.Label]; isSet {
		requests = requests.WithDefaultMatchers(labels.MustNewMatcher(labels.MatchEqual, route.Label, value))
	}
	values := slices.Clone(route.Values)
	for _, m := range requests.Matchers() {
		bound, err := promql.BindMatcherPlaceholders(m, map[string]string{"service": p.Service})
		if m.Name == route.Label && err == nil { // other placeholders get their values from an event
			values = slices.DeleteFunc(values, func(value string) bool { return !bound.Matches(value) })
		}
	}
	return len(values) > 0
}

// describeWrongRoutes returns "" if the plan selects one route, or if the candidates aren't all routes.
func (p existingPlan) describeWrongRoutes(candidates []*survey.Candidate) string {
	var selected []string
	for _, c := range candidates {
		if !c.IsRoute() {
			return ""
		}
		if p.selectsRoute(c.Route) {
			selected = append(selected, quoteTOML(c.Route.String()))
		}
	}
	selected = slices.Compact(slices.Sorted(slices.Values(selected)))
	switch len(selected) {
	case 0:
		return "it selects no series of the route " + quoteTOML(candidates[0].Route.String())
	case 1:
		return ""
	}
	return "it adds up the routes " + joinFirst(selected)
}
