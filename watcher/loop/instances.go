package loop

import (
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"github.com/bakewatch/bakewatch/rules"
)

// In an outage, thousands of rules would ask for their instances at once, and the queries of the next tick would time out.
const (
	maxInstanceQueriesPerSecond = 50 // in rules
	maxInstanceQueriesAtOnce    = 750
)

// mayQueryInstances keeps half of a server's limit for the queries that a decision waits for.
func (o *Owner) mayQueryInstances(prometheusName string, isAwaited bool, now time.Time) bool {
	limiter := o.instanceQueryLimiters[prometheusName]
	if limiter == nil {
		limiter = rate.NewLimiter(maxInstanceQueriesPerSecond, maxInstanceQueriesAtOnce)
		o.instanceQueryLimiters[prometheusName] = limiter
	}
	return (isAwaited || limiter.TokensAt(now) > maxInstanceQueriesAtOnce/2) && limiter.AllowN(now, 1)
}

// queueInstanceQueries lets the next tick ask which instances are affected, for all rules in trouble together. Until the
// result comes, or if it is an error, the attribution uses the previous counts. It returns false if the server's limit is
// used up: then the next round tries again.
func (o *Owner) queueInstanceQueries(r ruleRef, at time.Time, isAwaited bool, now time.Time) bool {
	w, t := r.lane.OpenWatch, &r.ruleState.breachTracker
	queries := t.instanceLocator.InstanceEventCountQueries(w.CurrentlyJudgedDeployment(), r.ruleState.instanceEventCountWindowLength(at))
	if len(queries) > 0 && !o.mayQueryInstances(w.Plan.PrometheusName, isAwaited, now) {
		return false
	}
	asked := &instanceCountQueryState{evaluationInstant: at, isQuerying: len(queries) > 0}
	if before := t.lastInstanceQuery; before != nil {
		asked.hasLastKnownEventCounts, asked.lastKnownEventCounts = before.hasLastKnownEventCounts, before.lastKnownEventCounts
	}
	if t.lastInstanceQuery = asked; !asked.isQuerying {
		return true
	}
	b := queryBatch{prometheusName: w.Plan.PrometheusName, from: at, to: at, timeout: r.watchEvaluator.interval}
	if o.dueInstanceQueries[b] == nil {
		o.dueInstanceQueries[b] = &ruleQueries{}
	}
	o.dueInstanceQueries[b].add(r, &b, rules.CompactQueries(queries))
	return true
}

func (o *Owner) startDueInstanceQueries() {
	for b, due := range o.dueInstanceQueries {
		o.backgroundTasks.runningQueriesWaitGroup.Go(func() { o.queryAndSendResultsToLoop(b, *due, nil, o.storeInstanceCountsAndSubmit) })
	}
	clear(o.dueInstanceQueries)
}

// storeInstanceCountsAndSubmit stores all counts first, so that watches see which hosts they share.
func (o *Owner) storeInstanceCountsAndSubmit(ctx context.Context, answered []ruleResults) {
	var waiting []ruleRef
	for _, r := range answered {
		t := &r.ruleState.breachTracker
		if asked := t.lastInstanceQuery; asked != nil && asked.evaluationInstant.Equal(r.batch.from) { // otherwise the trouble is over
			asked.wasServerAway = slices.ContainsFunc(slices.Concat(r.results...), isServerAway)
			asked.applyResult(readInstanceEventCounts(t.instanceLocator, slices.Concat(r.results...)))
			if survey := o.surveysByEnvironment[r.lane.ID.Environment]; survey != nil {
				survey.addHosts(r.lane)
			}
			waiting = append(waiting, r.ruleRef)
		}
	}
	forEachInPortions(ctx, o, waiting, func(ctx context.Context, r ruleRef) {
		o.submitEvaluationsAndStartRollback(ctx, r.lane, r.watchEvaluator, o.Now())
	}, nil)
}

func readInstanceEventCounts(locator rules.AffectedInstanceLocator, results []rules.QueryResult) (counts rules.InstanceEventCountsByVersion, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("counting instances panicked: %v", p)
		}
	}()
	return locator.ReadInstanceEventCounts(results)
}
