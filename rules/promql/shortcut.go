package promql

import (
	"fmt"
	"math"
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// Expr is a template, and its shortcut if it has one: see rules.Query.
type Expr struct{ Template, Shortcut string }

// IsShortcutValid reports whether the samples of a shortcut are those of its query.
func IsShortcutValid(samples []rules.Sample) bool {
	return !slices.ContainsFunc(samples, func(s rules.Sample) bool { return math.IsInf(s.Value, 0) || math.IsNaN(s.Value) })
}

// steadyIncreaseExpr returns the increase of each series that was there at both ends of the interval, and wasn't reset.
// Any other series of the last minutes is infinite. NaN wouldn't do, because VictoriaMetrics drops it.
func (s Series) steadyIncreaseExpr(interval rules.Duration) string {
	now, before := formatOffsetModifier(s.timeOffset), formatOffsetModifier(s.timeOffset+interval)
	return s.appendVersionFilterSetOperators(fmt.Sprintf("(%[1]s%[2]s - %[1]s%[3]s) >= 0 or %[4]s", s.selector, now, before, s.infinityIfPresentExpr()))
}

func (s Series) infinityIfPresentExpr() string {
	return fmt.Sprintf("count_over_time(%s[%s]%s) * +Inf", s.selector, maxLastValueAge, formatOffsetModifier(s.timeOffset))
}

// SummedIncrease is SummedIncreaseExpr with a shortcut, which reads each series 3 times instead of 15.
func (s Series) SummedIncrease(interval rules.Duration) Expr {
	return Expr{s.SummedIncreaseExpr(interval), fmt.Sprintf("sum(%s)", s.steadyIncreaseExpr(interval))}
}
