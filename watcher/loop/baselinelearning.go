package loop

import (
	"context"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/rules"
)

// arrivedBaseline is the results of a rule's request, and what follows once the rule has learned them.
type arrivedBaseline struct {
	ruleRef
	learning          *baselineLearning
	results           [][]rules.QueryResult
	badVersionPeriods []rules.TimeRange
	learned           evaluate.Learned
}

// collectArrivedBaseline gives the error unread to results that are missing from an optional baseline.
func (o *Owner) collectArrivedBaseline(m ruleRef, unread error) *arrivedBaseline {
	r := m.ruleState.pendingBaseline
	r.isProcessingResults = true
	o.excludeReferenceDeploymentPeriods(m.lane, m.ruleState.Evidence)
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
			a.learned = a.learning.Learn(a.results, a.badVersionPeriods)
		}
		<-o.backgroundTasks.baselineLearningSlots
		o.sendFunctionToLoop(func(ctx context.Context) {
			var changed []*arrivedBaseline // the others go on reading
			for _, a := range arrived {
				hadFailed := a.ruleState.Err != nil
				o.queueNextBaselineRequestOrStartEvaluations(a)
				if hadFailed || a.ruleState.pendingBaseline == nil {
					changed = append(changed, a)
				}
			}
			o.advanceBaselinesOfAllLanes(ctx, o.Now())
			forEachInPortions(ctx, o, changed, func(ctx context.Context, a *arrivedBaseline) {
				o.submitEvaluationsAndStartRollback(ctx, a.lane, a.watchEvaluator, o.Now())
			}, nil)
		})
	})
}

func (o *Owner) queueNextBaselineRequestOrStartEvaluations(a *arrivedBaseline) {
	f := a.ruleState
	a.learning.releaseSeries()
	f.Advance(a.learned)
	f.scheduleNextStep(a.learning.holdsLongResults || a.learning.isRequestLong())
	if f.pendingBaseline != nil {
		o.baselineQueryCache.addToQueue(a.ruleRef)
	} else {
		a.watchEvaluator.replaceRule(f)
	}
}
