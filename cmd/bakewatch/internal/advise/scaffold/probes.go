package scaffold

import (
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/survey"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// ProbesLine returns the line of a plan that leaves out more routes.
func ProbesLine(listed, more []string) string {
	return setting{key: "select.probes", value: formatList(slices.Concat(listed, more))}.String()
}

// adviseProbes returns a line if routes that the selection counts behave like probes. Only the team knows if they are.
func adviseProbes(s rules.SeriesSelection, c *survey.Candidate) []string {
	scope, _ := promql.NewSeriesScope(rules.SeriesSelection{RouteLabels: []string{"route"}, Probes: s.Probes, UsualProbes: s.UsualProbes}) // the loader has checked them
	counted := scope.ProbeMatchers(new(promql.Selector))
	routes := slices.DeleteFunc(slices.Clone(c.LikelyProbes), func(route string) bool {
		return slices.ContainsFunc(counted, func(m *labels.Matcher) bool {
			bound, err := promql.BindMatcherPlaceholders(m, nil)
			return err == nil && !bound.Matches(route)
		})
	})
	if len(routes) == 0 {
		return nil
	}
	return []string{"some routes look like probes. If they are, set " + ProbesLine(s.Probes, routes)}
}
