package promql

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// Durations builds queries for the shape of a histogram or summary. Shares and means need no exact counts, so these queries
// skip the first value of a series, and are much cheaper than those of HistogramSeries.
//
// Deprecated: Build a rule with latency.Options instead.
type Durations struct {
	Scope    SeriesScope
	Selector *Selector // without a suffix
	Arm      ComparisonArm
	IsNative bool
	// NativeEdges are where a native histogram is cut into classic buckets, in its own unit.
	NativeEdges []float64
}

func (d Durations) series(suffix string) Series {
	if d.IsNative {
		suffix = ""
	}
	return d.Scope.SeriesOfArm(d.Selector.WithMetricName(d.Selector.MetricName()+suffix), d.Arm)
}

// part returns the _count or the _sum of an expression over series(suffix).
func (d Durations) part(suffix, expr string) string {
	if d.IsNative {
		return "histogram" + suffix + "(" + expr + ")"
	}
	return expr
}

func (d Durations) increase(suffix string, span time.Duration) string {
	return d.series(suffix).OverTimeExpr("increase", rules.Duration(span))
}

func sumExprBy(by []string, expr string) string {
	quoted := make([]string, len(by))
	for i, name := range by {
		quoted[i] = quoteLabelIfNeeded(name)
	}
	return fmt.Sprintf("sum by (%s) (%s)", strings.Join(quoted, ", "), expr)
}

// NativeSeriesExpr counts the series that ended the span as a native histogram.
//
// Deprecated: No rule of Bakewatch sends this query anymore.
func (d Durations) NativeSeriesExpr(span time.Duration) string {
	return fmt.Sprintf("count(histogram_count(%s))", d.series("").OverTimeExpr("last_over_time", rules.Duration(span)))
}

// NativeQuantileExpr returns a quantile of the span.
//
// Deprecated: No rule of Bakewatch sends this query anymore.
func (d Durations) NativeQuantileExpr(q float64, span time.Duration) string {
	return fmt.Sprintf("histogram_quantile(%g, sum(%s))", q, d.increase("", span))
}

// CountAndSumExprs returns the observations of the span and their sum, for at most so many groups.
//
// Deprecated: No rule of Bakewatch sends this query anymore.
func (d Durations) CountAndSumExprs(span time.Duration, by []string, limit int) (exprs []string) {
	for _, suffix := range []string{"_count", "_sum"} {
		expr := sumExprBy(by, d.part(suffix, d.increase(suffix, span)))
		if len(by) > 0 {
			expr = fmt.Sprintf("topk(%d, %s)", limit, expr)
		}
		exprs = append(exprs, expr)
	}
	return exprs
}

// BucketsExpr returns the observations of the span by le or vmrange.
//
// Deprecated: No rule of Bakewatch sends this query anymore.
func (d Durations) BucketsExpr(span time.Duration, by []string) string {
	if d.IsNative {
		return d.cutIntoBuckets(sumExprBy(by, d.increase("", span)), "")
	}
	return sumExprBy(slices.Concat(by, []string{"le", "vmrange"}), d.increase("_bucket", span))
}

// cutIntoBuckets takes the counts from countExpr, if that is set.
func (d Durations) cutIntoBuckets(histograms, countExpr string) string {
	if countExpr == "" {
		countExpr = d.part("_count", histograms)
	}
	expr := fmt.Sprintf(`label_replace(%s, "le", "+Inf", "", "")`, countExpr)
	for _, edge := range d.NativeEdges {
		expr += fmt.Sprintf(` or label_replace((%s) * histogram_fraction(-Inf, %g, %s), "le", "%g", "", "")`, countExpr, edge, histograms, edge)
	}
	return expr
}

// StepExprs returns the count and the sum of one interval, and the buckets of a native histogram. Only the count tells a
// reset: a sum also falls after a negative observation, and must not count with its whole value then.
//
// Deprecated: No rule of Bakewatch sends this query anymore.
func (d Durations) StepExprs(interval rules.Duration, by []string) []string {
	change := func(s Series) string {
		return fmt.Sprintf("(%s%s - %s%s)", s.selector, formatOffsetModifier(s.timeOffset), s.selector.withProbes(), formatOffsetModifier(s.timeOffset+interval))
	}
	counts, sums := d.series("_count"), change(d.series("_sum").withProbes())
	count := counts.appendVersionFilterSetOperators(d.part("_count", change(counts)) + " >= 0")
	exprs := []string{sumExprBy(by, count), sumExprBy(by, fmt.Sprintf("%s and (%s)", d.part("_sum", sums), count))}
	if d.IsNative {
		exprs = append(exprs, sumExprBy([]string{"le"}, d.cutIntoBuckets(sums, "("+count+") > 0")))
	}
	return exprs
}
