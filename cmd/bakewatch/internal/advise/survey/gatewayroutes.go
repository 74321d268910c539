package survey

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// This file is about gateways that count a service under several values of one label, such as one for each rule of its route.

const (
	// anyRoute stands for NAMESPACE/NAME in a preset's regular expression.
	anyRoute = "[^/]+/" + servicePlaceholder
	// routeKey holds NAMESPACE/NAME among a candidate's labels. No query has it.
	routeKey = "route"
)

// GatewayRoute is zero for a candidate that isn't one.
type GatewayRoute struct {
	Namespace, Name string
	// Label has one of Values in each of the route's series.
	Label  string
	Values []string
}

// IsRoute reports whether the candidate is a gateway's route.
func (c *Candidate) IsRoute() bool { return c.Route.Name != "" }

// String returns NAMESPACE/NAME.
func (r GatewayRoute) String() string { return r.Namespace + "/" + r.Name }

// Narrow returns a preset's selector for this route alone. It leaves other selectors as they are.
func (r GatewayRoute) Narrow(selector string) string {
	parsed, err := probe.ParseSelector(selector)
	if err != nil || !strings.Contains(selector, anyRoute) {
		return selector
	}
	return formatForPlan(replaceAnyRoute(parsed, promql.EscapeDollars(regexp.QuoteMeta(r.String()))))
}

func replaceAnyRoute(s probe.Selector, pattern string) probe.Selector {
	s.Matchers = slices.Clone(s.Matchers)
	for i, m := range s.Matchers {
		if isRouteMatcher(m) {
			s.Matchers[i] = newServerMatcher(m.Type, m.Name, strings.Replace(m.Value, anyRoute, pattern, 1))
		}
	}
	return s
}

func isRouteMatcher(m probe.Matcher) bool {
	return m.Type == labels.MatchRegexp && strings.Contains(m.Value, anyRoute)
}

// compileRoutePattern captures the namespace and the name.
func compileRoutePattern(m probe.Matcher) (*regexp.Regexp, error) {
	return regexp.Compile("^(?s:" + strings.Replace(m.Value, anyRoute, "(?P<namespace>[^/]+)/(?P<name>[^/]+)", 1) + ")$")
}

// parseRoute returns the zero route if the preset has none.
func (i instrumentation) parseRoute(label, value string) GatewayRoute {
	if i.routePattern == nil {
		return GatewayRoute{}
	}
	found := i.routePattern.FindStringSubmatch(value)
	if found == nil {
		return GatewayRoute{}
	}
	namespace, name := found[i.routePattern.SubexpIndex("namespace")], found[i.routePattern.SubexpIndex("name")]
	return GatewayRoute{Namespace: namespace, Name: name, Label: label, Values: []string{value}}
}

// joinRoutes makes one candidate of those of the same route and scope. No query can be about it afterwards.
func joinRoutes(candidates []*Candidate) (joined []*Candidate) {
	byKey := map[string]*Candidate{}
	for _, c := range candidates {
		if !c.IsRoute() || c.err != nil {
			joined = append(joined, c)
			continue
		}
		c.Labels = maps.Clone(c.Labels)
		delete(c.Labels, c.ServiceLabel)
		c.ServiceLabel, c.Labels[routeKey] = routeKey, c.Route.String()
		key := keyOfLabels(c.Labels, c.labelNames())
		if first := byKey[key]; first != nil {
			first.addPart(c)
			continue
		}
		byKey[key] = c
		joined = append(joined, c)
	}
	return joined
}

func (c *Candidate) addPart(part *Candidate) {
	c.Route.Values = append(c.Route.Values, part.Route.Values...)
	c.RequestsPerSecond += part.RequestsPerSecond
	c.ScrapeInterval = max(c.ScrapeInterval, part.ScrapeInterval)
	if !c.HasHistogram {
		c.HasHistogram, c.HasOnlyMean = part.HasHistogram, part.HasOnlyMean
	}
}
