// Package memseries holds samples in memory for Prometheus' engine. Tests use it instead of a TSDB, whose package
// links the SDKs of three clouds.
package memseries

import (
	"context"
	"slices"
	"sort"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/annotations"
)

// Store holds series, sorted by their labels. It must not change during a query.
type Store struct{ series []*Series }

// Series holds samples in the order of their times, which are Unix milliseconds.
type Series struct {
	points promql.Series
	newest int64
}

// FindOrAdd returns the series with these labels. Empty ones are left out.
func (s *Store) FindOrAdd(name labels.Labels) *Series {
	name = name.WithoutEmpty()
	i, exists := slices.BinarySearchFunc(s.series, name, func(a *Series, b labels.Labels) int { return labels.Compare(a.points.Metric, b) })
	if !exists {
		s.series = slices.Insert(s.series, i, &Series{points: promql.Series{Metric: name}})
	}
	return s.series[i]
}

// Add appends a sample. Like a TSDB, it refuses a sample that isn't the newest.
func (s *Series) Add(at int64, value float64) error {
	if err := s.advanceTo(at); err != nil {
		return err
	}
	s.points.Floats = append(s.points.Floats, promql.FPoint{T: at, F: value})
	return nil
}

// AddHistogram is Add for a native histogram, which it copies.
func (s *Series) AddHistogram(at int64, h *histogram.FloatHistogram) error {
	if err := h.Validate(); err != nil {
		return err
	}
	if err := s.advanceTo(at); err != nil {
		return err
	}
	s.points.Histograms = append(s.points.Histograms, promql.HPoint{T: at, H: h.Copy()})
	return nil
}

func (s *Series) advanceTo(at int64) error {
	switch {
	case len(s.points.Floats)+len(s.points.Histograms) == 0, at > s.newest:
		s.newest = at
		return nil
	case at == s.newest:
		return storage.ErrDuplicateSampleForTimestamp
	}
	return storage.ErrOutOfOrderSample
}

// Querier implements storage.Queryable.
func (s *Store) Querier(from, to int64) (storage.Querier, error) {
	return querier{storage.NoopQuerier(), s.series, from, to}, nil
}

type querier struct {
	storage.Querier // the engine doesn't ask for label names or values
	series          []*Series
	from, to        int64
}

func (q querier) Select(_ context.Context, _ bool, _ *storage.SelectHints, matchers ...*labels.Matcher) storage.SeriesSet {
	set := &seriesSet{}
	for _, series := range q.series {
		s := series.points
		if slices.ContainsFunc(matchers, func(m *labels.Matcher) bool { return !m.Matches(s.Metric.Get(m.Name)) }) {
			continue
		}
		s.Floats = cutPoints(s.Floats, q.from, q.to, func(p promql.FPoint) int64 { return p.T })
		s.Histograms = cutPoints(s.Histograms, q.from, q.to, func(p promql.HPoint) int64 { return p.T })
		set.series = append(set.series, promql.NewStorageSeries(s))
	}
	return set
}

func cutPoints[Point promql.FPoint | promql.HPoint](points []Point, from, to int64, timeOf func(Point) int64) []Point {
	points = points[sort.Search(len(points), func(i int) bool { return timeOf(points[i]) >= from }):]
	return points[:sort.Search(len(points), func(i int) bool { return timeOf(points[i]) > to })]
}

type seriesSet struct {
	series []storage.Series
	read   int
}

func (s *seriesSet) Next() bool                      { s.read++; return s.read <= len(s.series) }
func (s *seriesSet) At() storage.Series              { return s.series[s.read-1] }
func (*seriesSet) Err() error                        { return nil }
func (*seriesSet) Warnings() annotations.Annotations { return nil }
