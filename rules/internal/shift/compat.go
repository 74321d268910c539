package shift

import (
	"math"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/warmup"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// Other programs reach these names through compare.Distribution. The default rules don't use them.

// HistogramOf returns what the reader needs.
func HistogramOf(s *Source) *read.Histogram {
	return &read.Histogram{Selector: s.Selector, UnitsPerSecond: s.UnitsPerSecond, Quantiles: []float64{s.Quantile}, Slowdown: s.Factor}
}

// NewSurvey starts the survey for a deployment.
//
// Deprecated: A rule surveys its histogram by itself.
func (s *Source) NewSurvey(d rules.Deployment, _ bool) *Survey {
	source := read.Source{Prometheus: s.PrometheusName, Interval: time.Minute, Scope: s.Scope, Histogram: HistogramOf(s), Depth: read.WholePast}
	return &Survey{Source: s, reader: read.NewReader(source, d, time.Time{})}
}

// IsDone reports whether there are no more requests.
func (s *Survey) IsDone() bool { return s.reader == nil }

// Request returns what to query next.
func (s *Survey) Request() (request rules.BaselineRequest) {
	if !s.IsDone() {
		request, _ = s.reader.NextRequest()
	}
	return request
}

// Learn takes the results of Request.
func (s *Survey) Learn(results [][]rules.QueryResult, excluded []rules.TimeRange) {
	s.reader.Learn(results, picture.PeriodsOf(excluded))
	if _, hasMore := s.reader.NextRequest(); !hasMore {
		*s = *SurveyOf(s.Source, s.reader.TakePast())
	}
}

//nolint:staticcheck // released names need it
func (s *Survey) durationsOf(arm promql.ComparisonArm) promql.Durations {
	return promql.Durations{Scope: s.Scope, Selector: s.Selector, Arm: arm, IsNative: s.IsNative}
}

// Requests counts all requests.
func (s *Survey) Requests(arm promql.ComparisonArm, by []string) string {
	if s.IsNative || s.mean > 0 {
		return s.durationsOf(arm).CounterExpr("_count", by)
	}
	return s.durationsOf(arm).BucketCounterExpr(math.Inf(1), by)
}

// MeasureOfTail counts the requests beyond an edge. ok is false if no bucket holds them.
func (s *Survey) MeasureOfTail(seconds float64) (m warmup.Measure, ok bool) {
	return warmup.Measure{CountsGood: true, Counter: func(arm promql.ComparisonArm, by []string) string {
		return s.durationsOf(arm).BucketCounterExpr(seconds*s.UnitsPerSecond, by)
	}}, seconds > 0
}

// MeasureOfMean sums the durations. ok is false if the usual mean is unknown.
func (s *Survey) MeasureOfMean() (m warmup.Measure, ok bool) {
	return warmup.Measure{UsualMean: s.mean * s.UnitsPerSecond, Counter: func(arm promql.ComparisonArm, by []string) string {
		return s.durationsOf(arm).CounterExpr("_sum", by)
	}}, s.mean > 0
}
