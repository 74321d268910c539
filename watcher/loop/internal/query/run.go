// Package query runs batches of queries. Whatever the sampler does, each query gets its own results or an error.
package query

import (
	"context"
	"slices"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/tasks"
)

// Runner calls a sampler, outside the loop.
type Runner struct {
	Loop    *tasks.Loop
	Sampler rules.Sampler
}

// Run returns a result for every query and instant, even if the sampler panics. Range queries wait for a
// slot: after a restart or an outage, all watches catch up at the same time.
func (q Runner) Run(b evaluate.Batch, queries []rules.Query, pace chan struct{}) (results [][]rules.QueryResult) {
	defer func() { results = failAllResultsIfCountIsWrong(results, len(queries), b) }()
	defer panics.Recover(nil)
	if b.Step == 0 {
		ctx, cancel := context.WithTimeout(q.Loop.Ctx, b.Timeout)
		defer cancel()
		return slices.AppendSeq(make([][]rules.QueryResult, 0, len(queries)), slices.Chunk(q.Sampler.QueryInstant(ctx, b.From, queries), 1))
	}
	pace <- struct{}{}
	defer func() { <-pace }()
	ctx, cancel := context.WithTimeout(q.Loop.Ctx, b.Timeout)
	defer cancel()
	return q.Sampler.QueryRange(ctx, b.From, b.To, b.Step, queries)
}

// failAllResultsIfCountIsWrong returns an error for every query if the sampler returned too few or too many
// results, so that no rule gets another rule's result.
func failAllResultsIfCountIsWrong(results [][]rules.QueryResult, queries int, b evaluate.Batch) [][]rules.QueryResult {
	if len(results) == queries && !slices.ContainsFunc(results, func(r []rules.QueryResult) bool { return len(r) != b.Len() }) {
		return results
	}
	none := slices.Repeat([]rules.QueryResult{{Err: rules.NewQueryError(rules.QueryServerError, "Prometheus returned the wrong number of results")}}, b.Len())
	return slices.Repeat([][]rules.QueryResult{none}, queries)
}

// Request is the queries of several rules, in the order of the rules.
type Request struct {
	asked   []Answer // without their results
	queries []rules.CompactQuery
}

// NewRequest may run outside the loop, because the queries of a rule never change.
func NewRequest(parts []evaluate.Part[*evaluate.Progress]) Request {
	ruleCount, queryCount := 0, 0
	for _, part := range parts {
		for _, m := range part.Members {
			ruleCount, queryCount = ruleCount+1, queryCount+len(m.Queries)
		}
	}
	all := Request{make([]Answer, 0, ruleCount), make([]rules.CompactQuery, 0, queryCount)}
	for i, part := range parts {
		for _, m := range part.Members {
			all.Add(m, &parts[i].Batch, m.Queries)
		}
	}
	return all
}

// Add adds a rule that wants the instants of b.
func (r *Request) Add(rule *evaluate.Progress, b *evaluate.Batch, queries []rules.CompactQuery) {
	r.asked, r.queries = append(r.asked, Answer{Rule: rule, Batch: b, queryCount: len(queries)}), append(r.queries, queries...)
}
