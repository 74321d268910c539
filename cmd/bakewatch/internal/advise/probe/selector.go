// Package probe has what `check --live`, `init` and `ready` share when they ask about a service: selectors, dry runs,
// and labels that are no version. It never changes anything.
package probe

import (
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
)

// Selector is a PromQL selector that, unlike promql.Selector, may select several metrics. It is immutable.
type Selector struct {
	Metric   string // empty: any
	Matchers []Matcher
}

// Matcher may know where in a plan it comes from.
type Matcher struct {
	*labels.Matcher
	Key string // of the plan, such as "select.match.job" or "errors"
	// OpenPlaceholder is set if the plan's value is just a placeholder, such as "version", that only an event can fill.
	OpenPlaceholder string
}

// NewMatcher panics if a regular expression is invalid.
func NewMatcher(kind labels.MatchType, label, value string) Matcher {
	return Matcher{Matcher: labels.MustNewMatcher(kind, label, value)}
}

// Present matches any value of the label.
func Present(label string) Matcher { return NewMatcher(labels.MatchNotEqual, label, "") }

// Equals matches one value of the label.
func Equals(label, value string) Matcher { return NewMatcher(labels.MatchEqual, label, value) }

// IsPositive is true for = and =~.
func (m Matcher) IsPositive() bool {
	return m.Type == labels.MatchEqual || m.Type == labels.MatchRegexp
}

// IsFromPlanSelect is true for a matcher of [select].
func (m Matcher) IsFromPlanSelect() bool { return strings.HasPrefix(m.Key, "select.") }

// RequiresCertainValue is false for a matcher that only asks if the label is there, or accepts that it isn't.
func (m Matcher) RequiresCertainValue() bool {
	return m.IsPositive() && !m.Matches("") && !m.Matches("any value")
}

// With adds matchers.
func (s Selector) With(more ...Matcher) Selector {
	return Selector{s.Metric, slices.Concat(s.Matchers, more)}
}

// WithMetric replaces the metric.
func (s Selector) WithMetric(metric string) Selector { return Selector{metric, s.Matchers} }

// Keep leaves out all other matchers.
func (s Selector) Keep(keep func(Matcher) bool) Selector {
	return Selector{s.Metric, slices.DeleteFunc(slices.Clone(s.Matchers), func(m Matcher) bool { return !keep(m) })}
}

// HasMatcherFor reports whether any matcher is about the label.
func (s Selector) HasMatcherFor(label string) bool {
	return slices.ContainsFunc(s.Matchers, func(m Matcher) bool { return m.Name == label })
}

// Has reports whether the selector has an equal matcher.
func (s Selector) Has(m Matcher) bool {
	return slices.ContainsFunc(s.Matchers, func(own Matcher) bool { return own.String() == m.String() })
}

// Accepts is false if a matcher excludes this value of the label.
func (s Selector) Accepts(label, value string) bool {
	return !slices.ContainsFunc(s.Matchers, func(m Matcher) bool { return m.Name == label && !m.Matches(value) })
}

// MetricsLike selects the metrics whose name matches the first pattern, but not the second.
func MetricsLike(pattern, except string) Selector {
	return Selector{}.With(NewMatcher(labels.MatchRegexp, model.MetricNameLabel, pattern), NewMatcher(labels.MatchNotRegexp, model.MetricNameLabel, except))
}

// String returns PromQL, in which all names and values are quoted as needed.
func (s Selector) String() string {
	name, matchers := s.Metric, s.Matchers
	switch {
	case name == "" && !s.HasMatcherFor(model.MetricNameLabel):
		matchers = s.With(Present(model.MetricNameLabel)).Matchers
	case name != "" && !model.LegacyValidation.IsValidMetricName(name):
		name, matchers = "", s.With(Equals(model.MetricNameLabel, name)).Matchers
	case len(matchers) == 0:
		return name
	}
	texts := make([]string, len(matchers))
	for i, m := range matchers {
		texts[i] = strings.ReplaceAll(m.String(), string(utf8.RuneError), `\ufffd`) // PromQL's lexer refuses it
	}
	return name + "{" + strings.Join(texts, ",") + "}"
}

// ParseSelector returns the zero selector for "".
func ParseSelector(text string) (s Selector, err error) {
	if text == "" {
		return s, nil
	}
	all, err := parser.NewParser(parser.Options{}).ParseMetricSelector(text)
	for _, m := range all {
		if m.Name == model.MetricNameLabel {
			s.Metric = m.Value
		} else {
			s.Matchers = append(s.Matchers, Matcher{Matcher: m})
		}
	}
	return s, err
}

// LabelList returns a list for PromQL's by, without duplicates.
func LabelList(names ...string) string {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	for i, name := range names {
		if !model.LegacyValidation.IsValidLabelName(name) {
			names[i] = strconv.QuoteToASCII(name)
		}
	}
	return strings.Join(names, ", ")
}
