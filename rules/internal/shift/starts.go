package shift

import (
	"math"

	"github.com/bakewatch/bakewatch/rules/internal/warmup"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// Requests counts all requests.
func (s *Survey) Requests(arm promql.ComparisonArm, by []string) string {
	if s.IsNative || s.whole.mean > 0 || s.hasRanges {
		return s.durationsOf(arm).CounterExpr("_count", by)
	}
	return s.durationsOf(arm).BucketCounterExpr(math.Inf(1), by)
}

// MeasureOfTail counts the requests beyond an edge. ok is false if no bucket holds them.
func (s *Survey) MeasureOfTail(seconds float64) (m warmup.Measure, ok bool) {
	return warmup.Measure{CountsGood: true, Counter: func(arm promql.ComparisonArm, by []string) string {
		return s.durationsOf(arm).BucketCounterExpr(seconds*s.UnitsPerSecond, by)
	}}, seconds > 0 && !s.hasRanges
}

// MeasureOfMean sums the durations. ok is false if the usual mean is unknown.
func (s *Survey) MeasureOfMean() (m warmup.Measure, ok bool) {
	return warmup.Measure{UsualMean: s.whole.mean * s.UnitsPerSecond, Counter: func(arm promql.ComparisonArm, by []string) string {
		return s.durationsOf(arm).CounterExpr("_sum", by)
	}}, s.whole.mean > 0
}
