package life

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/bakewatch/bakewatch/rules"
	bound "github.com/bakewatch/bakewatch/rules/promql"
)

const (
	interval = scrapeInterval * time.Second
	// readAhead covers a rollout and a bake.
	readAhead = 33 * time.Minute
)

var engine = promql.NewEngine(promql.EngineOpts{MaxSamples: 50_000_000, Timeout: time.Hour, Parser: parser.NewParser(parser.Options{})})

type request struct {
	template, values string
	from, to         time.Time
	step             time.Duration
}

// answers has the results of range queries.
type answers map[request][]rules.QueryResult

// sampler is cheap in two ways. It reads the instants of a bake in one range query, and it reads a past once for all
// deployments that share it. It ignores the loop's deadlines, so that a busy machine changes no result.
type sampler struct {
	lock      sync.Mutex
	store     *store
	past, own answers
	err       error // a blind rule would look like one without false alarms
}

func (s *sampler) QueryInstant(ctx context.Context, at time.Time, queries []rules.Query) []rules.QueryResult {
	from, to := at, at
	if since := at.Sub(deployedAt); since > 0 {
		from = deployedAt.Add(since.Truncate(readAhead) + since%interval)
		to = from.Add(readAhead)
	}
	results := make([]rules.QueryResult, len(queries))
	for i, q := range queries {
		results[i] = s.answer(ctx, q, from, to, interval)[at.Sub(from)/interval]
	}
	return results
}

func (s *sampler) QueryRange(ctx context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	results := make([][]rules.QueryResult, len(queries))
	for i, q := range queries {
		results[i] = slices.Clone(s.answer(ctx, q, from, to, step))
	}
	return results
}

func (s *sampler) answer(ctx context.Context, q rules.Query, from, to time.Time, step time.Duration) []rules.QueryResult {
	s.lock.Lock()
	defer s.lock.Unlock()
	r, known := request{q.PromQLTemplate, fmt.Sprint(q.PlaceholderValues), from, to, step}, s.own
	if !to.After(deployedAt) {
		known = s.past
	}
	if known[r] == nil {
		known[r] = make([]rules.QueryResult, to.Sub(from)/step+1)
		if err := s.evaluate(context.WithoutCancel(ctx), q, r, known[r]); err != nil {
			s.err = fmt.Errorf("query %s: %w", q.PromQLTemplate, err)
		}
	}
	return known[r]
}

func (s *sampler) evaluate(ctx context.Context, q rules.Query, r request, results []rules.QueryResult) error {
	text, err := bound.BindTemplate(q.PromQLTemplate, q.PlaceholderValues)
	if err != nil {
		return err
	}
	query, err := engine.NewRangeQuery(ctx, s.store, nil, text, r.from, r.to, r.step)
	if err != nil {
		return err
	}
	defer query.Close()
	matrix, err := query.Exec(ctx).Matrix()
	for _, row := range matrix {
		name := row.Metric.Map()
		for _, p := range row.Floats {
			result := &results[(p.T-r.from.UnixMilli())/r.step.Milliseconds()]
			result.Samples = append(result.Samples, rules.Sample{Labels: name, Value: p.F})
		}
	}
	return err
}
