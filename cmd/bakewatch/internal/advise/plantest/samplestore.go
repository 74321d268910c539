package plantest

import (
	"context"
	"slices"
	"sort"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/annotations"
)

// sampleStore holds the series of one test, sorted by their labels. Unlike a TSDB, it can replace samples: a script
// changes what happens next once Bakewatch has rolled back. It must not change during a query.
type sampleStore struct{ series []promql.Series }

// replaceFrom puts the values at start, start+step, …, instead of all that the series had from start on.
func (s *sampleStore) replaceFrom(start time.Time, step time.Duration, described describedSeries) {
	i, exists := slices.BinarySearchFunc(s.series, described.labels, func(a promql.Series, b labels.Labels) int { return labels.Compare(a.Metric, b) })
	if !exists {
		s.series = slices.Insert(s.series, i, promql.Series{Metric: described.labels})
	}
	series := cutSeries(s.series[i], 0, start.UnixMilli()-1)
	for n, value := range described.values() {
		switch at := start.UnixMilli() + int64(n)*step.Milliseconds(); {
		case value.Omitted:
		case value.Histogram != nil:
			series.Histograms = append(series.Histograms, promql.HPoint{T: at, H: value.Histogram})
		default:
			series.Floats = append(series.Floats, promql.FPoint{T: at, F: value.Value})
		}
	}
	s.series[i] = series
}

// cutSeries keeps the samples between two times in milliseconds, both included.
func cutSeries(s promql.Series, from, to int64) promql.Series {
	s.Floats = cutPoints(s.Floats, from, to, func(p promql.FPoint) int64 { return p.T })
	s.Histograms = cutPoints(s.Histograms, from, to, func(p promql.HPoint) int64 { return p.T })
	return s
}

func cutPoints[Point any](points []Point, from, to int64, timeOf func(Point) int64) []Point {
	points = points[sort.Search(len(points), func(i int) bool { return timeOf(points[i]) >= from }):]
	return points[:sort.Search(len(points), func(i int) bool { return timeOf(points[i]) > to })]
}

// Querier implements storage.Queryable.
func (s *sampleStore) Querier(from, to int64) (storage.Querier, error) {
	return sampleQuerier{Querier: storage.NoopQuerier(), series: s.series, from: from, to: to}, nil
}

type sampleQuerier struct {
	storage.Querier // rules don't ask for label names or values
	series          []promql.Series
	from, to        int64
}

func (q sampleQuerier) Select(_ context.Context, _ bool, hints *storage.SelectHints, matchers ...*labels.Matcher) storage.SeriesSet {
	if hints != nil {
		q.from, q.to = hints.Start, hints.End
	}
	set := &seriesSet{}
	for _, s := range q.series {
		if !slices.ContainsFunc(matchers, func(m *labels.Matcher) bool { return !m.Matches(s.Metric.Get(m.Name)) }) {
			set.series = append(set.series, promql.NewStorageSeries(cutSeries(s, q.from, q.to)))
		}
	}
	return set
}

type seriesSet struct {
	series    []storage.Series
	nextCalls int
}

func (s *seriesSet) Next() bool                      { s.nextCalls++; return s.nextCalls <= len(s.series) }
func (s *seriesSet) At() storage.Series              { return s.series[s.nextCalls-1] }
func (*seriesSet) Err() error                        { return nil }
func (*seriesSet) Warnings() annotations.Annotations { return nil }
