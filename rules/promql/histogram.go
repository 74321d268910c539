package promql

import (
	"fmt"
	"strconv"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/rules"
)

// HistogramSeries is a classic or native histogram. Instances may differ: those with a native histogram
// count by it, because it is exact at any limit, and the others by their classic buckets.
//
// Deprecated: Its queries are costly. Build a rule with latency.Options instead.
type HistogramSeries struct {
	classicBucketSeries Series // of instances without a native histogram
	totalBucket         Series // le="+Inf"
	nativeSeries        Series
}

// totalBucketMatcher also takes buckets with vmrange instead of le. They are plain counters, so each is its own total.
var totalBucketMatcher = labels.MustNewMatcher(labels.MatchRegexp, "le", `\+Inf|`)

// HistogramOfArm returns the arm's histogram. The selector has its name without _bucket.
//
// Deprecated: See HistogramSeries.
func (s SeriesScope) HistogramOfArm(selector *Selector, a ComparisonArm) HistogramSeries {
	buckets := selector.WithMetricName(selector.MetricName() + "_bucket")
	h := HistogramSeries{
		classicBucketSeries: s.SeriesOfArm(buckets, a),
		totalBucket:         s.SeriesOfArm(buckets.WithDefaultMatchers(totalBucketMatcher), a).withProbes(),
		nativeSeries:        s.SeriesOfArm(selector, a),
	}
	h.classicBucketSeries.versionFilterSetOperators += fmt.Sprintf(" unless ignoring (le) histogram_count(%s%s)", h.nativeSeries.selector.withProbes(), formatOffsetModifier(a.TimeOffset))
	return h
}

// ClassicQuantileExpr returns the quantile of the classic histogram over the span, by linear
// interpolation.
//
// Deprecated: No rule of Bakewatch sends this query anymore.
func (h HistogramSeries) ClassicQuantileExpr(q float64, span rules.Duration) string {
	return fmt.Sprintf("histogram_quantile(%s, sum by (le) (increase(%s[%s])%s))",
		strconv.FormatFloat(q, 'g', -1, 64), h.classicBucketSeries.selector, span, h.classicBucketSeries.versionFilterSetOperators)
}

// SummedBucketIncreaseExpr returns the exact increase of the classic buckets over the interval, by le. Only
// the last bucket can tell if a series was reset: another may already be higher than before.
func (h HistogramSeries) SummedBucketIncreaseExpr(interval rules.Duration) string {
	return fmt.Sprintf("sum by (le, vmrange) (%s)", h.bucketIncreaseExpr(interval))
}

func (h HistogramSeries) bucketIncreaseExpr(interval rules.Duration) string {
	buckets := counterIncreaseBuilder{valueExprAt: h.classicBucketSeries.lastValueExpr, totalCountExprAt: h.totalBucket.lastValueExpr, vectorMatchingClause: " ignoring (le)", resetThresholdExpr: "0"}
	return h.classicBucketSeries.appendVersionFilterSetOperators(buckets.increaseExpr(interval))
}

// SeriesPerBucketExpr returns how many series each classic bucket has, by le.
//
// Deprecated: No rule of Bakewatch sends this query anymore.
func (h HistogramSeries) SeriesPerBucketExpr() string {
	return fmt.Sprintf("count by (le, vmrange) (%s%s)", h.classicBucketSeries.lastValueExpr(maxLastValueAge, 0), h.classicBucketSeries.versionFilterSetOperators)
}

// SummedNativeIncreaseExpr returns how many observations the native histogram had during the interval.
//
// Deprecated: No rule of Bakewatch sends this query anymore.
func (h HistogramSeries) SummedNativeIncreaseExpr(interval rules.Duration) string {
	return fmt.Sprintf("sum(%s)", h.nativeIncreaseExpr(interval))
}

func (h HistogramSeries) nativeIncreaseExpr(interval rules.Duration) string {
	all := counterIncreaseBuilder{valueExprAt: h.nativeObservationCountExpr, totalCountExprAt: h.nativeCountWithProbesExpr, resetThresholdExpr: "0"}
	return h.nativeSeries.appendVersionFilterSetOperators(all.increaseExpr(interval))
}

// SummedNativeWithinLimitIncreaseExpr returns how many observations up to the limit the native histogram had
// during the interval, interpolated within a bucket. Rounding errors may make it slightly negative,
// which is not a reset.
//
// Deprecated: No rule of Bakewatch sends this query anymore.
func (h HistogramSeries) SummedNativeWithinLimitIncreaseExpr(limit float64, interval rules.Duration) string {
	return fmt.Sprintf("sum(%s)", h.nativeWithinLimitIncreaseExpr(limit, interval))
}

func (h HistogramSeries) nativeWithinLimitIncreaseExpr(limit float64, interval rules.Duration) string {
	edge := strconv.FormatFloat(limit, 'g', -1, 64)
	fast := func(span string, ago rules.Duration) string {
		all := h.nativeObservationCountExpr(span, ago)
		share := fmt.Sprintf("histogram_fraction(-Inf, %s, %s)", edge, h.nativeSeries.withProbes().lastValueExpr(span, ago))
		// Without observations, the fraction is NaN and the count 0.
		return fmt.Sprintf("(%s * %s >= 0 or %s)", all, share, all)
	}
	within := counterIncreaseBuilder{valueExprAt: fast, totalCountExprAt: h.nativeCountWithProbesExpr, resetThresholdExpr: "-0.5"}
	return h.nativeSeries.appendVersionFilterSetOperators(within.increaseExpr(interval))
}

// NativeSeriesCountExpr returns the number of series of the native histogram.
//
// Deprecated: No rule of Bakewatch sends this query anymore.
func (h HistogramSeries) NativeSeriesCountExpr() string {
	return fmt.Sprintf("count(%s%s)", h.nativeObservationCountExpr(maxLastValueAge, 0), h.nativeSeries.versionFilterSetOperators)
}

func (h HistogramSeries) nativeCountWithProbesExpr(span string, ago rules.Duration) string {
	return fmt.Sprintf("histogram_count(%s)", h.nativeSeries.withProbes().lastValueExpr(span, ago))
}

func (h HistogramSeries) nativeObservationCountExpr(span string, ago rules.Duration) string {
	return fmt.Sprintf("histogram_count(%s)", h.nativeSeries.lastValueExpr(span, ago))
}
