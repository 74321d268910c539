package shift

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
)

// RangeLabel is where VictoriaMetrics' histograms have "low...high". Their buckets aren't cumulative, and empty ones have no series.
const RangeLabel = "vmrange"

// edgeSlack covers the four digits of a RangeLabel.
const edgeSlack = 1e-3

// Buckets count requests by their duration in seconds.
type Buckets []bucket

type bucket struct{ low, high, count float64 }

// ReadRanges reads the samples that have a RangeLabel. The error is a *rules.QueryError.
func ReadRanges(samples []rules.Sample, unitsPerSecond float64) (b Buckets, _ error) {
	for _, s := range samples {
		if !IsRange(s) {
			continue
		}
		from, to, _ := strings.Cut(s.Labels[RangeLabel], "...")
		low, errLow := strconv.ParseFloat(from, 64)
		high, errHigh := strconv.ParseFloat(to, 64)
		if isValid := errLow == nil && errHigh == nil && low <= high && isAmount(s.Value); !isValid {
			return nil, rules.NewQueryError(rules.QueryResultNotANumber, "the bucket %s=%.40q with the count %v is not valid", RangeLabel, s.Labels[RangeLabel], s.Value)
		}
		b = append(b, bucket{low / unitsPerSecond, high / unitsPerSecond, s.Value})
	}
	return b, nil
}

// IsRange reports whether the sample has a RangeLabel.
func IsRange(s rules.Sample) bool { return s.Labels[RangeLabel] != "" }

func isAmount(x float64) bool { return x >= 0 && x <= 1e15 }

// sumByEdge adds up the samples by le, in seconds. It leaves out invalid ones.
func (s *Source) sumByEdge(samples []rules.Sample) map[float64]float64 {
	sums := map[float64]float64{}
	for _, sample := range samples {
		if edge, err := strconv.ParseFloat(sample.Labels["le"], 64); err == nil && edge > 0 && isAmount(sample.Value) {
			sums[edge/s.UnitsPerSecond] += sample.Value
		}
	}
	return sums
}

// readBuckets reads both kinds of buckets. If series counts those of each edge, it leaves out edges that only some have.
func (s *Source) readBuckets(samples, series []rules.Sample) Buckets {
	b, _ := ReadRanges(samples, s.UnitsPerSecond)
	within, have := s.sumByEdge(samples), s.sumByEdge(series)
	var low, below float64
	for _, edge := range slices.Sorted(maps.Keys(within)) {
		if count := min(within[edge], within[math.Inf(1)]); have[edge] == have[math.Inf(1)] && count >= below {
			b, low, below = append(b, bucket{low, edge, count - below}), edge, count
		}
	}
	return b
}

// Total counts all requests.
func (b Buckets) Total() float64 { return b.SurelyAbove(math.Inf(-1)) }

// SurelyAbove counts the buckets that begin at the edge or above it.
func (b Buckets) SurelyAbove(edge float64) (count float64) {
	for _, x := range b {
		if x.low >= edge*(1-edgeSlack) {
			count += x.count
		}
	}
	return count
}

// maybeAbove also counts a bucket that contains the edge.
func (b Buckets) maybeAbove(edge float64) (count float64) {
	for _, x := range b {
		if x.high > edge*(1+edgeSlack) {
			count += x.count
		}
	}
	return count
}

func (b Buckets) sharesAbove(edges []float64) []float32 {
	shares, total := make([]float32, len(edges)), b.Total()
	for i, edge := range edges {
		if shares[i] = 1; total > 0 {
			shares[i] = float32(b.maybeAbove(edge) / total)
		}
	}
	return shares
}

// rangeEdges returns every third edge of VictoriaMetrics' buckets, which has 18 for each power of ten, from 1ms to 10,000s.
func rangeEdges() (edges []float64) {
	for i := -18.0; i <= 24; i++ {
		edges = append(edges, math.Pow(10, i/6))
	}
	return edges
}
