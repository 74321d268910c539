package routes

import (
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// Source is where a rule counts: failed requests in counters, or slow ones in a histogram.
type Source struct {
	Requests *promql.Selector // the counter, or the histogram without _bucket
	// SumFailed returns PromQL of the form sum(…), whose first selector has the failed requests. The default rules need none.
	SumFailed func(scope promql.SeriesScope, arm promql.ComparisonArm, step rules.Duration) promql.Expr
	// CountsAs is for requests that are bad without failing, such as "slow".
	CountsAs       string
	UnitsPerSecond float64 // of a histogram
	FixedCutoff    float64 // in seconds; 0: it is learned
}

func (s *Source) isHistogram() bool { return s.SumFailed == nil && s.UnitsPerSecond > 0 }

func (s *Source) measure() picture.Measure {
	if s.isHistogram() {
		return picture.SlowRequests
	}
	return picture.Errors
}
