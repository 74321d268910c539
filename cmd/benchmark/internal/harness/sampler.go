package harness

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

// interval is the default time between evaluations.
const interval = 15 * time.Second

var engine = promql.NewEngine(promql.EngineOpts{MaxSamples: 50_000_000, Timeout: time.Hour, Parser: parser.NewParser(parser.Options{})})

type request struct {
	template, values string
	from, to         time.Time
	step             time.Duration
}

// Sampler reads the instants of a bake in one range query.
// It ignores the loop's deadlines, so that a busy machine changes no result.
type Sampler struct {
	lock       sync.Mutex
	store      *Store
	answers    map[request][]rules.QueryResult
	readAhead  time.Duration
	lastRanges map[request]request
	err        error
}

// NewSampler returns a sampler that has read nothing yet.
func NewSampler(store *Store, readAhead time.Duration) *Sampler {
	return &Sampler{store: store, answers: map[request][]rules.QueryResult{}, readAhead: readAhead, lastRanges: map[request]request{}}
}

// Err returns the last failure of a query. Check it, because a blind rule looks like one without false alarms.
func (s *Sampler) Err() error { return s.err }

// QueryInstant implements rules.Sampler.
func (s *Sampler) QueryInstant(ctx context.Context, at time.Time, queries []rules.Query) []rules.QueryResult {
	results := make([]rules.QueryResult, len(queries))
	for i, q := range queries {
		from, to := s.chooseRange(q, at)
		results[i] = s.answer(ctx, q, from, to, interval)[at.Sub(from)/interval]
	}
	return results
}

// chooseRange reads ahead for a query that was also sent an interval ago. Others may never come again.
func (s *Sampler) chooseRange(q rules.Query, at time.Time) (from, to time.Time) {
	s.lock.Lock()
	defer s.lock.Unlock()
	key := request{template: q.PromQLTemplate, values: fmt.Sprint(q.PlaceholderValues)}
	last := s.lastRanges[key]
	switch {
	case !at.Before(last.from) && !at.After(last.to) && at.Sub(last.from)%interval == 0:
	case at.Sub(last.to) == interval:
		last.from, last.to = at, at.Add(s.readAhead)
	default:
		last.from, last.to = at, at
	}
	s.lastRanges[key] = last
	return last.from, last.to
}

// QueryRange implements rules.Sampler.
func (s *Sampler) QueryRange(ctx context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	results := make([][]rules.QueryResult, len(queries))
	for i, q := range queries {
		results[i] = slices.Clone(s.answer(ctx, q, from, to, step))
	}
	return results
}

func (s *Sampler) answer(ctx context.Context, q rules.Query, from, to time.Time, step time.Duration) []rules.QueryResult {
	s.lock.Lock()
	defer s.lock.Unlock()
	r, known := request{q.PromQLTemplate, fmt.Sprint(q.PlaceholderValues), from, to, step}, s.answers
	if known[r] == nil {
		known[r] = make([]rules.QueryResult, to.Sub(from)/step+1)
		if err := s.evaluate(context.WithoutCancel(ctx), q, r, known[r]); err != nil {
			s.err = fmt.Errorf("query %s: %w", q.PromQLTemplate, err)
		}
	}
	return known[r]
}

func (s *Sampler) evaluate(ctx context.Context, q rules.Query, r request, results []rules.QueryResult) error {
	text, err := bound.BindTemplate(q.PromQLTemplate, q.PlaceholderValues)
	if err != nil {
		for i := range results {
			results[i].Err = err // the daemon's client fails in the same way
		}
		return nil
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
