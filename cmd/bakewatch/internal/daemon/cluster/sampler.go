package cluster

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/podstate"
	"github.com/bakewatch/bakewatch/rules"
)

// Prometheus is the daemon's sampler.
type Prometheus interface {
	rules.Sampler
	rules.StreamingSampler
}

// Sampler answers queries for pod state from the inventory, and passes all others on.
type Sampler struct {
	Inventory *Inventory
	Next      Prometheus
}

// QueryInstant implements rules.Sampler.
func (s Sampler) QueryInstant(ctx context.Context, at time.Time, queries []rules.Query) []rules.QueryResult {
	return answerEach(queries,
		func(q rules.Query) rules.QueryResult { return s.answer(q, at, at, 0)[0] },
		func(others []rules.Query) []rules.QueryResult { return s.Next.QueryInstant(ctx, at, others) })
}

// QueryRange implements rules.Sampler.
func (s Sampler) QueryRange(ctx context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	return answerEach(queries,
		func(q rules.Query) []rules.QueryResult { return s.answer(q, from, to, step) },
		func(others []rules.Query) [][]rules.QueryResult {
			return s.Next.QueryRange(ctx, from, to, step, others)
		})
}

func answerEach[R any](queries []rules.Query, answer func(rules.Query) R, passOn func([]rules.Query) []R) []R {
	results := passOn(slices.DeleteFunc(slices.Clone(queries), asksForPodState))
	for i, q := range queries {
		if asksForPodState(q) {
			results = slices.Insert(results, i, answer(q))
		}
	}
	return results
}

// StreamResults implements rules.StreamingSampler.
func (s Sampler) StreamResults(ctx context.Context, stream rules.QueryStream) {
	if !slices.ContainsFunc(stream.Queries, func(q rules.CompactQuery) bool { return asksForPodState(q.Expand()) }) {
		s.Next.StreamResults(ctx, stream)
		return
	}
	var indexes []int
	others := stream
	others.Queries, others.Deliver = nil, func(i int, results []rules.QueryResult) { stream.Deliver(indexes[i], results) }
	for i, compact := range stream.Queries {
		if q := compact.Expand(); asksForPodState(q) {
			stream.Deliver(i, s.answer(q, stream.From, stream.To, stream.Step))
		} else {
			indexes, others.Queries = append(indexes, i), append(others.Queries, compact)
		}
	}
	if len(indexes) > 0 {
		s.Next.StreamResults(ctx, others)
	}
}

func asksForPodState(q rules.Query) bool {
	return strings.HasPrefix(q.PromQLTemplate, podstate.MetricPrefix)
}

// answer has one result if the step is 0.
func (s Sampler) answer(q rules.Query, from, to time.Time, step time.Duration) (results []rules.QueryResult) {
	metric, _, _ := strings.Cut(q.PromQLTemplate, "{")
	lane := rules.LaneID{Service: q.PlaceholderValues["service"], Environment: q.PlaceholderValues["environment"]}
	for at := from; len(results) == 0 || step > 0 && !at.After(to); at = at.Add(step) {
		s.Inventory.inspect(lane, at, func(v podstate.View) {
			samples := slices.DeleteFunc(podstate.Series(v), func(s rules.Sample) bool { return s.Labels[model.MetricNameLabel] != metric })
			results = append(results, rules.QueryResult{Samples: samples})
		})
	}
	for _, r := range results {
		s.Inventory.nameServices(lane, r.Samples)
	}
	return results
}
