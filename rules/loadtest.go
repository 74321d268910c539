package rules

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/rules/quantity"
)

// LoadTestSummary holds the results of a load test before the deployment.
type LoadTestSummary struct {
	File         string  `json:"file"` // path as in the plan; empty for evidence
	RequestCount float64 `json:"requests"`
	ErrorCount   float64 `json:"errors"`
	// LatencyQuantiles are in ascending order.
	LatencyQuantiles []LatencyQuantile `json:"slowest,omitempty"`
	// IsReported means that it came with the version, and not with the plan.
	IsReported bool `json:"reported,omitempty"`
}

// IsTooSmall reports whether a reported load test has too few requests to be a baseline.
func (s LoadTestSummary) IsTooSmall() bool { return s.IsReported && s.RequestCount < 100 }

// WithReportedLoadTest returns the plan for a version with these results. Rules that compare with
// load-test and name no file get the largest load test that passed. The plan isn't changed, and is only copied if needed.
func (p *Plan) WithReportedLoadTest(results []TestResult) *Plan {
	needsLoadTest := func(r RuleSpec) bool {
		return r.LoadTestSummary == nil && slices.Contains(r.ControlGroups, ControlLoadTest)
	}
	var largest LoadTestSummary
	for _, r := range results {
		if r.HasPassed && r.LoadTest != nil && r.LoadTest.RequestCount >= largest.RequestCount {
			largest = *r.LoadTest
		}
	}
	if largest.RequestCount == 0 || !slices.ContainsFunc(p.Rules, needsLoadTest) {
		return p
	}
	plan := *p
	plan.Rules, largest.IsReported = slices.Clone(p.Rules), true
	for i, r := range plan.Rules {
		if needsLoadTest(r) {
			plan.Rules[i].LoadTestSummary = &largest
		}
	}
	return &plan
}

// LatencyQuantile says how long the given share of requests took at most.
type LatencyQuantile struct {
	Quantile float64 `json:"quantile"` // such as 0.99
	Seconds  float64 `json:"seconds"`
}

// Describe returns text such as "1,000 requests, 2 errors, p90 120ms".
func (s LoadTestSummary) Describe() string {
	text := quantity.FormatCountWithNoun(s.RequestCount, "requests") + ", " + quantity.FormatCountWithNoun(s.ErrorCount, "errors")
	for _, q := range s.LatencyQuantiles {
		text += fmt.Sprintf(", p%s %s", quantity.Format(100*q.Quantile, quantity.UnitNone), quantity.Format(q.Seconds, quantity.UnitSeconds))
	}
	return text
}

// SortAndCheck sorts the quantiles and refuses impossible numbers.
func (s LoadTestSummary) SortAndCheck() error {
	const maxRequests = 1e15
	slices.SortFunc(s.LatencyQuantiles, func(a, b LatencyQuantile) int {
		return cmp.Or(cmp.Compare(a.Quantile, b.Quantile), cmp.Compare(a.Seconds, b.Seconds))
	})
	if !(s.RequestCount >= 1) || s.RequestCount > maxRequests || !(s.ErrorCount >= 0) || s.ErrorCount > s.RequestCount {
		return fmt.Errorf("%v errors in %v requests are impossible", s.ErrorCount, s.RequestCount)
	}
	for i, q := range s.LatencyQuantiles {
		if !(q.Seconds > 0 && q.Quantile > 0 && q.Quantile < 1) || i > 0 && q.Seconds < s.LatencyQuantiles[i-1].Seconds {
			return fmt.Errorf("%vs are impossible for the %v quantile", q.Seconds, q.Quantile)
		}
	}
	return nil
}

// MaxShareSlowerThan returns an upper bound for the share of requests that took longer than the limit,
// in seconds. It is unknown (ok is false) if all known quantiles are above the limit.
func (s LoadTestSummary) MaxShareSlowerThan(limit float64) (share float64, ok bool) {
	for _, q := range s.LatencyQuantiles {
		if q.Seconds <= limit {
			share, ok = 1-q.Quantile, true
		}
	}
	return share, ok
}

// LatencyAtQuantile returns the latency at this quantile or, if it is unknown, at the next higher
// one.
func (s LoadTestSummary) LatencyAtQuantile(quantile float64) (seconds float64, ok bool) {
	for _, q := range s.LatencyQuantiles {
		if q.Quantile >= quantile-1e-9 {
			return q.Seconds, true
		}
	}
	return 0, false
}
