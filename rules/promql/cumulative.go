package promql

import (
	"fmt"
	"regexp"
	"strconv"

	"github.com/prometheus/prometheus/model/labels"
)

// CounterExpr returns the _count or the _sum as it stands, not its increase.
func (d Durations) CounterExpr(suffix string, by []string) string {
	return sumExprBy(by, d.part(suffix, d.series(suffix).valuesExpr()))
}

// BucketCounterExpr is CounterExpr for the observations up to an edge, in the histogram's unit.
func (d Durations) BucketCounterExpr(edge float64, by []string) string {
	s := d.series("_bucket")
	if d.IsNative {
		return sumExprBy(by, fmt.Sprintf("histogram_count(%[1]s) * histogram_fraction(-Inf, %[2]g, %[1]s) >= 0", s.valuesExpr(), edge))
	}
	// Libraries write 1 or 1.0, and a change of unit may have left a rounding error.
	exact, rounded := strconv.FormatFloat(edge, 'g', -1, 64), strconv.FormatFloat(edge, 'g', 12, 64)
	pattern := regexp.QuoteMeta(exact) + "|" + regexp.QuoteMeta(rounded) + "|" + regexp.QuoteMeta(rounded+".0")
	s.selector = s.selector.withMatchers(labels.MustNewMatcher(labels.MatchRegexp, "le", pattern))
	return s.AggregatedExpr("sum", by...)
}
