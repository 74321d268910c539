package loop

import (
	"context"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// baselineLearning is how far a rule has learned its baseline: what was normal before the
// deployment. Until it is done, the rule is inconclusive and its evaluations wait.
type baselineLearning struct {
	learner              rules.EvidenceNeedingBaseline
	currentRequest       rules.BaselineRequest
	baselineRequestCount int
	failureCount         int
	isQueued             bool
	requestedSeries      []*queriedBaselineSeries // one per query of the request; nil: it waits for its turn
	isProcessingResults  bool                     // learnAndGetNextRequest is running in the background
}

// maxTotalBaselineRequestsPerRule limits the requests of one rule: for its own baseline and that of every
// reference service.
const maxTotalBaselineRequestsPerRule = 32

func (f *ruleState) prepareBaselineLearning(evidence rules.EvidenceNeedingBaseline) {
	if past, more := evidence.NextBaselineRequest(); more {
		f.pendingBaseline = &baselineLearning{learner: evidence, currentRequest: past, baselineRequestCount: 1}
	}
}

// maxOptionalBaselineFailures is how often an optional baseline may fail before the rule continues without
// it.
const maxOptionalBaselineFailures = 3

func (r *baselineLearning) canSkipBaseline() bool {
	return r.currentRequest.IsOptional() && r.failureCount >= maxOptionalBaselineFailures
}

// learnAndGetNextRequest passes the results to the rule and returns its next request, or nil. It runs in the
// background. Meanwhile nothing else may use the rule's evidence.
func (r *baselineLearning) learnAndGetNextRequest(results [][]rules.QueryResult, bad []rules.TimeRange) (next *baselineLearning, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("learning the baseline panicked: %v", p)
		}
	}()
	r.learner.LearnBaseline(results, bad)
	past, more := r.learner.NextBaselineRequest()
	switch {
	case !more:
		return nil, nil
	case r.baselineRequestCount == maxTotalBaselineRequestsPerRule:
		return nil, fmt.Errorf("the rule requested more than %d baselines", maxTotalBaselineRequestsPerRule)
	}
	return &baselineLearning{learner: r.learner, currentRequest: past, baselineRequestCount: r.baselineRequestCount + 1, isQueued: true}, nil
}

// queueRulesForBaselineQuery queues the rules that have no baseline yet. After a failure they retry at the
// next instant.
func (o *Owner) queueRulesForBaselineQuery(h *laneState, s *watchEvaluator, last time.Time) {
	for _, f := range s.ruleStates {
		if f.pendingBaseline != nil && !f.pendingBaseline.isQueued && (f.lastEvaluationError == nil || last.After(f.lastAttemptedInstant)) {
			f.pendingBaseline.isQueued = true
			o.baselineQueryCache.waitingRules = append(o.baselineQueryCache.waitingRules, ruleRef{h, s, f})
		}
	}
}

// advanceBaselinesOfAllLanes lets rules learn whose results have arrived, and queries what others still need.
func (o *Owner) advanceBaselinesOfAllLanes(ctx context.Context, now time.Time) {
	o.baselineQueryCache.dropRulesNoLongerWaiting()
	o.baselineQueryCache.evictUnused(now)
	o.baselineQueryCache.reserveSeriesForWaitingRules(now)
	for _, m := range o.baselineQueryCache.waitingRules {
		switch whole, failed := m.ruleState.pendingBaseline.haveAllResultsArrived(); {
		case failed != nil && m.ruleState.pendingBaseline.canSkipBaseline():
			o.learnBaselineInBackground(m, failed)
		case failed != nil:
			m.ruleState.makeBlindAfterBaselineFailure(failed, m.watchEvaluator.latestEvaluableInstant(now))
			o.submitEvaluationsAndStartRollback(ctx, m.lane, m.watchEvaluator, now)
		case whole:
			o.learnBaselineInBackground(m, nil)
		}
	}
	for b, asked := range o.baselineQueryCache.groupDueQueriesAndMarkRunning() {
		o.startBaselineQueries(b, asked)
	}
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
	f.lastEvaluationError, f.lastAttemptedInstant = err, last
	f.lastEvaluation = rules.Evaluation{RuleName: f.ruleName, Verdict: rules.VerdictForError(err), MaxPower: rules.PowerAuto, Reason: "Reading the baseline failed. " + rules.DescribeQueryError(err)}
	f.pendingBaseline.isQueued, f.pendingBaseline.requestedSeries, f.pendingBaseline.failureCount = false, nil, f.pendingBaseline.failureCount+1
}

// learnBaselineInBackground learns from the results in the background, because it takes a while. Results that
// are missing from an optional baseline get the error unread.
func (o *Owner) learnBaselineInBackground(m ruleRef, unread error) {
	r, bad := m.ruleState.pendingBaseline, m.lane.BadVersionPeriods()
	o.excludeReferenceDeploymentPeriods(m.lane, r.learner)
	results := make([][]rules.QueryResult, len(r.requestedSeries))
	for i, part := range r.requestedSeries {
		results[i] = part.resultsPaddedWithError(unread)
	}
	r.isProcessingResults = true
	o.backgroundTasks.runningQueriesWaitGroup.Go(func() {
		o.backgroundTasks.baselineLearningSlots <- struct{}{}
		next, err := r.learnAndGetNextRequest(results, bad)
		<-o.backgroundTasks.baselineLearningSlots
		o.sendFunctionToLoop(func(ctx context.Context) { o.handleLearnedBaseline(ctx, m, next, err) })
	})
}

// handleLearnedBaseline starts the evaluations of a rule that has its baseline. A rule that needs more
// keeps its place in the queue.
func (o *Owner) handleLearnedBaseline(ctx context.Context, m ruleRef, next *baselineLearning, err error) {
	f, now := m.ruleState, o.Now()
	f.pendingBaseline, f.lastEvaluationError, f.lastEvaluation = next, nil, newPendingEvaluation(f.ruleName)
	if err != nil {
		f.makeBlindForever(err)
	}
	o.advanceBaselinesOfAllLanes(ctx, now)
	o.submitEvaluationsAndStartRollback(ctx, m.lane, m.watchEvaluator, now)
}

func (o *Owner) startBaselineQueries(b queryBatch, asked []*queriedBaselineSeries) {
	queries := make([]rules.Query, len(asked))
	for i, r := range asked {
		queries[i] = r.query
	}
	pace := o.backgroundTasks.getOrCreateRangeQuerySlots(rangeQuerySlotsKey{b.prometheusName, true})
	o.backgroundTasks.runningQueriesWaitGroup.Go(func() {
		results := failAllResultsIfCountIsWrong(o.runQueryBatch(b, queries, pace), len(queries), b)
		o.sendFunctionToLoop(func(ctx context.Context) {
			for i, r := range asked {
				r.addResultsUntilRetry(results[i])
			}
			o.advanceBaselinesOfAllLanes(ctx, o.Now())
		})
	})
}
