package shift

import (
	"math"
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// Source is a histogram or a summary of durations. All watches of a rule share it.
type Source struct {
	UnitsPerSecond float64
	Quantile       float64 // where the tail begins
	Factor         float64 // the smallest slowdown that matters
}

const (
	maxEdges = 100
	day      = picture.Day
)

// Survey learns what kind of histogram a service has, and what is usual in it.
type Survey struct {
	*Source

	// IsNative is false for classic buckets, for ranges and for a summary.
	IsNative bool
	// TailEdge is the first edge at or above the quantile, in seconds; 0: there is none.
	TailEdge float64
	// IsBeyondBuckets says that most requests take longer than the last edge, so that there is no tail to count.
	IsBeyondBuckets bool

	layout picture.Buckets
	edges  []float64 // finite, in seconds
	// These are of the last day.
	bucketed, mean float64
	above          []float32
}

// EdgeFrom returns the first edge at or above the limit, or 0.
func (s *Survey) EdgeFrom(limit float64) float64 {
	if s.layout.IsEmpty() {
		return 0
	}
	return s.layout.EdgeFrom(limit)
}

// SurveyOf learns from the past. Times at which bad versions were live aren't usual, but the starts of good ones are.
func SurveyOf(source *Source, past *picture.Past) *Survey {
	s := &Survey{Source: source, IsNative: past.IsNative, layout: past.Layout()}
	s.edges = limitEdges(s.layout.Edges())
	var all picture.Durations
	for _, r := range past.Week.Last(day) {
		if r.Mark.IsHealthy() {
			all.Add(&r.Durations)
		}
	}
	s.mean = timingOf(&all).Mean()
	if all.Buckets.Total() > 0 && s.edges != nil {
		s.bucketed, s.above = all.Buckets.Total(), sharesAbove(all.Buckets, s.edges)
		s.chooseTailEdge()
	}
	return s
}

func (s *Survey) chooseTailEdge() {
	i := slices.IndexFunc(s.above, func(share float32) bool { return float64(share) <= (1-s.Quantile)*(1+1e-6) })
	if i < 0 {
		i = len(s.edges) - 1
		s.IsBeyondBuckets = s.above[i] > 0.5
	}
	// A native histogram keeps the powers of two when its resolution changes.
	isPowerOfTwo := func(edge float64) bool {
		return picture.IsSameEdge(edge*s.UnitsPerSecond, math.Exp2(math.Round(math.Log2(edge*s.UnitsPerSecond))))
	}
	if s.IsNative {
		i += max(0, slices.IndexFunc(s.edges[i:], isPowerOfTwo))
	}
	if !s.IsBeyondBuckets {
		s.TailEdge = s.edges[i]
	}
}

// limitEdges returns up to maxEdges of them, evenly spread.
func limitEdges(all []float64) (edges []float64) {
	for i := 0; i < len(all); i += 1 + (len(all)-1)/maxEdges {
		edges = append(edges, all[i])
	}
	return edges
}

func (s *Source) slowerThan(seconds float64) float64 {
	return max(seconds*s.Factor, seconds+picture.LeastSlowdown)
}
