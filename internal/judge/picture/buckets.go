package picture

import (
	"math"
	"slices"
)

// Buckets count requests by their duration. Buckets of several layouts may overlap, and nothing is guessed about where in a
// bucket its requests lie. A count is negative if a scrape caught the histogram in the middle of a change.
type Buckets struct {
	Bounds []Bound   // shared, so never changed
	Counts []float64 // one for each bound
}

// Bound is in seconds. It includes High, which may be infinite.
type Bound struct{ Low, High float64 }

const (
	// edgeSlack covers edges that are written with four digits.
	edgeSlack = 1e-3
	// maxFineWidth is a factor. VictoriaMetrics' buckets are 14% wide, and none ends at a round number.
	maxFineWidth = 1.14
)

// UnnamedEdge is that of a recording which counts slow requests, but doesn't say how slow. They took longer than next to nothing.
const UnnamedEdge = 1e-9

// NewBuckets takes ascending finite edges, and a count for each bucket, the endless one last.
func NewBuckets(edges []float64, counts ...float64) Buckets {
	b, low := Buckets{Counts: counts}, 0.0
	for _, edge := range edges {
		b.Bounds = append(b.Bounds, Bound{low, edge})
		low = edge
	}
	b.Bounds = append(b.Bounds, Bound{low, math.Inf(1)})
	return b
}

// IsSameEdge allows for rounding.
func IsSameEdge(a, b float64) bool { return math.Abs(a-b) <= edgeSlack*min(a, b) }

// Add never makes b share its counts with more.
func (b *Buckets) Add(more Buckets) {
	if b.IsEmpty() {
		b.Bounds, b.Counts = more.Bounds, slices.Clone(more.Counts)
		return
	}
	for i, bound := range more.Bounds {
		place := i
		if i >= len(b.Bounds) || b.Bounds[i] != bound {
			place = slices.Index(b.Bounds, bound)
		}
		if place < 0 {
			b.Bounds = append(slices.Clip(b.Bounds), bound)
			b.Counts = append(b.Counts, more.Counts[i])
		} else {
			b.Counts[place] += more.Counts[i]
		}
	}
}

// IsEmpty reports whether there is no bucket, not even one without requests.
func (b Buckets) IsEmpty() bool { return len(b.Bounds) == 0 }

// Total counts all requests.
func (b Buckets) Total() float64 { return b.SurelyAbove(math.Inf(-1)) }

// SurelyAbove counts the buckets that begin at the edge or above it.
func (b Buckets) SurelyAbove(edge float64) (count float64) {
	for i, bound := range b.Bounds {
		if bound.Low >= edge*(1-edgeSlack) {
			count += b.Counts[i]
		}
	}
	return count
}

// MaybeAbove also counts the buckets that contain the edge.
func (b Buckets) MaybeAbove(edge float64) (count float64) {
	for i, bound := range b.Bounds {
		if bound.High > edge*(1+edgeSlack) {
			count += b.Counts[i]
		}
	}
	return count
}

func (b Bound) isFine() bool { return b.High <= maxFineWidth*b.Low }

// HasEdge reports whether each request is known to be slower than this, or not to be.
func (b Buckets) HasEdge(edge float64) bool {
	return !slices.ContainsFunc(b.Bounds, func(bound Bound) bool {
		return bound.Low < edge*(1-edgeSlack) && edge*(1+edgeSlack) < bound.High && !bound.isFine()
	})
}

// EdgeFrom returns the lowest edge at or above a time that all layouts have, or 0.
func (b Buckets) EdgeFrom(seconds float64) (edge float64) {
	if seconds > 0 && b.HasEdge(seconds) {
		return seconds
	}
	for _, bound := range b.Bounds {
		isCloser := bound.High > seconds && (edge == 0 || bound.High < edge)
		if isCloser && !math.IsInf(bound.High, 1) && b.HasEdge(bound.High) {
			edge = bound.High
		}
	}
	return edge
}

// Around returns the bucket that holds a time, as all layouts have it. Both its ends are that time if it is an edge, or beyond the last.
func (b Buckets) Around(seconds float64) Bound {
	around := Bound{High: b.EdgeFrom(seconds)}
	if around.High <= seconds {
		return Bound{seconds, seconds}
	}
	for _, edge := range b.Edges() {
		if edge < seconds {
			around.Low = edge
		}
	}
	return around
}

// Interpolate estimates how many requests took longer than a time within the bucket, as Prometheus does. It takes the counts above both ends.
func (b Bound) Interpolate(seconds, aboveLow, aboveHigh float64) float64 {
	if b.High <= b.Low {
		return aboveHigh
	}
	return aboveHigh + (aboveLow-aboveHigh)*(b.High-seconds)/(b.High-b.Low)
}

// Edges returns those that all layouts have, in ascending order.
func (b Buckets) Edges() (edges []float64) {
	isOpenEnded := false
	for _, bound := range b.Bounds {
		if math.IsInf(bound.High, 1) {
			isOpenEnded = true
		} else if bound.High > 0 && b.HasEdge(bound.High) {
			edges = append(edges, bound.High)
		}
	}
	if !isOpenEnded && !b.IsEmpty() {
		return rangeEdges()
	}
	slices.Sort(edges)
	return slices.Compact(edges)
}

// rangeEdges returns every third edge of VictoriaMetrics' buckets, from 1ms to 10,000s. Those without requests aren't stored.
func rangeEdges() (edges []float64) {
	for i := -18.0; i <= 24; i++ {
		edges = append(edges, math.Pow(10, i/6))
	}
	return edges
}

// Quantile interpolates between two edges, as Prometheus does. It is 0 without requests.
func (b Buckets) Quantile(q float64) float64 {
	total := b.Total()
	if total <= 0 {
		return 0
	}
	var low, below float64
	for _, edge := range b.Edges() {
		within := total - b.SurelyAbove(edge)
		if within >= q*total {
			return low + (edge-low)*(q*total-below)/(within-below)
		}
		low, below = edge, within
	}
	return low
}
