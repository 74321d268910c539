package loop

import (
	"context"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// tick evaluates the rules that are due and drives the lanes that wait for time to pass. Rules that
// are due for the same instants share one request.
func (o *Owner) tick(ctx context.Context, now time.Time) {
	o.retryUnwrittenRollbackEnds(ctx)
	batches, watches, missed := map[queryBatch][]ruleRef{}, 0, 0
	for id, h := range o.laneStatesByID {
		if h.OpenWatch == nil || h.SuspendedReason != "" {
			h.watchEvaluator = nil
			continue
		}
		watches++
		if h.OpenWatch.CanChangeWithoutEvaluations() {
			_ = o.applyInputAndStartRollback(ctx, id, watcher.LaneInput{})
		}
		if h.OpenWatch != nil && h.OpenWatch.AreRulesEvaluatedNow() {
			_ = o.runAndSuspendLaneOnRepeatedPanic(ctx, h, func() error {
				missed += o.batchDueRulesOrSubmitIfNoneDue(ctx, h, now, batches)
				o.startVersionMatchIfDue(h, now)
				o.startTrafficCheckIfDue(h, now)
				return nil
			})
		}
	}
	for b, members := range batches {
		o.startRuleQueries(b, members)
	}
	o.advanceBaselinesOfAllLanes(ctx, now)
	o.publishJournalProblems()
	o.startDueLiveQueries(now)
	o.startDiscoveryIfDue(now)
	o.MetricsRecorder.SetOpenWatches(watches)
	if len(batches) > 0 || missed > 0 {
		o.MetricsRecorder.ObserveTickAndMissedEvaluations(o.Now().Sub(now), missed)
	}
}

// batchDueRulesOrSubmitIfNoneDue adds the watch's due rules to the batches. If none is due, it submits the
// current evaluations. It returns how many evaluations were missed because the previous query still runs.
func (o *Owner) batchDueRulesOrSubmitIfNoneDue(ctx context.Context, h *laneState, now time.Time, batches map[queryBatch][]ruleRef) (missed int) {
	if !h.watchEvaluator.isCurrentForWatch(h.OpenWatch) {
		h.watchEvaluator = nil
		if !newEvaluationSchedule(h.OpenWatch).hasFirstInstantPassed(h.OpenWatch, now) {
			return 0 // building rules takes time, and many watches may open at once
		}
		h.watchEvaluator, h.noRuleDueUntil = newWatchEvaluator(h.OpenWatch, h.Ledger, o.BuildRules), time.Time{}
	}
	s, owed := h.watchEvaluator, false
	last := s.latestEvaluableInstant(now)
	if !last.After(h.noRuleDueUntil) {
		return 0
	}
	o.queueRulesForBaselineQuery(h, s, last)
	missed = s.visitDueRulesAndCountMissed(now, func(f *ruleState, first, last time.Time) {
		owed, f.isQueryRunning = true, true
		if longest := first.Add((maxInstantsPerCatchUpQuery - 1) * s.interval); last.After(longest) {
			last = longest
		}
		b := queryBatch{prometheusName: h.OpenWatch.Plan.PrometheusName, from: first, to: last, step: s.interval, timeout: rangeQueryTimeout}
		if first.Equal(last) {
			b.step, b.timeout = 0, s.interval
		}
		batches[b] = append(batches[b], ruleRef{h, s, f})
	})
	if !owed && missed == 0 {
		o.submitEvaluationsAndStartRollback(ctx, h, s, now)
	}
	return missed
}

// evaluateResultsAndStartRollbacks evaluates the rules of a batch, then drives their lanes.
func (o *Owner) evaluateResultsAndStartRollbacks(ctx context.Context, b queryBatch, members []ruleRef, results [][]rules.QueryResult) {
	touched := map[*laneState]*watchEvaluator{}
	for _, m := range members {
		n := len(m.ruleState.queries)
		o.excludeReferenceDeploymentPeriods(m.lane, m.ruleState.evidence)
		m.ruleState.evaluateBatch(b, results[:n])
		results, m.ruleState.isQueryRunning = results[n:], false
		touched[m.lane] = m.watchEvaluator
	}
	for h, s := range touched {
		o.submitEvaluationsAndStartRollback(ctx, h, s, o.Now())
	}
}

// submitEvaluationsAndStartRollback drives a lane with the current evaluations of its rules, unless its open watch has
// changed since the query.
func (o *Owner) submitEvaluationsAndStartRollback(ctx context.Context, h *laneState, s *watchEvaluator, now time.Time) {
	if h.watchEvaluator != s || !s.isCurrentForWatch(h.OpenWatch) {
		return
	}
	h.noRuleDueUntil = s.noRuleDueUntil(now)
	round := s.updateAndBuildEvaluationRound(now)
	areInstancesKnown := o.findCausesAndStartInstanceQueries(h, s, round, now)
	if !o.recognizeSharedOutages(h, s, round) || !areInstancesKnown {
		return // it is called again when the instances and the other services are known
	}
	if o.holdRoundForLiveQuery(h, round) {
		return
	}
	_ = o.applyInputAndStartRollback(ctx, h.ID, watcher.LaneInput{EvaluationRound: round, JoinableQuestion: o.findJoinableQuestion(h, round)})
}
