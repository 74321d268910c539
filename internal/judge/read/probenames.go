package read

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/rules/promql"
)

// maxPrefixedBytes bounds what probes under a prefix add to a selector.
const maxPrefixedBytes = 150

var (
	// ofOperators is a prefix under which users call nothing, and ofAPI one that only says where a service is mounted.
	ofOperators = regexp.MustCompile(`/(_?internal|actuator|management|_|-)$`)
	ofAPI       = regexp.MustCompile(`/(api|v\d+)$`)
)

// isProbeUnder tells /api/ready from /orders/ready: the more users could mean by a word, the more its prefix must say.
func isProbeUnder(prefix, probe string) bool {
	switch probe {
	case "/live", "/metrics":
		return ofOperators.MatchString(prefix)
	case "/health", "/ready", "/ping", "/alive":
		return ofOperators.MatchString(prefix) || ofAPI.MatchString(prefix)
	}
	return true
}

// cutProbe returns the longest of the plan's usual probes that a route ends in, or "".
func (s *service) cutProbe(route string) (prefix, probe string) {
	for _, usual := range s.Selection.UsualProbes {
		usual = strings.TrimSuffix(usual, "*")
		before, isFound := strings.CutSuffix(strings.TrimSuffix(route, "/"), usual)
		if isFound && strings.HasPrefix(usual, "/") && len(usual) > len(probe) {
			prefix, probe = before, usual
		}
	}
	return prefix, probe
}

func (s *service) endsInProbe(route string) bool {
	_, probe := s.cutProbe(route)
	return probe != ""
}

// findPrefixed returns the label that has a usual probe under a prefix, or "".
func (s *service) findPrefixed(of selection, series map[string]string) (label string) {
	for _, m := range of.probes {
		route := series[m.Name]
		prefix, probe := s.cutProbe(route)
		if probe != "" && isProbeUnder(prefix, probe) && !of.asksFor(route) {
			return m.Name
		}
	}
	return ""
}

// asksFor reports whether the plan's own selector spells a route out.
func (s selection) asksFor(route string) bool {
	return slices.ContainsFunc(s.matchers, func(m *labels.Matcher) bool { return strings.Contains(m.Value, route) })
}

// learnPrefixed lets queries name the probes that the service has: a pattern for any prefix would make the server read every
// value of the label. If a service answers nothing else, they are all that it can be judged by.
func (v *survey) learnPrefixed(n *naming, selector *promql.Selector, listed listing) {
	all := v.all(selector)
	if len(all.probes) == 0 {
		return
	}
	known, _ := all.probes.bind(nil) // they have no placeholders
	found := map[string][]string{}
	for _, series := range listed {
		route := RouteName(joinValues(series, v.Selection.RouteLabels))
		switch label := v.findPrefixed(all, series); {
		case !known.match(series):
		case label != "":
			found[label] = append(found[label], promql.EscapeDollars(regexp.QuoteMeta(series[label])))
		case route != "" && !v.endsInProbe(route):
			n.hasUserRoutes = true
		}
	}
	if !n.hasUserRoutes {
		return
	}
	for _, label := range slices.Sorted(maps.Keys(found)) {
		v.layout.addPrefixed(label, union(found[label]))
	}
}

// addPrefixed takes as many as fit. The others count like users wherever the server sums.
func (l *layout) addPrefixed(label string, routes []string) {
	room := maxPrefixedBytes
	for _, m := range l.prefixedProbes {
		room -= len(m.Value)
	}
	var taken []string
	for _, route := range routes {
		if len(route) < room {
			taken = append(taken, route)
			room -= len(route) + len("|")
		}
	}
	m, err := labels.NewMatcher(labels.MatchNotRegexp, label, strings.Join(taken, "|"))
	if taken != nil && err == nil {
		l.prefixedProbes = append(l.prefixedProbes, m)
	}
}

// probesOf returns the matchers that leave probes out of a selector; nil: they count.
func (s *service) probesOf(selector *promql.Selector) matchers {
	listed := s.Scope.ProbeMatchers(selector)
	if len(listed) == 0 {
		return nil
	}
	for _, withoutProbes := range s.layout.prefixedProbes {
		namesProbe := func(own *labels.Matcher) bool { return !withoutProbes.Matches(own.Value) }
		if !slices.ContainsFunc(selector.Matchers(), namesProbe) { // a plan that names one, in any way, has decided by itself
			listed = append(listed, withoutProbes)
		}
	}
	return listed
}

// newProbeTest also knows the probes that come with the version.
func (s *service) newProbeTest(n *naming, of selection) func(series map[string]string) bool {
	known, _ := of.probes.bind(nil) // they have no placeholders
	return func(series map[string]string) bool {
		return !known.match(series) || n.hasUserRoutes && s.findPrefixed(of, series) != ""
	}
}
