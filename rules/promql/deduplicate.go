package promql

import (
	"fmt"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
)

// deduplicatedExpr merges the series that several replicas of an exporter have of the same thing.
func (s Series) deduplicatedExpr() string {
	return fmt.Sprintf("max without (instance,pod) (%s)", s.valuesExpr())
}

// DeduplicatedSumExpr returns the sum of the series' values, without duplicates from replicas of
// the exporter.
//
// Deprecated: No rule uses it. It counts an image once for each workload.
func (s Series) DeduplicatedSumExpr() string { return fmt.Sprintf("sum(%s)", s.deduplicatedExpr()) }

// DeduplicatedSumByExpr is DeduplicatedSumExpr for each value of the labels.
//
// Deprecated: No rule uses it. It counts an image once for each workload.
func (s Series) DeduplicatedSumByExpr(by []string) string {
	quoted := make([]string, len(by))
	for i, label := range by {
		quoted[i] = quoteLabelIfNeeded(label)
	}
	return fmt.Sprintf("sum by (%s) (%s)", strings.Join(quoted, ","), s.deduplicatedExpr())
}

// SumOfExcessOverOtherSeriesExpr returns by how much the sum increased since before. Only values of the label with
// an increase count.
//
// Deprecated: No rule uses it. It counts an image once for each workload.
func (s Series) SumOfExcessOverOtherSeriesExpr(before Series, label string) string {
	now := fmt.Sprintf("sum by (%s) (%s)", quoteLabelIfNeeded(label), s.deduplicatedExpr())
	then := fmt.Sprintf("sum by (%s) (%s)", quoteLabelIfNeeded(label), before.deduplicatedExpr())
	return fmt.Sprintf("sum(clamp_min(%s - %s, 0) or %s)", now, then, now)
}

// SumOfSeriesNotInOtherSeriesExpr returns the sum of the series whose value of the label is new: no
// series of before above zero has it.
//
// Deprecated: No rule uses it. It counts an image once for each workload.
func (s Series) SumOfSeriesNotInOtherSeriesExpr(before Series, label string) string {
	return fmt.Sprintf("sum(%s unless on (%s) (%s > 0))", s.deduplicatedExpr(), quoteLabelIfNeeded(label), before.deduplicatedExpr())
}

// PositiveSeriesWithoutLabelCountExpr returns how many series above zero lack the label, in s and in others together.
//
// Deprecated: No rule uses it. It counts an image once for each workload.
func (s Series) PositiveSeriesWithoutLabelCountExpr(others Series, label string) string {
	lacking := labels.MustNewMatcher(labels.MatchEqual, label, "")
	s.selector, others.selector = s.selector.withMatchers(lacking), others.selector.withMatchers(lacking)
	return fmt.Sprintf("count((%s) > 0 or (%s) > 0)", s.valuesExpr(), others.valuesExpr())
}
