package loop

import (
	"context"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// ruleResults has the results of one rule: results[i][j] is query i at the j-th instant of the batch.
type ruleResults struct {
	ruleRef
	batch      *queryBatch
	queryCount int
	results    [][]rules.QueryResult
	// wasBehindOthers says that a range's time ran out while the server was answering other rules.
	wasBehindOthers bool
}

func (r ruleResults) hasNoError() bool {
	return len(r.results) > 0 && !slices.ContainsFunc(r.results, func(ofQuery []rules.QueryResult) bool { return ofQuery[0].Err != nil })
}

// evaluatedWatch is a watch with the rules that a batch had results for.
type evaluatedWatch struct {
	lane           *laneState
	watchEvaluator *watchEvaluator
	ruleStates     []*ruleState
}

// evaluateResultsAndStartRollbacks evaluates one part of a batch, then drives its lanes.
func (o *Owner) evaluateResultsAndStartRollbacks(ctx context.Context, answered []ruleResults) {
	var watches []evaluatedWatch
	buffer := make([]rules.QueryResult, 64) // more than the queries of a usual rule
	forEachInPortions(ctx, o, answered, func(_ context.Context, r ruleResults) {
		o.excludeReferenceDeploymentPeriods(r.lane, r.ruleState.Evidence)
		r.ruleState.evaluateBatch(*r.batch, r.results, buffer)
		r.ruleState.waitsForItsTurn = r.wasBehindOthers && r.ruleState.hasTimedOut()
		if len(watches) == 0 || watches[len(watches)-1].watchEvaluator != r.watchEvaluator {
			watches = append(watches, evaluatedWatch{lane: r.lane, watchEvaluator: r.watchEvaluator, ruleStates: make([]*ruleState, 0, len(r.watchEvaluator.ruleStates))})
		}
		last := &watches[len(watches)-1]
		last.ruleStates = append(last.ruleStates, r.ruleState)
	}, func(ctx context.Context) {
		troubled, others := splitOffTroubled(watches)
		forEachInPortions(ctx, o, troubled, o.submitEvaluatedWatch, func(ctx context.Context) {
			o.submitLanesOfCompleteEnvironmentChecks(ctx)
			forEachInPortions(ctx, o, others, o.submitEvaluatedWatch, nil)
		})
	})
}

// splitOffTroubled keeps a rollback from waiting for thousands of healthy watches.
func splitOffTroubled(watches []evaluatedWatch) (troubled, others []evaluatedWatch) {
	for _, w := range watches {
		if slices.ContainsFunc(w.ruleStates, (*ruleState).isInTrouble) {
			troubled = append(troubled, w)
		} else {
			others = append(others, w)
		}
	}
	return troubled, others
}

func (f *ruleState) isInTrouble() bool { return !f.breachTracker.troubleStartedAt.IsZero() }

// submitEvaluatedWatch ends the rules' queries only now, so that no tick between two portions submits them early.
func (o *Owner) submitEvaluatedWatch(ctx context.Context, w evaluatedWatch) {
	for _, f := range w.ruleStates {
		f.isQueryRunning = false
	}
	o.submitEvaluationsAndStartRollback(ctx, w.lane, w.watchEvaluator, o.Now())
}

// submitEvaluationsAndStartRollback drives a lane with the current evaluations of its rules, unless its open watch has
// changed since the query.
func (o *Owner) submitEvaluationsAndStartRollback(ctx context.Context, h *laneState, s *watchEvaluator, now time.Time) {
	if h.watchEvaluator != s || !s.isCurrentForWatch(h.OpenWatch) {
		return
	}
	h.noRuleDueUntil, h.nothingDueUntil = s.noRuleDueUntil(now), time.Time{}
	round := s.updateAndBuildEvaluationRound(now)
	if h.awaitsFirstVerdict && slices.ContainsFunc(round.Evaluations, isUpToDate) {
		h.awaitsFirstVerdict = false
		o.MetricsRecorder.ObserveTimeToFirstVerdict(now.Sub(h.OpenWatch.OpenedAt))
	}
	areInstancesKnown := o.findCausesAndQueueInstanceQueries(h, s, round, now)
	if !o.recognizeSharedOutages(h, s, round) || !areInstancesKnown {
		return // it is called again when the instances and the other services are known
	}
	if h.awaitsTarget(round, now) || o.holdRoundForLiveQuery(h, round) {
		return
	}
	round.MetricsLossPagedByWatchSeq = o.findWatchThatPagedAboutMetricsLoss(h.OpenWatch, s, now)
	_ = o.applyInputAndStartRollback(ctx, h.ID, watcher.LaneInput{EvaluationRound: round})
	o.rememberPageAboutMetricsLoss(h.OpenWatch, s, now)
}
