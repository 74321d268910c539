package promql

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/bakewatch/bakewatch/rules"
)

// Selector selects series of one metric. It may contain placeholders, and is immutable.
type Selector struct {
	metricName string
	matchers   []*labels.Matcher // without the name's
	// probeMatchers leave probes out. Only a SeriesScope adds them.
	probeMatchers []*labels.Matcher

	printOnce sync.Once // a query has a selector up to 15 times
	text      string
}

// ParseSelector parses a vector selector of a single metric. The error is a *TemplateError.
func ParseSelector(text string) (*Selector, error) {
	t, err := parseUserTemplate(text)
	if err != nil {
		return nil, err
	}
	whole := func(hint, format string, args ...any) error {
		return &TemplateError{Length: len(text), Hint: hint, Err: fmt.Errorf(format, args...)}
	}
	vector, ok := t.parsedExpr.(*parser.VectorSelector)
	if !ok {
		return nil, whole("remove rate() and sum(), or use a rule of kind query",
			"this must be a selector such as http_requests_total{code=\"500\"}, not an expression")
	}
	if vector.OriginalOffset != 0 || vector.OriginalOffsetExpr != nil || vector.Timestamp != nil || vector.StartOrEnd != 0 {
		return nil, whole("", "a selector can't have an offset or @")
	}
	s := &Selector{metricName: vector.Name}
	for _, m := range vector.LabelMatchers {
		if m.Name != model.MetricNameLabel {
			s.matchers = append(s.matchers, m)
			continue
		}
		if m.Type != labels.MatchEqual || len(findPlaceholderNames(m.Value)) > 0 {
			return nil, whole("write a rule for each metric", "the selector matches several metrics (%s)", m)
		}
		s.metricName = m.Value
	}
	if s.metricName == "" {
		return nil, whole("", "the selector has no metric name")
	}
	return s, nil
}

// ParseRequiredSelectorOption is ParseSelector for a required option. The error is a *rules.ConfigKeyError.
func ParseRequiredSelectorOption(key, text string) (*Selector, error) {
	if text == "" {
		return nil, &rules.ConfigKeyError{Key: key, Hint: "set it, or use a preset", Err: errors.New("is required")}
	}
	s, err := ParseSelector(text)
	return s, ToConfigKeyError(key, err)
}

// MetricName returns the metric's name.
func (s *Selector) MetricName() string { return s.metricName }

// Matchers returns the matchers, without that of the metric's name. They may contain placeholders.
func (s *Selector) Matchers() []*labels.Matcher { return slices.Clone(s.matchers) }

// WithMetricName returns the selector of another metric with the same matchers.
func (s *Selector) WithMetricName(metric string) *Selector {
	return &Selector{metricName: metric, matchers: s.matchers, probeMatchers: s.probeMatchers}
}

// HasMatcherFor reports whether the selector has a matcher for this label.
func (s *Selector) HasMatcherFor(label string) bool {
	return slices.ContainsFunc(s.matchers, func(m *labels.Matcher) bool { return m.Name == label })
}

// SelectsPlaceholderValue reports whether a matcher selects the value of $name. Matchers that exclude
// it don't count.
func (s *Selector) SelectsPlaceholderValue(name string) bool {
	return slices.ContainsFunc(s.matchers, func(m *labels.Matcher) bool {
		return isPositiveMatcher(m) && slices.Contains(findPlaceholderNames(m.Value), name)
	})
}

// OverridesDefaultMatcherFor reports whether the selector decides about this label, so that [select] adds
// nothing for it: by =, by a placeholder, or by =~".*", which explicitly selects everything.
func (s *Selector) OverridesDefaultMatcherFor(label string) bool {
	return slices.ContainsFunc(s.matchers, func(m *labels.Matcher) bool {
		return m.Name == label && (m.Type == labels.MatchEqual || isPositiveMatcher(m) && (m.Value == ".*" || len(findPlaceholderNames(m.Value)) > 0))
	})
}

func isPositiveMatcher(m *labels.Matcher) bool {
	return m.Type == labels.MatchEqual || m.Type == labels.MatchRegexp
}

// WithPlaceholderRenamed returns the selector with $other instead of $name.
func (s *Selector) WithPlaceholderRenamed(name, other string) *Selector {
	swapped := slices.Clone(s.matchers)
	for i, m := range swapped {
		value := placeholderOrDoubleDollarPattern.ReplaceAllStringFunc(m.Value, func(word string) string {
			if word == "$"+name {
				return "$" + other
			}
			return word
		})
		if value != m.Value {
			swapped[i] = labels.MustNewMatcher(m.Type, m.Name, value)
		}
	}
	return &Selector{metricName: s.metricName, matchers: swapped, probeMatchers: s.probeMatchers}
}

// WithDefaultMatchers adds matchers for labels that the selector doesn't decide about: see
// OverridesDefaultMatcherFor.
func (s *Selector) WithDefaultMatchers(more ...*labels.Matcher) *Selector {
	return s.withMatchers(slices.DeleteFunc(slices.Clone(more), func(m *labels.Matcher) bool { return s.OverridesDefaultMatcherFor(m.Name) })...)
}

func (s *Selector) withMatchers(more ...*labels.Matcher) *Selector {
	return &Selector{metricName: s.metricName, matchers: slices.Concat(s.matchers, more), probeMatchers: s.probeMatchers}
}

// WithDefaultRegexMatcher adds label =~ pattern, unless the selector has a matcher for the label. It
// panics if the pattern is invalid.
func (s *Selector) WithDefaultRegexMatcher(label, pattern string) *Selector {
	if s.HasMatcherFor(label) {
		return s
	}
	return s.withMatchers(labels.MustNewMatcher(labels.MatchRegexp, label, pattern))
}

// WithOnlyEqualMatchers keeps the matchers with =, which usually say whose the series are.
func (s *Selector) WithOnlyEqualMatchers() *Selector {
	return &Selector{metricName: s.metricName, matchers: slices.DeleteFunc(s.Matchers(), func(m *labels.Matcher) bool { return m.Type != labels.MatchEqual })}
}

// WithLabelPresent selects only series that have this label.
func (s *Selector) WithLabelPresent(label string) *Selector {
	return s.withMatchers(labels.MustNewMatcher(labels.MatchNotEqual, label, ""))
}

// String returns the selector as PromQL.
func (s *Selector) String() string {
	s.printOnce.Do(func() { s.text = s.print() })
	return s.text
}

func (s *Selector) print() string {
	vector := parser.VectorSelector{LabelMatchers: append(slices.Concat(s.matchers, s.probeMatchers), newEqualMatcher(model.MetricNameLabel, s.metricName))}
	if model.LegacyValidation.IsValidMetricName(s.metricName) {
		vector.Name = s.metricName // before the braces
	}
	return escapeUnicodeReplacementChars(vector.String())
}
