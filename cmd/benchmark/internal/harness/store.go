// Package harness has what benchmarks need around the daemon's loop: samples in memory, Prometheus' engine to query
// them, plans, and a record of what happened. It simulates no service.
package harness

import (
	"context"
	"math"
	"slices"
	"sort"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/annotations"
)

// ReportingSeed is the first seed of the published figures. Tune and test only on seeds below it.
const ReportingSeed = 1_000_000

// DeployedAt is second 0 of every simulation.
var DeployedAt = time.Date(2026, time.January, 14, 12, 0, 0, 0, time.UTC)

// TimeOf returns the time so many seconds after the deployment.
func TimeOf(second int) time.Time { return DeployedAt.Add(time.Duration(second) * time.Second) }

// Series has its samples in order of time.
type Series struct {
	labels labels.Labels
	points []promql.FPoint
}

// Add replaces a sample of the same time, as when a process takes over an address.
func (s *Series) Add(second int, value float64) {
	at := DeployedAt.UnixMilli() + 1000*int64(second)
	if n := len(s.points); n > 0 && s.points[n-1].T == at {
		s.points = s.points[:n-1]
	}
	s.points = append(s.points, promql.FPoint{T: at, F: value})
}

// Write adds a sample if the series exists, and otherwise ends it as Prometheus does.
func (s *Series) Write(second int, v float64, exists bool) {
	if exists {
		s.Add(second, v)
	} else if len(s.points) > 0 {
		s.Add(second, math.Float64frombits(value.StaleNaN))
	}
}

func cut(points []promql.FPoint, from, to int64) []promql.FPoint {
	points = points[sort.Search(len(points), func(i int) bool { return points[i].T >= from }):]
	return points[:sort.Search(len(points), func(i int) bool { return points[i].T > to })]
}

// Store is sorted by labels.
type Store []*Series

// FindOrAdd returns the series with these names and values of labels. Empty ones are left out.
func (s *Store) FindOrAdd(pairs ...string) *Series {
	name := labels.FromStrings(pairs...).WithoutEmpty()
	i, exists := slices.BinarySearchFunc(*s, name, func(a *Series, b labels.Labels) int { return labels.Compare(a.labels, b) })
	if !exists {
		*s = slices.Insert(*s, i, &Series{labels: name})
	}
	return (*s)[i]
}

// Querier implements storage.Queryable.
func (s *Store) Querier(_, _ int64) (storage.Querier, error) {
	return querier{storage.NoopQuerier(), *s}, nil
}

type querier struct {
	storage.Querier
	series Store
}

func (q querier) Select(_ context.Context, _ bool, hints *storage.SelectHints, matchers ...*labels.Matcher) storage.SeriesSet {
	set := &seriesSet{}
	for _, s := range narrowByName(q.series, matchers) {
		if slices.ContainsFunc(matchers, func(m *labels.Matcher) bool { return !m.Matches(s.labels.Get(m.Name)) }) {
			continue
		}
		if points := cut(s.points, hints.Start, hints.End); len(points) > 0 {
			set.series = append(set.series, promql.NewStorageSeries(promql.Series{Metric: s.labels, Floats: points}))
		}
	}
	return set
}

// narrowByName leaves out other metrics, if a matcher names one. The name is the first label of every series.
func narrowByName(s Store, matchers []*labels.Matcher) Store {
	for _, m := range matchers {
		if m.Name == "__name__" && m.Type == labels.MatchEqual {
			s = s[sort.Search(len(s), func(i int) bool { return s[i].labels.Get(m.Name) >= m.Value }):]
			s = s[:sort.Search(len(s), func(i int) bool { return s[i].labels.Get(m.Name) > m.Value })]
		}
	}
	return s
}

type seriesSet struct {
	series []storage.Series
	read   int
}

func (s *seriesSet) Next() bool                      { s.read++; return s.read <= len(s.series) }
func (s *seriesSet) At() storage.Series              { return s.series[s.read-1] }
func (*seriesSet) Err() error                        { return nil }
func (*seriesSet) Warnings() annotations.Annotations { return nil }
