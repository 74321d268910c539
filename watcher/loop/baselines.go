package loop

import (
	"context"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/rules"
)

// baselineLearning is how far a rule has learned its baseline: what was normal before the
// deployment. Until it is done, the rule is inconclusive and its evaluations wait.
type baselineLearning struct {
	*evaluate.Baseline
	failureCount        int  // of those at which the server answered other queries
	holdsLongResults    bool // of earlier requests
	isQueued            bool
	requestedSeries     []*queriedBaselineSeries // one per query of the request; nil: it waits for its turn
	isProcessingResults bool                     // Learn is running in the background
}

// maxOptionalBaselineFailures is how often an optional baseline may fail before the rule continues without
// it.
const maxOptionalBaselineFailures = 3

func (f *ruleState) canSkipBaseline() bool {
	r := f.pendingBaseline
	return !f.needsWholePast && r.Request.IsOptional() && r.failureCount >= maxOptionalBaselineFailures
}

// queueRulesForBaselineQuery queues the rules that have no baseline yet. After a failure they retry at the
// next instant.
func (o *Owner) queueRulesForBaselineQuery(h *laneState, s *watchEvaluator, last time.Time) {
	for _, f := range s.ruleStates {
		ruleRef{h, s, f}.addStandInIfLate(o.BuildRules, last)
		if f.pendingBaseline == nil && f.successor != nil {
			f = f.successor
		}
		if f.pendingBaseline != nil && !f.pendingBaseline.isQueued && (f.Err == nil || last.After(f.lastAttemptedInstant)) {
			o.baselineQueryCache.addToQueue(ruleRef{h, s, f})
		}
	}
}

// advanceBaselinesOfAllLanes lets rules learn whose results have arrived, and queries what others still need.
func (o *Owner) advanceBaselinesOfAllLanes(ctx context.Context, now time.Time) {
	cache := &o.baselineQueryCache
	cache.dropRulesNoLongerWaiting()
	if cache.reserveSeriesForQueuedRules(now) || now.Sub(cache.lastEvictionAt).Abs() >= time.Minute {
		cache.evictUnused(now)
	}
	var arrived []*arrivedBaseline
	var blind []ruleRef
	for _, m := range cache.waitingRules {
		switch whole, failed := m.ruleState.pendingBaseline.haveAllResultsArrived(); {
		case whole, failed != nil && m.ruleState.canSkipBaseline():
			if failed != nil {
				m.addSuccessor(o.BuildRules)
			}
			arrived = append(arrived, o.collectArrivedBaseline(m, failed))
		case failed != nil:
			m.ruleState.makeBlindAfterBaselineFailure(failed, m.watchEvaluator.latestEvaluableInstant(now))
			blind = append(blind, m)
		}
	}
	cache.dropRulesNoLongerWaiting()
	o.learnBaselinesInBackground(arrived)
	for b, parts := range mergeOverlappingBatches(cache.groupDueQueriesAndMarkRunning(), maxInstantsPerBaselineRequest) {
		o.startBaselineQueries(b, parts)
	}
	forEachInPortions(ctx, o, blind, func(ctx context.Context, m ruleRef) {
		o.submitEvaluationsAndStartRollback(ctx, m.lane, m.watchEvaluator, o.Now())
	}, nil)
}

// haveAllResultsArrived reports whether all results of the request have arrived, or why one failed.
func (r *baselineLearning) haveAllResultsArrived() (whole bool, failed error) {
	if r.requestedSeries == nil || r.isProcessingResults {
		return false, nil
	}
	whole = true
	for _, part := range r.requestedSeries {
		if part.lastRequestError != nil {
			return false, part.lastRequestError
		}
		whole = whole && len(part.results) == part.requestedInstantCount
	}
	return whole, nil
}

// makeBlindAfterBaselineFailure makes the rule blind until its baseline can be read.
func (f *ruleState) makeBlindAfterBaselineFailure(err error, last time.Time) {
	f.FailBaseline(err)
	f.lastAttemptedInstant = last
	r := f.pendingBaseline
	if !slices.ContainsFunc(r.requestedSeries, func(s *queriedBaselineSeries) bool { return s.lastRequestError != nil && s.wasServerDown }) {
		r.failureCount++
	}
	if f.needsWholePast { // the request may be too heavy for the server, and a stand-in does the work
		f.lastAttemptedInstant = last.Add(time.Duration(r.failureCount/maxOptionalBaselineFailures) * f.evaluationInterval)
	}
	r.isQueued = false
	r.releaseSeries()
}

const (
	// maxLookBack tells the minutes that plain limits read from the days of other rules.
	maxLookBack  = 2 * time.Hour
	probeTimeout = 5 * time.Second
)

func hasTransientError(results []rules.QueryResult) bool {
	return slices.ContainsFunc(results, func(r rules.QueryResult) bool { return r.Err != nil && !isRefusal(r.Err) })
}

func (o *Owner) startBaselineQueries(b queryBatch, parts []batchPart[*queriedBaselineSeries]) {
	var queries []rules.Query
	for _, part := range parts {
		queries = slices.Grow(queries, len(part.members))
		for _, r := range part.members {
			queries = append(queries, r.query)
		}
	}
	isLookBack := b.to.Sub(b.from) <= maxLookBack && slices.ContainsFunc(queries, func(q rules.Query) bool { return q.IsOptional })
	pace := o.backgroundTasks.getOrCreateRangeQuerySlots(rangeQuerySlotsKey{b.prometheusName, true, isLookBack})
	o.backgroundTasks.runningQueriesWaitGroup.Go(func() {
		results := o.runQueryBatch(b, queries, pace)
		isDown := slices.ContainsFunc(results, hasTransientError)
		if isDown { // tell an outage from a past that can't be read
			now, probe := o.Now(), []rules.Query{{PrometheusName: b.prometheusName, PromQLTemplate: "vector(1)"}}
			isDown = hasTransientError(o.runQueryBatch(queryBatch{from: now, to: now, timeout: probeTimeout}, probe, nil)[0])
		}
		o.sendFunctionToLoop(func(ctx context.Context) {
			for _, part := range parts {
				for _, r := range part.members {
					r.addResultsUntilRetry(b.resultsOfPart(part.batch, results[0]))
					r.wasServerDown, results = isDown, results[1:]
				}
			}
			o.advanceBaselinesOfAllLanes(ctx, o.Now())
		})
	})
}
