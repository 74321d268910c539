package loop

import (
	"context"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
	"github.com/bakewatch/bakewatch/watcher"
)

// startTrafficCheckIfDue queries in the background whether the version gets requests, once per interval until it does.
// Rules never wait for it.
func (o *Owner) startTrafficCheckIfDue(h *laneState, now time.Time) {
	w, s := h.OpenWatch, h.watchEvaluator
	if s == nil || now.Before(s.nextTrafficCheckAt) || w == nil || !w.NeedsTrafficCheck() {
		return
	}
	if s.isFirstVersionMatchRunning {
		return // after a late event, the version may have requests under another name
	}
	at := now.Add(-s.ingestionDelay).Truncate(time.Second)
	if at.Sub(w.BakeStartedAt) < servicehealth.FirstTrafficCheckDelay(w.Plan) {
		return
	}
	s.nextTrafficCheckAt = farFuture
	check, ok := servicehealth.NewTrafficCheck(w.Plan, w.CurrentlyJudgedDeployment(), w.BakeStartedAt, at)
	if !ok {
		return
	}
	batch := queryBatch{from: at, timeout: s.interval}
	o.backgroundTasks.runningQueriesWaitGroup.Go(func() {
		traffic := check.ReadTraffic(slices.Concat(o.runQueryBatch(batch, check.Queries, nil)...))
		o.sendFunctionToLoop(func(ctx context.Context) {
			if h.watchEvaluator != s || !s.isCurrentForWatch(h.OpenWatch) {
				return
			}
			if traffic.OtherVersions == nil {
				traffic.OtherVersions = s.labelsWithTraffic()
			}
			err := o.applyInputAndStartRollback(ctx, h.ID, watcher.LaneInput{VersionTraffic: traffic})
			if err != nil || traffic.State != rules.TrafficOnNewVersion && traffic.State != rules.TrafficQueryFindsNewVersion {
				s.nextTrafficCheckAt = now.Add(s.interval)
			}
		})
	})
}
