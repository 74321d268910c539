package promql

import (
	"fmt"

	"github.com/bakewatch/bakewatch/rules"
)

// EstimatedIncreaseExpr returns Prometheus' own estimate of the increase over a window that ended some time
// ago, summed over all series. It is much cheaper than SummedIncreaseExpr, but misses the first value
// of new series. histogramSuffix is "_sum" or "_count" of a classic or native histogram, and empty for a counter.
func (s Series) EstimatedIncreaseExpr(histogramSuffix string, window, ago rules.Duration) string {
	period := fmt.Sprintf("[%s]%s", window, formatOffsetModifier(s.timeOffset+ago))
	expr := fmt.Sprintf("sum(increase(%s%s))", s.selector.WithMetricName(s.selector.MetricName()+histogramSuffix), period)
	if histogramSuffix != "" {
		expr += fmt.Sprintf(" or sum(histogram%s(increase(%s%s)))", histogramSuffix, s.selector, period)
	}
	return expr
}
