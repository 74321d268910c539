package promql

import (
	"fmt"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
)

// MaxResetsInHalfAnHour is how often a counter may fall. A process in a crash loop restarts about ten times,
// because Kubernetes waits longer each time, up to 5 minutes. A gauge, a recorded rate, or several processes
// behind one address fall far more often.
const MaxResetsInHalfAnHour = 12

// ExampleSeriesExpr returns one series, with all its labels, for each combination of values of the named ones.
func (s Series) ExampleSeriesExpr(labelNames []string) string {
	quoted := make([]string, len(labelNames))
	for i, name := range labelNames {
		quoted[i] = quoteLabelIfNeeded(name)
	}
	return fmt.Sprintf("topk by (%s) (1, %s)", strings.Join(quoted, ", "), s.valuesExpr())
}

// LabelsWithRequiredValue returns the labels that must have certain values to be selected: code for code=~"5..".
// A matcher that only asks if the label is there doesn't count: some labels, such as error_type, appear with
// the first error.
func (s *Selector) LabelsWithRequiredValue() []string {
	var names []string
	for _, m := range s.matchers {
		isAnyValueSelected := m.Matches("") || isRegexMatcher(m) && m.Matches("any value")
		if isPositiveMatcher(m) && !isAnyValueSelected && len(findPlaceholderNames(m.Value)) == 0 {
			names = append(names, m.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// AcceptsLabelValue reports whether no matcher excludes this value of the label.
func (s *Selector) AcceptsLabelValue(label, value string) bool {
	return !slices.ContainsFunc(s.matchers, func(m *labels.Matcher) bool { return m.Name == label && !m.Matches(value) })
}
