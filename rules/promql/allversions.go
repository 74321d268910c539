package promql

import (
	"fmt"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/rules"
)

// SeriesOfAllVersions returns the series of the whole service, even if the selector has a matcher such as v="$version".
// It also returns the label that holds the version, or "".
func (s SeriesScope) SeriesOfAllVersions(selector *Selector) (all Series, versionLabel string) {
	selector, versionLabel = s.ofService(selector), s.versionLabel
	selector.matchers = slices.DeleteFunc(selector.matchers, func(m *labels.Matcher) bool {
		if m.Value == "$version" {
			versionLabel = m.Name
		}
		return m.Value == "$version" || m.Value == "$slot" || m.Value == "$cohort"
	})
	return Series{selector: selector, ignoresRenames: true}, versionLabel
}

// IncreaseByLabelExpr is SummedIncreaseExpr for each value of the label, or for all series if the label is "".
func (s Series) IncreaseByLabelExpr(label string, span rules.Duration) string {
	if label == "" {
		return s.SummedIncreaseExpr(span)
	}
	return fmt.Sprintf("sum by (%s) (%s)", quoteLabelIfNeeded(label), s.increaseExpr(span))
}

// AnyIncreaseExpr has a result only if a series increased during the span. That includes series that have ended since.
func (s Series) AnyIncreaseExpr(span rules.Duration) string {
	return fmt.Sprintf("%s or %s > 0", s.AnyEstimatedIncreaseExpr(span), s.SummedIncreaseExpr(span))
}

// AnyEstimatedIncreaseExpr is the cheap part of AnyIncreaseExpr. It misses the first value of a series.
func (s Series) AnyEstimatedIncreaseExpr(span rules.Duration) string {
	return fmt.Sprintf("sum(%s%s) > 0", s.eventCountExpr(fmt.Sprintf("increase(%s[%s])", s.selector, span)), s.versionFilterSetOperators)
}

// HistogramCountsExpr applies buildExpr to the counters of a histogram's observations, native or else classic.
// The series have the histogram's name without a suffix.
func (s Series) HistogramCountsExpr(buildExpr func(Series) string) string {
	native, classic := s, s
	native.isNativeHistogram, native.ignoresRenames = true, true
	classic.selector = s.selector.WithMetricName(s.selector.MetricName() + "_count")
	return fmt.Sprintf("(%s) or (%s)", buildExpr(native), buildExpr(classic))
}

func (s Series) eventCountExpr(valueExpr string) string {
	if s.isNativeHistogram {
		return "histogram_count(" + valueExpr + ")"
	}
	return valueExpr
}

// EventSumExpr is SumExpr for a counter, also within HistogramCountsExpr.
//
// Deprecated: No built-in rule needs it any more.
func (s Series) EventSumExpr() string { return "sum(" + s.eventCountExpr(s.valuesExpr()) + ")" }
