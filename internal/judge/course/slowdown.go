package course

import (
	"cmp"
	"math"

	"github.com/bakewatch/bakewatch/rules"
	"gonum.org/v1/gonum/mathext"
)

const middleQuantile, tailQuantile = 0.5, 0.99

// mildTail is how far an estimated quantile grows in a mild slowdown. Within a wide bucket, the estimate can be off by a fifth.
const mildTail = 1.5

// findSlowdown returns Claim.Slowdown.
func (v *view) findSlowdown(now, usual tally, quantile float64) (most float64) {
	most = findSlowdownOfMean(now, usual)
	for _, q := range []float64{middleQuantile, quantile} {
		is, was := v.estimateQuantile(now, q, -FewDeviations), v.estimateQuantile(usual, q, 0)
		if was > 0 && !math.IsInf(was, 1) {
			most = max(most, is/was)
		}
	}
	return most
}

// findSlowdownOfMean allows for chance. It is 0 without a mean.
func findSlowdownOfMean(now, usual tally) float64 {
	was := meanDuration(usual)
	if was.Sum <= 0 || now.timed <= 0 {
		return 0
	}
	return meanDuration(now).Mean() / was.Mean() / (1 + FewDeviations/math.Sqrt(float64(now.timed)))
}

// isMild returns Claim.IsMild. It goes by the mean, which no edge of a bucket moves.
func (v *view) isMild(now, usual tally, quantile float64) bool {
	growthOf := func(q float64) float64 {
		was := v.estimateQuantile(usual, q, 0)
		if was == 0 || math.IsInf(was, 1) {
			return 0
		}
		return min(v.estimateQuantile(now, q, -FewDeviations), v.edges[len(v.edges)-1]) / was
	}
	bulk := cmp.Or(findSlowdownOfMean(now, usual), growthOf(middleQuantile))
	return bulk > 0 && bulk < rules.DefaultRegressionMargin.Factor && growthOf(max(quantile, tailQuantile)) < mildTail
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
