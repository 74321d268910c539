package loop

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// backgroundTasks holds what runs outside the loop's goroutine.
type backgroundTasks struct {
	ctx                             context.Context            // outlives the loop's context by the grace period
	grantExecutionsByIdempotencyKey map[string]*grantExecution // grants that this process may execute
	runningRollbackCount            int
	runningQueriesWaitGroup         sync.WaitGroup
	rangeQuerySlotsByKey            map[rangeQuerySlotsKey]chan struct{} // limit concurrent range queries
	baselineLearningSlots           chan struct{}                        // limits how many rules learn at once
}

func newBackgroundTasks() backgroundTasks {
	return backgroundTasks{grantExecutionsByIdempotencyKey: map[string]*grantExecution{}, rangeQuerySlotsByKey: map[rangeQuerySlotsKey]chan struct{}{}, baselineLearningSlots: make(chan struct{}, 2)}
}

// rangeQuerySlotsKey is what the limits of range queries apply to. Baselines have a limit of their own: a
// query over a week takes a server about a hundred times as long as catching up, which must not
// wait for it.
type rangeQuerySlotsKey struct {
	prometheusName       string
	isForBaselineQueries bool
	isForLookBacks       bool // a plain limit must not wait for those weeks either
}

// Concurrent range queries per Prometheus.
const (
	maxConcurrentCatchUpQueries  = 8
	maxConcurrentBaselineQueries = 2
)

func (b *backgroundTasks) getOrCreateRangeQuerySlots(of rangeQuerySlotsKey) chan struct{} {
	if b.rangeQuerySlotsByKey[of] == nil {
		most := maxConcurrentCatchUpQueries
		if of.isForBaselineQueries {
			most = maxConcurrentBaselineQueries
		}
		b.rangeQuerySlotsByKey[of] = make(chan struct{}, most)
	}
	return b.rangeQuerySlotsByKey[of]
}

// ruleRef identifies a rule of an open watch.
type ruleRef struct {
	lane           *laneState
	watchEvaluator *watchEvaluator
	ruleState      *ruleState
}

// isCurrent reports whether the rule still judges the lane's open watch.
func (m ruleRef) isCurrent() bool {
	return m.lane.watchEvaluator == m.watchEvaluator && m.watchEvaluator.isCurrentForWatch(m.lane.OpenWatch)
}

// Limits of one request that catches up.
const (
	maxInstantsPerCatchUpQuery = 500
	rangeQueryTimeout          = 2 * time.Minute
)

// ruleQueries are the queries of several rules, in the order of the rules.
type ruleQueries struct {
	asked   []ruleResults // without their results
	queries []rules.CompactQuery
}

func (r *ruleQueries) add(rule ruleRef, b *queryBatch, queries []rules.CompactQuery) {
	r.asked, r.queries = append(r.asked, ruleResults{ruleRef: rule, batch: b, queryCount: len(queries)}), append(r.queries, queries...)
}

// startRuleQueries sends a batch in the background.
func (o *Owner) startRuleQueries(b queryBatch, parts []batchPart[ruleRef]) {
	pace := o.backgroundTasks.getOrCreateRangeQuerySlots(rangeQuerySlotsKey{prometheusName: b.prometheusName})
	o.backgroundTasks.runningQueriesWaitGroup.Go(func() {
		o.queryAndSendResultsToLoop(b, listRulesAndQueries(parts), pace, o.evaluateResultsAndStartRollbacks)
	})
}

// queryAndSendResultsToLoop calls handle in the loop's goroutine, several times if results come bit by bit.
func (o *Owner) queryAndSendResultsToLoop(b queryBatch, r ruleQueries, pace chan struct{}, handle func(context.Context, []ruleResults)) {
	send := func(answered []ruleResults) {
		o.sendFunctionToLoop(func(ctx context.Context) { handle(ctx, answered) })
	}
	if sampler, is := o.Sampler.(StreamingSampler); is {
		o.streamRuleQueries(sampler, b, newResultCollector(r.asked), r.queries, pace, send)
		return
	}
	copies := make([]rules.Query, len(r.queries))
	for i, q := range r.queries {
		copies[i] = q.Expand()
	}
	send(appendWithResults(nil, b, r.asked, o.runQueryBatch(b, copies, pace)))
}

// listRulesAndQueries may run outside the loop, because the queries of a rule never change.
func listRulesAndQueries(parts []batchPart[ruleRef]) ruleQueries {
	ruleCount, queryCount := 0, 0
	for _, part := range parts {
		for _, m := range part.members {
			ruleCount, queryCount = ruleCount+1, queryCount+len(m.ruleState.Queries)
		}
	}
	all := ruleQueries{make([]ruleResults, 0, ruleCount), make([]rules.CompactQuery, 0, queryCount)}
	for i, part := range parts {
		for _, m := range part.members {
			all.add(m, &parts[i].batch, m.ruleState.Queries)
		}
	}
	return all
}

// appendWithResults gives each rule the results of its own queries and instants.
func appendWithResults(answered []ruleResults, b queryBatch, asked []ruleResults, results [][]rules.QueryResult) []ruleResults {
	answered = slices.Grow(answered, len(asked))
	for _, r := range asked {
		r.results, results = results[:r.queryCount], results[r.queryCount:]
		for i := range r.results {
			r.results[i] = b.resultsOfPart(*r.batch, r.results[i])
		}
		answered = append(answered, r)
	}
	return answered
}

// runQueryBatch returns a result for every query and instant, even if the sampler panics. Range queries wait for a
// slot: after a restart or an outage, all watches catch up at the same time.
func (o *Owner) runQueryBatch(b queryBatch, queries []rules.Query, pace chan struct{}) (results [][]rules.QueryResult) {
	defer func() {
		if p := recover(); p != nil {
			o.Logger.Error("the Prometheus sampler panicked", "cause", fmt.Sprint(p))
			results = nil
		}
		results = failAllResultsIfCountIsWrong(results, len(queries), b)
	}()
	if b.step == 0 {
		ctx, cancel := context.WithTimeout(o.backgroundTasks.ctx, b.timeout)
		defer cancel()
		return slices.AppendSeq(make([][]rules.QueryResult, 0, len(queries)), slices.Chunk(o.Sampler.QueryInstant(ctx, b.from, queries), 1))
	}
	pace <- struct{}{}
	defer func() { <-pace }()
	ctx, cancel := context.WithTimeout(o.backgroundTasks.ctx, b.timeout)
	defer cancel()
	return o.Sampler.QueryRange(ctx, b.from, b.to, b.step, queries)
}

// failAllResultsIfCountIsWrong returns an error for every query if the sampler returned too few or too many
// results, so that no rule gets another rule's result.
func failAllResultsIfCountIsWrong(results [][]rules.QueryResult, queries int, b queryBatch) [][]rules.QueryResult {
	if len(results) == queries && !slices.ContainsFunc(results, func(r []rules.QueryResult) bool { return len(r) != b.instantCountPerQuery() }) {
		return results
	}
	none := slices.Repeat([]rules.QueryResult{{Err: rules.NewQueryError(rules.QueryServerError, "Prometheus returned the wrong number of results")}}, b.instantCountPerQuery())
	return slices.Repeat([][]rules.QueryResult{none}, queries)
}

// sendFunctionToLoop runs a function in the loop's goroutine, unless the loop accepts no more input.
func (o *Owner) sendFunctionToLoop(do func(context.Context)) {
	select {
	case o.loopFunctionsCh <- do:
	case <-o.inputClosedCh:
	}
}
