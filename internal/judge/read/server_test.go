package read

import (
	"context"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	engine "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/annotations"

	_ "github.com/bakewatch/bakewatch/internal/testkit/testheap"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

var (
	deployedAt  = time.Date(2026, 1, 12, 12, 0, 0, 0, time.UTC)
	staleMarker = math.Float64frombits(value.StaleNaN)
	realEngine  = engine.NewEngine(engine.EngineOpts{MaxSamples: 50_000_000, Timeout: time.Hour, Parser: parser.NewParser(parser.Options{})})
)

// server is Prometheus' engine over samples in memory. Its times are relative to the deployment.
type server struct {
	series []*engine.Series
	byHash map[uint64]*engine.Series
	// lag hides the newest samples from a request.
	lag time.Duration
}

func (s *server) find(name labels.Labels) *engine.Series {
	if s.byHash == nil {
		s.byHash = map[uint64]*engine.Series{}
	}
	hash := name.Hash()
	if s.byHash[hash] == nil {
		s.byHash[hash] = &engine.Series{Metric: name}
		s.series = append(s.series, s.byHash[hash])
	}
	return s.byHash[hash]
}

func (s *server) add(name labels.Labels, at time.Duration, v float64) {
	series := s.find(name)
	series.Floats = append(series.Floats, engine.FPoint{T: deployedAt.Add(at).UnixMilli(), F: v})
}

func (s *server) addHistogram(name labels.Labels, at time.Duration, h *histogram.FloatHistogram) {
	series := s.find(name)
	series.Histograms = append(series.Histograms, engine.HPoint{T: deployedAt.Add(at).UnixMilli(), H: h})
}

// load takes series as promtool's tests write them.
func (s *server) load(from, step time.Duration, lines ...string) *server {
	for _, line := range lines {
		name, values, err := parser.NewParser(parser.Options{}).ParseSeriesDesc(line)
		if err != nil {
			panic(err)
		}
		for i, v := range values {
			if !v.Omitted {
				s.add(name, from+time.Duration(i)*step, v.Value)
			}
		}
	}
	return s
}

// ask returns the results of each query at each instant.
func (s *server) ask(t *testing.T, r rules.BaselineRequest) (all [][]rules.QueryResult) {
	t.Helper()
	store := storage.QueryableFunc(func(int64, int64) (storage.Querier, error) {
		return querier{storage.NoopQuerier(), s.series, r.To.Add(-s.lag).UnixMilli()}, nil
	})
	for _, q := range r.Queries {
		text, err := promql.BindTemplate(q.PromQLTemplate, q.PlaceholderValues)
		if err != nil {
			t.Fatal(q.PromQLTemplate, err)
		}
		matrix, err := must(realEngine.NewRangeQuery(t.Context(), store, nil, text, r.From, r.To, r.Step)).Exec(t.Context()).Matrix()
		if err != nil {
			t.Fatal(text, err)
		}
		results := make([]rules.QueryResult, r.InstantCount())
		for _, series := range matrix {
			names := series.Metric.Map()
			for _, point := range series.Floats {
				result := &results[time.UnixMilli(point.T).Sub(r.From)/r.Step]
				result.Samples = append(result.Samples, rules.Sample{Labels: names, Value: point.F})
			}
		}
		all = append(all, results)
	}
	return all
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

type querier struct {
	storage.Querier
	series []*engine.Series
	newest int64
}

func (q querier) Select(_ context.Context, _ bool, _ *storage.SelectHints, all ...*labels.Matcher) storage.SeriesSet {
	set := &seriesSet{}
	for _, s := range q.series {
		if slices.ContainsFunc(all, func(m *labels.Matcher) bool { return !m.Matches(s.Metric.Get(m.Name)) }) {
			continue
		}
		floats, _ := slices.BinarySearchFunc(s.Floats, q.newest+1, func(p engine.FPoint, t int64) int { return int(p.T - t) })
		histograms, _ := slices.BinarySearchFunc(s.Histograms, q.newest+1, func(p engine.HPoint, t int64) int { return int(p.T - t) })
		set.series = append(set.series, engine.NewStorageSeries(engine.Series{Metric: s.Metric, Floats: s.Floats[:floats], Histograms: s.Histograms[:histograms]}))
	}
	return set
}

type seriesSet struct {
	series []storage.Series
	taken  int
}

func (s *seriesSet) Next() bool                      { s.taken++; return s.taken <= len(s.series) }
func (s *seriesSet) At() storage.Series              { return s.series[s.taken-1] }
func (*seriesSet) Err() error                        { return nil }
func (*seriesSet) Warnings() annotations.Annotations { return nil }
