package shift

import (
	"github.com/bakewatch/bakewatch/internal/picture"
	"github.com/bakewatch/bakewatch/internal/picture/read"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// Source is a histogram or a summary of durations. All watches of a rule share it.
type Source struct {
	Scope          promql.SeriesScope
	Selector       *promql.Selector // without a suffix
	PrometheusName string
	UnitsPerSecond float64
	Groupings      [][]string // labels that tell routes apart, if the plan's [select] doesn't
	Quantile       float64    // where the tail begins
	Factor         float64    // the smallest slowdown that matters
}

const (
	maxRoutes = 500
	maxEdges  = 100
	row, day  = picture.CoarseRow, picture.Day
)

// Survey learns what kind of histogram a service has, and what is usual in it.
type Survey struct {
	*Source
	reader        *read.Reader // only for compat.go
	isForTailOnly bool

	// IsNative is false for classic buckets, for ranges and for a summary.
	IsNative bool
	// TailEdge is the first edge at or above the quantile, in seconds; 0: there is none.
	TailEdge float64
	// IsBeyondBuckets says that most requests take longer than the last edge, so that there is no tail to count.
	IsBeyondBuckets bool

	layout picture.Buckets
	// division tells routes apart, if isDivided. isMixUnknown says that a finer one has too many.
	division                picture.Division
	isDivided, isMixUnknown bool
	edges                   []float64 // finite, in seconds
	past
}

// EdgeFrom returns the first edge at or above the limit, or 0.
func (s *Survey) EdgeFrom(limit float64) float64 {
	if s.layout.IsEmpty() {
		return 0
	}
	return s.layout.EdgeFrom(limit)
}

// SurveyOf learns from the past. Times at which bad versions were live aren't usual, but the starts of good ones are.
// A survey for the tail only finds edges, and allows no Test.
func SurveyOf(source *Source, past *picture.Past, isForTailOnly bool) *Survey {
	s := &Survey{Source: source, isForTailOnly: isForTailOnly, IsNative: past.IsNative, layout: past.Layout()}
	s.edges = limitEdges(s.layout.Edges())
	s.learnBuckets(past.Week.Last(day))
	if isForTailOnly {
		return s
	}
	s.learnRoutes(past)
	for _, r := range past.Week.Last(day) {
		if r.Mark.IsHealthy() {
			s.rate = r.Durations.Requests() / past.Week.Duration.Seconds()
		}
	}
	if s.whole.mean > 0 {
		s.learnMeans(past.Week.List)
	}
	return s
}

// UsualMean is in seconds; 0: unknown.
func (t *Test) UsualMean() float64 { return t.whole.mean }

// limitEdges returns up to maxEdges of them, evenly spread.
func limitEdges(all []float64) (edges []float64) {
	for i := 0; i < len(all); i += 1 + (len(all)-1)/maxEdges {
		edges = append(edges, all[i])
	}
	return edges
}

// minSlowdown in seconds is too little for users to notice, whatever factor it is.
const minSlowdown = 0.005

func (s *Source) slowerThan(seconds float64) float64 {
	return max(seconds*s.Factor, seconds+minSlowdown)
}
