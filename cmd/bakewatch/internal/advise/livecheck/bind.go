package livecheck

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// anyValueMarker stands in for placeholders without a value. It is the same in a regular expression.
const anyValueMarker = "BAKEWATCH0ANY0VALUE"

// bindMatchers replaces the placeholders. Those without a value accept any, so a matcher that excludes one is left out.
func bindMatchers(key string, templates []*labels.Matcher, known map[string]string) (bound []probe.Matcher) {
	values := map[string]string{}
	for _, name := range promql.MatcherPlaceholderNames() {
		values[name] = anyValueMarker
	}
	maps.Copy(values, known)
	for _, template := range templates {
		plain, err := promql.BindMatcherPlaceholders(template, values)
		if err != nil {
			continue // a valid plan has none
		}
		m := probe.Matcher{Matcher: plain, Key: key}
		if strings.Contains(m.Value, anyValueMarker) {
			if !m.IsPositive() {
				continue
			}
			if m.Value == anyValueMarker {
				m.OpenPlaceholder = strings.TrimPrefix(template.Value, "$")
			}
			m.Matcher = relaxMatcher(plain)
		}
		bound = append(bound, m)
	}
	return bound
}

func relaxMatcher(m *labels.Matcher) *labels.Matcher {
	pattern := m.Value
	if m.Type == labels.MatchEqual {
		pattern = regexp.QuoteMeta(pattern)
	}
	relaxed, err := labels.NewMatcher(labels.MatchRegexp, m.Name, strings.ReplaceAll(pattern, anyValueMarker, "(.+)"))
	if err != nil || m.Value == anyValueMarker {
		return probe.Present(m.Name).Matcher
	}
	return relaxed
}

// bindLabelValues is bindMatchers for a table of the plan, such as select.match.
func bindLabelValues(key string, valuesByLabel, known map[string]string) (bound []probe.Matcher) {
	for _, label := range slices.Sorted(maps.Keys(valuesByLabel)) {
		bound = append(bound, bindMatchers(key+"."+label, []*labels.Matcher{probe.Equals(label, valuesByLabel[label]).Matcher}, known)...)
	}
	return bound
}
