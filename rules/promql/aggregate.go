package promql

import (
	"fmt"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
)

// AggregatedExpr applies an operator such as max to the series that agree in these labels.
func (s Series) AggregatedExpr(operator string, by ...string) string {
	return aggregate(operator, s.valuesExpr(), by)
}

// SummedOverTimeExpr adds up OverTimeExpr for the series that agree in these labels.
func (s Series) SummedOverTimeExpr(function string, span rules.Duration, by ...string) string {
	return aggregate("sum", s.OverTimeExpr(function, span), by)
}

func aggregate(operator, expr string, by []string) string {
	quoted := make([]string, len(by))
	for i, name := range by {
		quoted[i] = quoteLabelIfNeeded(name)
	}
	return fmt.Sprintf("%s by (%s) (%s)", operator, strings.Join(quoted, ", "), expr)
}

// OverTimeExpr applies a function such as resets to the last span of each series.
func (s Series) OverTimeExpr(function string, span rules.Duration) string {
	return fmt.Sprintf("%s(%s[%s]%s)%s", function, s.selector, span, formatOffsetModifier(s.timeOffset), s.versionFilterSetOperators)
}

// Parts returns the selector, and the set operators that narrow it to a version, if it needs any.
func (s Series) Parts() (selector *Selector, filter string) {
	return s.selector, s.versionFilterSetOperators
}
