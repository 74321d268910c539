package loop

import (
	"context"
	"errors"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// The time between two queries of a lane's live version.
const (
	routineLiveQueryInterval  = time.Minute
	mismatchLiveQueryInterval = 5 * time.Second // until a surprising answer is told or over
	undoLiveQueryInterval     = time.Second     // the same, for a version that was just rolled back
)

// maxLiveQueriesPerQueue limits the running queries if a deployment tool hangs.
const maxLiveQueriesPerQueue = 4

// liveQueryQueue starts at most one query per tick, so thousands of lanes take turns and don't overload the
// deployment tool. Lanes with a recent rollback are few, and don't queue.
type liveQueryQueue struct {
	runningCount int
	mostOverdue  *laneState // of this tick
}

// liveVersionTracker is what this replica has heard from a lane's executor since the lane's check last changed.
type liveVersionTracker struct {
	check              watcher.LiveVersionCheck
	isChecked          bool
	checkIsOfSeq       uint64 // the lane's last entry when check was computed
	observation        watcher.LiveVersionObservation
	sameAnswerSince    time.Time
	nextQueryAt        time.Time
	isQueryRunning     bool
	hasLastQueryFailed bool
	waitingRound       *watcher.EvaluationRound // of the verification; it is submitted with the next answer
}

// currentLiveVersionTracker starts over if the lane expects something else than before.
func (h *laneState) currentLiveVersionTracker(now time.Time) *liveVersionTracker {
	if t := h.liveVersionTracker; t != nil && t.checkIsOfSeq == h.LastEntrySeq && !t.check.LooksForUndo {
		return t
	}
	check, isChecked := h.LiveVersionCheck(now)
	if t := h.liveVersionTracker; t == nil || t.check != check {
		h.liveVersionTracker = &liveVersionTracker{check: check, isChecked: isChecked, nextQueryAt: now}
	}
	h.liveVersionTracker.checkIsOfSeq = h.LastEntrySeq
	return h.liveVersionTracker
}

func (t *liveVersionTracker) hasSurprisingAnswer(h *laneState) bool {
	return t.observation.IsFresh && t.observation.Version != h.Ledger.LastKnownLiveVersion()
}

func (t *liveVersionTracker) isRoutine(h *laneState) bool {
	return !t.check.LooksForUndo && !t.hasSurprisingAnswer(h)
}

// queueLiveQueryIfDue asks the executor what is live. Idle lanes have a queue of their own, so they never delay a watch.
func (o *Owner) queueLiveQueryIfDue(h *laneState, now time.Time) {
	t, queue := h.currentLiveVersionTracker(now), &o.idleLiveQueries
	if h.OpenWatch != nil || t.hasSurprisingAnswer(h) {
		queue = &o.watchedLiveQueries
	}
	switch {
	case !t.isChecked, t.isQueryRunning, now.Before(t.nextQueryAt) && t.waitingRound == nil:
	case t.check.LooksForUndo:
		o.startLiveQuery(h, &liveQueryQueue{})
	case len(h.Ledger.PastWatches) == 0 && o.planOfOpenWatchOrService(h) == nil: // made-up services get no turn
		t.nextQueryAt = now.Add(routineLiveQueryInterval)
	case queue.mostOverdue == nil || t.nextQueryAt.Before(queue.mostOverdue.liveVersionTracker.nextQueryAt):
		queue.mostOverdue = h
	}
}

func (o *Owner) startQueuedLiveQueries() {
	for _, queue := range []*liveQueryQueue{&o.watchedLiveQueries, &o.idleLiveQueries} {
		if queue.mostOverdue != nil && queue.runningCount < maxLiveQueriesPerQueue {
			o.startLiveQuery(queue.mostOverdue, queue)
		}
		queue.mostOverdue = nil
	}
}

// holdRoundForLiveQuery keeps a round of the verification until the executor was asked again, so that no recovery
// is reported from an old answer. So it does after a failed rollout, which the tool may undo at any time. It returns false
// for other rounds.
func (o *Owner) holdRoundForLiveQuery(h *laneState, round *watcher.EvaluationRound) bool {
	t := h.currentLiveVersionTracker(o.Now())
	if !t.isChecked || !t.check.LooksForUndo && !h.OpenWatch.HasRolloutFailed() {
		return false
	}
	if t.waitingRound = round; !t.isQueryRunning {
		o.startLiveQuery(h, &liveQueryQueue{})
	}
	return true
}

func (o *Owner) startLiveQuery(h *laneState, queue *liveQueryQueue) {
	t, plan := h.liveVersionTracker, o.planOfOpenWatchOrService(h)
	t.nextQueryAt = o.Now().Add(routineLiveQueryInterval)
	if plan == nil {
		t.observation, t.waitingRound = watcher.LiveVersionObservation{}, nil
		return
	}
	rollback, _ := plan.RollbackForStrategy(rules.DeploymentStrategy(t.check.Subject.DeploymentStrategy))
	round, hasRolloutFailed := t.waitingRound, h.OpenWatch.HasRolloutFailed()
	t.observation.Plan, t.waitingRound, t.isQueryRunning = plan, nil, true
	queue.runningCount++
	o.backgroundTasks.runningQueriesWaitGroup.Go(func() {
		version, err := o.RollbackRunner.QueryLiveVersion(o.backgroundTasks.ctx, rollback, t.check.Subject)
		var seen []rules.SeenVersion
		if hasRolloutFailed && err == nil && version != t.check.ExpectedVersion { // instances may be left all the same
			seen = o.queryCurrentVersions(plan, t.check.Subject.Environment)
		}
		o.sendFunctionToLoop(func(ctx context.Context) {
			queue.runningCount--
			if t.isQueryRunning = false; t != h.currentLiveVersionTracker(o.Now()) {
				return
			}
			if err != nil && !t.hasLastQueryFailed && !errors.Is(err, actions.ErrLiveVersionNotConfigured) {
				o.Logger.Warn("the executor can't tell which version is live", "lane", h.ID.String(), "executor", rollback.ExecutorName, "err", err)
			}
			if t.recordAnswer(h.AnnouncedNameOfLiveVersion(version), err); err == nil {
				o.targetFinder.recordLiveVersion(h.ID, t.observation.Version, o.Now())
			}
			_ = o.applyInputAndStartRollback(ctx, h.ID, watcher.LaneInput{LiveVersion: &t.observation, EvaluationRound: round, CurrentVersions: seen})
			t.nextQueryAt = o.Now().Add(t.intervalToNextQuery(h))
			t.observation.Plan = nil // an idle lane's is a copy
		})
	})
}

func (o *Owner) planOfOpenWatchOrService(h *laneState) *rules.Plan {
	if h.OpenWatch != nil {
		return h.OpenWatch.Plan
	}
	return o.PlanForDeployment(rules.Deployment{Service: h.ID.Service, Environment: h.ID.Environment, FeatureFlag: h.ID.FeatureFlag})
}

func (t *liveVersionTracker) recordAnswer(version string, err error) {
	seen := &t.observation
	if seen.IsFresh, t.hasLastQueryFailed = err == nil, err != nil; err != nil {
		return
	}
	if version != seen.Version {
		seen.Version, seen.SameAnswerCount, t.sameAnswerSince = version, 0, time.Now()
	}
	seen.SameAnswerCount, seen.SameAnswerFor = seen.SameAnswerCount+1, time.Since(t.sameAnswerSince)
}

func (t *liveVersionTracker) intervalToNextQuery(h *laneState) time.Duration {
	switch {
	case t.check.LooksForUndo && t.observation.Version == t.check.Subject.FromVersion:
		return undoLiveQueryInterval
	case t.check.LooksForUndo:
		return watcher.UndoCheckInterval(t.observation.Plan)
	case t.hasSurprisingAnswer(h):
		return mismatchLiveQueryInterval
	}
	return routineLiveQueryInterval
}
