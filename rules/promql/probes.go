package promql

import (
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/rules"
)

// probeFilter leaves out health checks and scrapes. The zero value leaves out nothing.
type probeFilter struct {
	routes   []string
	matchers []*labels.Matcher // label !~ routes, for each route label
}

// newProbeFilter builds a plain list from plain routes: servers look that up in their index, instead of reading every value of the label.
func newProbeFilter(s rules.SeriesSelection) (probeFilter, error) {
	f := probeFilter{routes: slices.Concat(s.UsualProbes, s.Probes)}
	if len(f.routes) == 0 {
		return f, nil
	}
	patterns := make([]string, len(f.routes))
	for i, route := range f.routes {
		patterns[i] = EscapeDollars(strings.ReplaceAll(regexp.QuoteMeta(route), `\*`, ".*"))
	}
	for _, label := range s.RouteLabels {
		if err := CheckLabelName("select.route_labels", label); err != nil {
			return probeFilter{}, err
		}
		m, err := labels.NewMatcher(labels.MatchNotRegexp, label, strings.Join(patterns, "|"))
		if err != nil || !m.Matches("") {
			return probeFilter{}, configKeyErrorf("select.probes", "a route is empty or not valid text")
		}
		f.matchers = append(f.matchers, m)
	}
	return f, nil
}

// isTargetMetric is true for metrics that count no requests. On them, path="/metrics" is a label of the target.
func isTargetMetric(name string) bool {
	prefix, _, hasPrefix := strings.Cut(name, "_")
	return name == "up" || strings.HasSuffix(name, "_info") || hasPrefix && slices.Contains([]string{"process", "scrape", "kube", "container"}, prefix)
}

func (f probeFilter) apply(s *Selector) *Selector {
	if len(f.matchers) == 0 || isTargetMetric(s.metricName) || slices.ContainsFunc(s.matchers, f.asksForProbe) {
		return s
	}
	return &Selector{metricName: s.metricName, matchers: s.matchers, probeMatchers: f.matchers}
}

// asksForProbe reports whether the matcher names a probe's route. One that takes any route doesn't.
func (f probeFilter) asksForProbe(m *labels.Matcher) bool {
	i := slices.IndexFunc(f.matchers, func(own *labels.Matcher) bool { return own.Name == m.Name })
	if i < 0 || !isPositiveMatcher(m) || m.Matches("/anything") {
		return false
	}
	isProbe := func(route string) bool { return !f.matchers[i].Matches(route) }
	isSelected := func(route string) bool { return m.Matches(strings.ReplaceAll(route, "*", "")) }
	return isProbe(m.Value) || slices.ContainsFunc(m.SetMatches(), isProbe) || slices.ContainsFunc(f.routes, isSelected)
}

// ofService returns the selector for all versions of the service, without probes.
func (s SeriesScope) ofService(selector *Selector) *Selector {
	return s.probes.apply(s.ofWorkload(selector.WithDefaultMatchers(s.labelMatchers...)))
}

// ProbeMatchers returns the matchers that leave probes out of the selector. Their dollar signs are doubled.
func (s SeriesScope) ProbeMatchers(selector *Selector) []*labels.Matcher {
	return slices.Clone(s.ofService(selector).probeMatchers)
}

func (s *Selector) withProbes() *Selector {
	return &Selector{metricName: s.metricName, matchers: s.matchers}
}

// withProbes is for operands that only filter others. A query repeats its selector up to 15 times, and servers limit its length.
func (s Series) withProbes() Series {
	s.selector = s.selector.withProbes()
	return s
}
