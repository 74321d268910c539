package survey

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// selectProbes returns a selector of a service's own probes and of no other, or "". It prefers a label with the
// service's name, which also holds for later probes.
func selectProbes(service string, own, all []Probe) string {
	if len(own) == 0 || len(own) > maxProbesPerService {
		return ""
	}
	isOnAll := func(label string) bool {
		return !slices.ContainsFunc(own, func(p Probe) bool { return p.Labels[label] == "" })
	}
	names := filter(conventions.NameLabels, func(label string) bool {
		return !slices.ContainsFunc(own, func(p Probe) bool { return deriveServiceName(p.Labels[label], servicePlaceholder) != service })
	})
	first := append(names, model.InstanceLabel)[0]
	if !isOnAll(first) {
		return ""
	}
	others := filter(all, func(p Probe) bool {
		return !slices.ContainsFunc(own, func(mine Probe) bool { return maps.Equal(mine.Labels, p.Labels) })
	})
	selector := probe.Selector{Metric: blackboxMetric}
	for _, label := range slices.Concat([]string{first}, conventions.ScopeLabels, conventions.NameLabels, []string{model.InstanceLabel, shapes.Blackbox.TargetLabel}) {
		m := matchValues(label, own)
		left := filter(others, func(p Probe) bool { return m.Matches(p.Labels[label]) })
		isScope := slices.Contains(conventions.ScopeLabels, label) && label != jobLabel && isOnAll(label)
		if len(selector.Matchers) == 0 || isScope || len(left) < len(others) {
			selector, others = selector.With(newServerMatcher(m.Type, label, promql.EscapeDollars(m.Value))), left
		}
	}
	if len(others) > 0 {
		return ""
	}
	return formatForPlan(selector)
}

// secretsOfURL finds a login and parameters, which don't belong in a plan.
var secretsOfURL = regexp.MustCompile(`(?s)^(\w+://)?([^/?]*@)?([^?]*)(\?.*)?$`)

// matchValues allows the values that the probes have, with any login and any parameters where they have some.
func matchValues(label string, probes []Probe) probe.Matcher {
	var patterns []string
	for _, p := range probes {
		parts := secretsOfURL.FindStringSubmatch(strings.ToValidUTF8(p.Labels[label], "\ufffd")) // it matches any text
		pattern := regexp.QuoteMeta(parts[1])
		if parts[2] != "" {
			pattern += "[^/]*@"
		}
		pattern += regexp.QuoteMeta(parts[3])
		if parts[4] != "" {
			pattern += "[?].*"
		}
		patterns = append(patterns, pattern)
	}
	list := strings.Join(slices.Compact(slices.Sorted(slices.Values(patterns))), "|")
	if value := probes[0].Labels[label]; list == regexp.QuoteMeta(value) {
		return probe.Equals(label, value)
	}
	return probe.NewMatcher(labels.MatchRegexp, label, list)
}
