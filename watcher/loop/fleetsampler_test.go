package loop_test

import (
	"context"
	"maps"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	engine "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/bakewatch/bakewatch/internal/testkit/memseries"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// healthyFleetSampler gives all services the same answers of a real engine, so they cost next to nothing.
type healthyFleetSampler struct {
	store   memseries.Store
	engine  *engine.Engine
	answers sync.Map // by fleetQuestion
}

type fleetQuestion struct {
	template, version string
	from, to          time.Time
	step              time.Duration
}

// healthySeries has a level, and what it gains in a second.
var healthySeries = map[string]struct{ level, rate float64 }{
	`http_requests_total{code="200"}`:                 {rate: 66},
	`http_requests_total{code="500"}`:                 {rate: 0.2},
	`http_request_duration_seconds_bucket{le="0.1"}`:  {rate: 65.6},
	`http_request_duration_seconds_bucket{le="0.5"}`:  {rate: 66},
	`http_request_duration_seconds_bucket{le="+Inf"}`: {rate: 66.2},
	`http_request_duration_seconds_count`:             {rate: 66.2},
	`http_request_duration_seconds_sum`:               {rate: 3},
	`process_cpu_seconds_total`:                       {rate: 0.1},
	`process_resident_memory_bytes`:                   {level: 1e8},
	`restarts_total`:                                  {},
	`memory_ratio`:                                    {level: 0.5},
	`up`:                                              {level: 1},
}

// newHealthyFleetSampler has a day of version 1, which goes on beside version 2 for the whole bake.
func newHealthyFleetSampler(tb testing.TB, deployedAt time.Time) *healthyFleetSampler {
	tb.Helper()
	p := parser.NewParser(parser.Options{})
	s := &healthyFleetSampler{engine: engine.NewEngine(engine.EngineOpts{MaxSamples: 1 << 24, Timeout: time.Minute, Parser: p})}
	store := func(version string, from time.Time) {
		for text, series := range healthySeries {
			set, err := p.ParseMetric(text)
			set = labels.NewBuilder(set).Set("job", "service").Set("version", version).Set("instance", version).Labels()
			for at := from; err == nil && at.Sub(deployedAt) < 17*time.Hour; at = at.Add(fleetInterval) {
				err = s.store.FindOrAdd(set).Add(at.UnixMilli(), series.level+series.rate*at.Sub(from).Seconds())
			}
			if err != nil {
				tb.Fatal(err)
			}
		}
	}
	store("1", deployedAt.Add(-25*time.Hour))
	store("2", deployedAt)
	return s
}

func (s *healthyFleetSampler) QueryInstant(ctx context.Context, at time.Time, queries []rules.Query) []rules.QueryResult {
	results := make([]rules.QueryResult, len(queries))
	for i, ofQuery := range s.QueryRange(ctx, at, at, fleetInterval, queries) {
		results[i] = ofQuery[0]
	}
	return results
}

func (s *healthyFleetSampler) QueryRange(ctx context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	results := make([][]rules.QueryResult, len(queries))
	for i, q := range queries {
		question := fleetQuestion{q.PromQLTemplate, q.PlaceholderValues["version"], from, to, step}
		known, isKnown := s.answers.Load(question)
		if !isKnown {
			known, _ = s.answers.LoadOrStore(question, s.answer(ctx, question, maps.Clone(q.PlaceholderValues)))
		}
		results[i], _ = known.([]rules.QueryResult)
	}
	return results
}

func (s *healthyFleetSampler) answer(ctx context.Context, q fleetQuestion, values map[string]string) []rules.QueryResult {
	results := make([]rules.QueryResult, q.to.Sub(q.from)/q.step+1)
	if values == nil {
		return results
	}
	values["service"] = "service"
	matrix, err := s.run(ctx, q, values)
	results[0].Err = err
	for _, series := range matrix {
		named := series.Metric.Map()
		for _, point := range series.Floats {
			r := &results[time.UnixMilli(point.T).Sub(q.from)/q.step]
			r.Samples = append(r.Samples, rules.Sample{Labels: named, Value: point.F})
		}
	}
	return results
}

func (s *healthyFleetSampler) run(ctx context.Context, q fleetQuestion, values map[string]string) (engine.Matrix, error) {
	text, err := promql.BindTemplate(q.template, values)
	if err != nil {
		return nil, err
	}
	query, err := s.engine.NewRangeQuery(ctx, &s.store, nil, text, q.from, q.to, q.step)
	if err != nil {
		return nil, err
	}
	return query.Exec(ctx).Matrix()
}
