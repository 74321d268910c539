package course

import (
	"math"

	"gonum.org/v1/gonum/mathext"
)

// findSlowdown returns Claim.Slowdown.
func (v *view) findSlowdown(now, usual tally, quantile float64) (most float64) {
	const median = 0.5
	if was := meanDuration(usual); was.Sum > 0 && now.timed > 0 {
		most = meanDuration(now).Mean() / was.Mean() / (1 + FewDeviations/math.Sqrt(float64(now.timed)))
	}
	for _, q := range []float64{median, quantile} {
		is, was := v.estimateQuantile(now, q, -FewDeviations), v.estimateQuantile(usual, q, 0)
		if was > 0 && !math.IsInf(was, 1) {
			most = max(most, is/was)
		}
	}
	return most
}

// estimateQuantile takes durations for log-normal within a bucket. A straight line would put them far too high in a wide one.
// It is moved by some standard deviations, and is 0 without buckets.
func (v *view) estimateQuantile(t tally, q, deviations float64) float64 {
	count := float64(t.bucketed)
	if count < MinRequests || len(v.edges) == 0 || q <= 0 {
		return 0
	}
	toDeviations := func(share float64) float64 { return mathext.NormalQuantile(min(1-0.5/count, max(0.5/count, share))) }
	below := func(edge int) float64 { return toDeviations(1 - aboveEdge(edge)(t).Mean()) }
	wanted := toDeviations(q + deviations*math.Sqrt(q*(1-q)/count))
	for i, edge := range v.edges {
		switch {
		case below(i) < wanted:
		case i == 0 || v.edges[i-1] <= 0:
			return edge
		default:
			return v.edges[i-1] * math.Pow(edge/v.edges[i-1], (wanted-below(i-1))/(below(i)-below(i-1)))
		}
	}
	return math.Inf(1)
}
