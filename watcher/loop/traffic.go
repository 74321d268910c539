package loop

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
	"github.com/bakewatch/bakewatch/watcher"
)

// trafficCheck asks whether the version of one watch gets requests.
type trafficCheck struct {
	lane           *laneState
	watchEvaluator *watchEvaluator
	watch          *watcher.Watch
	check          servicehealth.TrafficCheck
	results        []rules.QueryResult
}

// addTrafficCheckIfDue asks whether the version gets requests, once per interval until it does. Rules never wait for it.
func (due *dueWork) addTrafficCheckIfDue(h *laneState) {
	w, s := h.OpenWatch, h.watchEvaluator
	if s == nil || w == nil || due.now.Before(s.trafficCheckDueAt(w)) {
		return
	}
	if s.isFirstVersionMatchRunning {
		return // after a late event, the version may have requests under another name
	}
	at := due.now.Add(-s.ingestionDelay).Truncate(time.Second)
	s.nextTrafficCheckAt = farFuture
	b := queryBatch{prometheusName: w.Plan.PrometheusName, from: at, timeout: s.interval}
	due.trafficChecks[b] = append(due.trafficChecks[b], trafficCheck{lane: h, watchEvaluator: s, watch: w})
}

// trafficCheckDueAt returns farFuture if no check is needed.
func (s *watchEvaluator) trafficCheckDueAt(w *watcher.Watch) time.Time {
	if !w.NeedsTrafficCheck() {
		return farFuture
	}
	firstInstant := w.BakeStartedAt.Add(servicehealth.FirstTrafficCheckDelay(*w.Plan) + time.Second - 1).Truncate(time.Second) // rounded up
	if first := firstInstant.Add(s.ingestionDelay); first.After(s.nextTrafficCheckAt) {
		return first
	}
	return s.nextTrafficCheckAt
}

func (o *Owner) startTrafficChecks(due *dueWork) {
	now := due.now
	for b, checks := range due.trafficChecks {
		o.backgroundTasks.runningQueriesWaitGroup.Go(func() {
			answered := o.queryTraffic(b, checks)
			o.sendFunctionToLoop(func(ctx context.Context) {
				forEachInPortions(ctx, o, answered, func(ctx context.Context, c *trafficCheck) { o.submitTraffic(ctx, c, now) }, nil)
			})
		})
	}
}

// queryTraffic runs outside the loop. The first query of a check settles it for a version that has requests, and
// the others are costly, so they are only sent for the rest.
func (o *Owner) queryTraffic(b queryBatch, checks []trafficCheck) (answered []*trafficCheck) {
	defer func() {
		if p := recover(); p != nil {
			o.Logger.Error("checking for traffic panicked", "cause", fmt.Sprint(p))
			answered = nil
		}
	}()
	for i := range checks {
		c := &checks[i]
		if check, isPossible := servicehealth.NewTrafficCheck(*c.watch.Plan, c.watch.CurrentlyJudgedDeployment(), c.watch.BakeStartedAt, b.from); isPossible {
			c.check, c.results, answered = check, make([]rules.QueryResult, len(check.Queries)), append(answered, c)
		}
	}
	o.queryAndStoreTrafficResults(b, answered, func(c *trafficCheck) ([]rules.Query, []rules.QueryResult) { return c.check.Queries[:1], c.results[:1] })
	unsettled := slices.DeleteFunc(slices.Clone(answered), func(c *trafficCheck) bool { return c.results[0].Err != nil || len(c.results[0].Samples) > 0 })
	o.queryAndStoreTrafficResults(b, unsettled, func(c *trafficCheck) ([]rules.Query, []rules.QueryResult) { return c.check.Queries[1:], c.results[1:] })
	return answered
}

func (o *Owner) queryAndStoreTrafficResults(b queryBatch, checks []*trafficCheck, pick func(*trafficCheck) ([]rules.Query, []rules.QueryResult)) {
	var all []rules.Query
	for _, c := range checks {
		queries, _ := pick(c)
		all = append(all, queries...)
	}
	if len(all) == 0 {
		return
	}
	results := slices.Concat(o.runQueryBatch(b, all, nil)...)
	for _, c := range checks {
		_, own := pick(c)
		results = results[copy(own, results):]
	}
}

func (o *Owner) submitTraffic(ctx context.Context, c *trafficCheck, askedAt time.Time) {
	h, s, traffic := c.lane, c.watchEvaluator, c.check.ReadTraffic(c.results)
	if h.watchEvaluator != s || !s.isCurrentForWatch(h.OpenWatch) {
		return
	}
	if traffic.OtherVersions == nil {
		traffic.OtherVersions = s.labelsWithTraffic()
	}
	err := o.applyInputAndStartRollback(ctx, h.ID, watcher.LaneInput{VersionTraffic: traffic})
	if err != nil || traffic.State != rules.TrafficOnNewVersion && traffic.State != rules.TrafficQueryFindsNewVersion {
		s.nextTrafficCheckAt = askedAt.Add(s.interval)
	}
}
