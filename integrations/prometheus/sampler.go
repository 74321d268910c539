package prometheus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

var (
	_ rules.Sampler          = (*Sampler)(nil)
	_ rules.StreamingSampler = (*Sampler)(nil)
)

// Sampler sends queries to its sources. Equal queries are sent once, and those that differ only in label values
// are sent as one. Results share their samples and labels, so callers must not change them. It is safe for concurrent use.
type Sampler struct {
	sources    map[string]*Source
	registerer prometheus.Registerer
	shapes     promql.ShapeCache
}

// NewSampler returns a sampler for these sources, whose names must differ. If registerer is not nil,
// it registers their metrics.
func NewSampler(registerer prometheus.Registerer, sources ...*Source) (*Sampler, error) {
	s := &Sampler{sources: map[string]*Source{}, registerer: registerer}
	for _, source := range sources {
		if s.sources[source.name] != nil {
			return nil, errors.Join(fmt.Errorf("prometheus %q exists twice", source.name), s.Close())
		}
		if registerer != nil {
			if err := registerer.Register(source); err != nil {
				return nil, errors.Join(fmt.Errorf("prometheus %q: register metrics: %w", source.name, err), s.Close())
			}
		}
		s.sources[source.name] = source
	}
	return s, nil
}

// Close closes idle connections and unregisters the metrics.
func (s *Sampler) Close() error {
	for _, source := range s.sources {
		source.httpClient.CloseIdleConnections()
		if s.registerer != nil {
			s.registerer.Unregister(source)
		}
	}
	return nil
}

// LargestClockSkew returns the largest ClockSkew of all sources.
func (s *Sampler) LargestClockSkew() time.Duration {
	var largest time.Duration
	for _, source := range s.sources {
		if skew := source.ClockSkew(); skew.Abs() > largest.Abs() {
			largest = skew
		}
	}
	return largest
}

// QueryInstant implements rules.Sampler.
func (s *Sampler) QueryInstant(ctx context.Context, at time.Time, queries []rules.Query) []rules.QueryResult {
	all := make([]rules.QueryResult, len(queries))
	s.StreamResults(ctx, rules.QueryStream{From: at, Queries: rules.CompactQueries(queries), Deliver: func(i int, results []rules.QueryResult) { all[i] = results[0] }})
	return all
}

// QueryRange implements rules.Sampler. The step must be whole milliseconds.
func (s *Sampler) QueryRange(ctx context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	all := make([][]rules.QueryResult, len(queries))
	s.StreamResults(ctx, rules.QueryStream{
		From: from, To: to, Step: max(step, time.Millisecond), Queries: rules.CompactQueries(queries),
		Deliver: func(i int, results []rules.QueryResult) { all[i] = results },
	})
	return all
}

// StreamResults implements rules.StreamingSampler.
func (s *Sampler) StreamResults(ctx context.Context, stream rules.QueryStream) {
	if areShortcutsWorthTrying(stream) {
		s.tryShortcutsThenFullQueries(ctx, stream)
		return
	}
	s.sendToSources(ctx, stream, fullTemplate)
}

func (s *Sampler) sendToSources(ctx context.Context, stream rules.QueryStream, templateOf templateChooser) {
	if stream.Step == 0 {
		stream.To = stream.From
	}
	grid := newTimeGrid(stream.From, stream.To, stream.Step)
	if grid.count == 0 {
		for i := range stream.Queries {
			stream.Deliver(i, []rules.QueryResult{})
		}
		return
	}
	reject := func(i int, failed *rules.QueryError) {
		stream.Deliver(i, slices.Repeat([]rules.QueryResult{{Err: failed}}, grid.count))
	}
	var all sync.WaitGroup
	for source, groups := range s.groupBySourceAndShape(stream.Queries, templateOf, reject) {
		all.Go(func() {
			source.culprits.forgetExpired()
			c := &call{
				source: source, queries: stream.Queries, nextEqual: make([]int32, len(stream.Queries)), templateOf: templateOf,
				grid: grid, isInstant: stream.Step == 0, priority: source.priorityOf(stream), deliver: stream.Deliver,
			}
			c.sendSpreadOut(ctx, c.planBatches(groups), stream.MaxSpread)
		})
	}
	all.Wait()
}
