package life

import (
	"context"
	"slices"
	"sort"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/annotations"
)

// series shares its past with other deployments.
type series struct {
	labels    labels.Labels
	past, own []promql.FPoint
}

// add replaces a sample of the same time, as when a process takes over an address.
func (s *series) add(second int, value float64) {
	at := timeOf(second).UnixMilli()
	if n := len(s.own); n > 0 && s.own[n-1].T == at {
		s.own = s.own[:n-1]
	}
	s.own = append(s.own, promql.FPoint{T: at, F: value})
}

func cut(points []promql.FPoint, from, to int64) []promql.FPoint {
	points = points[sort.Search(len(points), func(i int) bool { return points[i].T >= from }):]
	return points[:sort.Search(len(points), func(i int) bool { return points[i].T > to })]
}

// store is sorted by labels.
type store []*series

func (s *store) findOrAdd(pairs ...string) *series {
	name := labels.FromStrings(pairs...).WithoutEmpty()
	i, exists := slices.BinarySearchFunc(*s, name, func(a *series, b labels.Labels) int { return labels.Compare(a.labels, b) })
	if !exists {
		*s = slices.Insert(*s, i, &series{labels: name})
	}
	return (*s)[i]
}

// Querier implements storage.Queryable.
func (s *store) Querier(_, _ int64) (storage.Querier, error) {
	return querier{storage.NoopQuerier(), *s}, nil
}

type querier struct {
	storage.Querier
	series store
}

func (q querier) Select(_ context.Context, _ bool, hints *storage.SelectHints, matchers ...*labels.Matcher) storage.SeriesSet {
	set := &seriesSet{}
	for _, s := range q.series {
		if slices.ContainsFunc(matchers, func(m *labels.Matcher) bool { return !m.Matches(s.labels.Get(m.Name)) }) {
			continue
		}
		if points := append(slices.Clip(cut(s.past, hints.Start, hints.End)), cut(s.own, hints.Start, hints.End)...); len(points) > 0 {
			set.series = append(set.series, promql.NewStorageSeries(promql.Series{Metric: s.labels, Floats: points}))
		}
	}
	return set
}

type seriesSet struct {
	series []storage.Series
	read   int
}

func (s *seriesSet) Next() bool                      { s.read++; return s.read <= len(s.series) }
func (s *seriesSet) At() storage.Series              { return s.series[s.read-1] }
func (*seriesSet) Err() error                        { return nil }
func (*seriesSet) Warnings() annotations.Annotations { return nil }
