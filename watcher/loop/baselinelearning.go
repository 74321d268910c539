package loop

import (
	"context"
	"fmt"

	"github.com/bakewatch/bakewatch/rules"
)

// arrivedBaseline is the results of a rule's request, and what follows once the rule has learned them.
type arrivedBaseline struct {
	ruleRef
	learning          *baselineLearning
	results           [][]rules.QueryResult
	badVersionPeriods []rules.TimeRange
	next              *baselineLearning // nil: the rule needs no more
	err               error
}

// collectArrivedBaseline gives the error unread to results that are missing from an optional baseline.
func (o *Owner) collectArrivedBaseline(m ruleRef, unread error) *arrivedBaseline {
	r := m.ruleState.pendingBaseline
	r.isProcessingResults = true
	o.excludeReferenceDeploymentPeriods(m.lane, r.learner)
	a := &arrivedBaseline{ruleRef: m, learning: r, badVersionPeriods: m.lane.BadVersionPeriods()}
	for _, series := range r.requestedSeries {
		a.results = append(a.results, series.resultsPaddedWithError(unread))
	}
	return a
}

// learnBaselinesInBackground learns outside the loop, because it takes a while. Rules that need more are queued
// together, so that their next requests are shared as well.
func (o *Owner) learnBaselinesInBackground(arrived []*arrivedBaseline) {
	if len(arrived) == 0 {
		return
	}
	o.backgroundTasks.runningQueriesWaitGroup.Go(func() {
		o.backgroundTasks.baselineLearningSlots <- struct{}{}
		for _, a := range arrived {
			a.next, a.err = a.learning.learnAndGetNextRequest(a.results, a.badVersionPeriods)
		}
		<-o.backgroundTasks.baselineLearningSlots
		o.sendFunctionToLoop(func(ctx context.Context) {
			var changed []*arrivedBaseline // the others go on reading
			for _, a := range arrived {
				if a.next == nil || a.ruleState.lastEvaluationError != nil {
					changed = append(changed, a)
				}
				o.queueNextBaselineRequestOrStartEvaluations(a)
			}
			o.advanceBaselinesOfAllLanes(ctx, o.Now())
			forEachInPortions(ctx, o, changed, func(ctx context.Context, a *arrivedBaseline) {
				o.submitEvaluationsAndStartRollback(ctx, a.lane, a.watchEvaluator, o.Now())
			}, nil)
		})
	})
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
	return &baselineLearning{learner: r.learner, currentRequest: past, baselineRequestCount: r.baselineRequestCount + 1, holdsLongResults: r.holdsLongResults || r.isRequestLong()}, nil
}

func (o *Owner) queueNextBaselineRequestOrStartEvaluations(a *arrivedBaseline) {
	f := a.ruleState
	a.learning.releaseSeries()
	f.pendingBaseline, f.lastEvaluationError, f.lastEvaluation = a.next, nil, newOwnEvaluation(newPendingEvaluation(f.ruleName))
	switch {
	case a.err != nil:
		f.makeBlindForever(a.err)
	case a.next != nil:
		o.baselineQueryCache.addToQueue(a.ruleRef)
	}
}
