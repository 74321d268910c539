package rules

import (
	"cmp"
	"fmt"
	"slices"
)

// LoadTestSummary holds the results of a load test before the deployment.
type LoadTestSummary struct {
	File         string  `json:"file"` // path as in the plan; empty for evidence
	RequestCount float64 `json:"requests"`
	ErrorCount   float64 `json:"errors"`
	// LatencyQuantiles are in ascending order.
	LatencyQuantiles []LatencyQuantile `json:"slowest,omitempty"`
}

// LatencyQuantile says how long the given share of requests took at most.
type LatencyQuantile struct {
	Quantile float64 `json:"quantile"` // such as 0.99
	Seconds  float64 `json:"seconds"`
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
