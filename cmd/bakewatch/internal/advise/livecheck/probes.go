package livecheck

import (
	"slices"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/scaffold"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// probeMatchers leaves out those for labels that the series lack, because each has the whole list of probes.
func (c *ruleCheck) probeMatchers(key string, series probe.Selector) []probe.Matcher {
	all := c.allProbeMatchers(key)
	if len(all) == 0 {
		return nil
	}
	names := c.listLabels(series)
	return slices.DeleteFunc(all, func(m probe.Matcher) bool { return !slices.Contains(names, m.Name) })
}

// allProbeMatchers returns what the rule adds to a key's selector to leave probes out. They are too long for messages.
func (c *ruleCheck) allProbeMatchers(key string) []probe.Matcher {
	own, errOwn := promql.ParseSelector(c.option(key))
	scope, errScope := promql.NewSeriesScope(c.selection)
	if errOwn != nil || errScope != nil {
		return nil // the rule couldn't have been built
	}
	return bindMatchers("select.probes", scope.ProbeMatchers(own), nil)
}

// checkProbes points out routes that may be on the wrong side. Only the team knows, so these are notes.
func (c *ruleCheck) checkProbes(key string, total probe.Selector) {
	note := func(format string, args ...any) Finding {
		return newFinding(LevelNote, "probes", "select.probes", format, args...)
	}
	if len(c.allProbeMatchers(key)) == 0 {
		return
	}
	users := total.With(c.probeMatchers(key, total)...)
	names := slices.DeleteFunc(c.listLabels(total), func(name string) bool { return !slices.Contains(c.selection.RouteLabels, name) })
	switch {
	case len(names) == 0:
		c.report(note("%s has no known label with the route, so health checks count like users", total.Metric).
			withHint("if another label has it, name it in select.route_labels"))
	case c.countSeries(users) == 0:
		c.report(note("by %s, all series of %s are probes, so rules count nothing", formatWords(names), total.Metric).
			withHint("if they are users' requests, set select.usual_probes or select.route_labels"))
	default:
		var routes []string
		if routes, c.err = c.newSurvey().FindLikelyProbes(c.ctx, users.String(), names); len(routes) > 0 {
			c.report(note("requests to %s look like probes, but count like users", formatWords(routes)).
				withHint("if they are, set %s", scaffold.ProbesLine(c.selection.Probes, routes)))
		}
	}
}
