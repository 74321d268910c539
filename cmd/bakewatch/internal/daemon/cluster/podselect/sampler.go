// Package podselect tells the queries of plans with select.pods which pods a version has. It does so when they are sent,
// because pods come and go during a watch. Unknown pods are missing data: never all pods, and never none.
//
// Start reading at Sampler.StreamResults.
package podselect

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// Sampler passes all queries on.
type Sampler struct {
	PodsOf   func(lane rules.LaneID, version string) cluster.Pods
	FindPlan func(rules.Deployment) *rules.Plan
	Next     rules.StreamingSampler
}

// QueryInstant implements rules.Sampler.
func (s Sampler) QueryInstant(ctx context.Context, at time.Time, queries []rules.Query) []rules.QueryResult {
	return slices.Concat(s.collect(ctx, rules.QueryStream{From: at, Queries: rules.CompactQueries(queries)})...)
}

// QueryRange implements rules.Sampler.
func (s Sampler) QueryRange(ctx context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	return s.collect(ctx, rules.QueryStream{From: from, To: to, Step: max(step, time.Millisecond), Queries: rules.CompactQueries(queries)})
}

func (s Sampler) collect(ctx context.Context, stream rules.QueryStream) [][]rules.QueryResult {
	all := make([][]rules.QueryResult, len(stream.Queries))
	stream.Deliver = func(i int, results []rules.QueryResult) { all[i] = results }
	s.StreamResults(ctx, stream)
	return all
}

// StreamResults implements rules.StreamingSampler. Queries stay in one stream, unless their pods change within its range.
func (s Sampler) StreamResults(ctx context.Context, stream rules.QueryStream) {
	if !slices.ContainsFunc(stream.Queries, selectsPods) {
		s.Next.StreamResults(ctx, stream)
		return
	}
	var indexes []int
	var alone sync.WaitGroup
	together, known := stream, map[question][]period{} // so that a rule counts errors and requests of the same pods
	together.Queries, together.Deliver = nil, func(i int, results []rules.QueryResult) { stream.Deliver(indexes[i], results) }
	for i, q := range stream.Queries {
		if selectsPods(q) {
			asked := readQuestion(q)
			if known[asked] == nil {
				known[asked] = s.findPeriods(asked, stream)
			}
			periods := known[asked]
			if len(periods) != 1 || periods[0].problem != (problem{}) {
				alone.Go(func() { stream.Deliver(i, s.queryEach(ctx, q, periods, stream.Step)) })
				continue
			}
			q = periods[0].bind(q)
		}
		indexes, together.Queries = append(indexes, i), append(together.Queries, q)
	}
	s.Next.StreamResults(ctx, together)
	alone.Wait()
}

func selectsPods(q rules.CompactQuery) bool {
	return q.PlaceholderValues[promql.PodsOfWorkload] != "" && (uses(q, promql.PodsOfWorkload) || uses(q, promql.PodsOfRevision))
}

func uses(q rules.CompactQuery, placeholder string) bool {
	return strings.Contains(q.Expand().PromQLTemplate, "$"+placeholder)
}

func (s Sampler) queryEach(ctx context.Context, q rules.CompactQuery, periods []period, step time.Duration) (all []rules.QueryResult) {
	for _, p := range periods {
		if p.problem != (problem{}) {
			all = append(all, slices.Repeat([]rules.QueryResult{{Err: rules.NewQueryError(p.problem.reason, "%s", p.problem.text)}}, p.instants)...)
			continue
		}
		s.Next.StreamResults(ctx, rules.QueryStream{
			From: p.from, To: p.from.Add(time.Duration(p.instants-1) * step), Step: step, Queries: []rules.CompactQuery{p.bind(q)},
			Deliver: func(_ int, results []rules.QueryResult) { all = append(all, results...) },
		})
	}
	return all
}
