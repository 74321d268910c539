package read

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// quantileStep is short enough to leave out a bad version, and long enough for the tail of a quiet service.
	quantileStep = 10 * time.Minute
)

// readNativeEdges chooses where to cut a native histogram: at its usual tail, at its middle, and a bit above that.
func (h *history) readNativeEdges() {
	if !h.layout.isNative || len(h.Histogram.Quantiles) == 0 {
		return
	}
	const median = 0.5
	all := aggregate("sum", nil, h.all(h.Histogram.Selector).ofUsers(h.layout.durations.seenRouteLabels).over("increase", quantileStep))
	seen := map[float64][]float64{}
	var feeds []feed
	for _, q := range union(h.Histogram.Quantiles, []float64{median}) {
		feeds = append(feeds, feed{expr: fmt.Sprintf("histogram_quantile(%g, %s)", q, all), add: func(one rules.Sample) {
			if one.Value > 0 && isAmount(one.Value) {
				seen[q] = append(seen[q], one.Value)
			}
		}})
	}
	queries, end := h.join(feeds), h.surelyBefore()
	add := func(at time.Time, results []rules.QueryResult) {
		for i := range queries {
			h.gaps.add(aboutNative, results[i].Err)
			if h.periods.Mark(at, quantileStep).IsHealthy() {
				queries[i].deliver(results[i].Samples)
			}
		}
	}
	day := newPass(expand(queries), end.Add(-picture.Day), end, quantileStep, add)
	day.limit(h.layout.sizes[aboutNative].series, 1)
	last := newInstantPass(day.queries, end, func(results []rules.QueryResult) { add(end, results) })
	last.done = func() {
		if len(seen[median]) == 0 {
			return
		}
		perSecond := h.unitsPerSecond()
		usual := roundUp(rank(seen[median], 0.5), 2)
		edges := []float64{usual / perSecond, roundUp(max(usual*h.Histogram.Slowdown, usual+picture.LeastSlowdown*perSecond), 2) / perSecond}
		for _, q := range h.Histogram.Quantiles {
			edges = append(edges, roundUp(cmp.Or(rank(seen[q], 0.75), usual), 1)/perSecond)
		}
		h.layout.nativeEdges = union(edges)
	}
	h.passes = append(h.passes, day, last)
}

// roundUp returns an edge that a native histogram has. It keeps the powers of two when its resolution changes.
func roundUp(x, edgesPerDoubling float64) float64 {
	return math.Exp2(math.Ceil(edgesPerDoubling*math.Log2(x)) / edgesPerDoubling)
}

// rank returns the value that this share of the values is below, or 0.
func rank(values []float64, share float64) float64 {
	if len(values) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(values))[int(share*float64(len(values)))]
}
