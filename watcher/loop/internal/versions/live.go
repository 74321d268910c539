package versions

import (
	"context"
	"errors"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/internal/versionname"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/rounds"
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
	mostOverdue  *lanes.State // of this tick
	dueAt        time.Time    // of mostOverdue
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

// currentTracker starts over if the lane expects something else than before.
func (f *Follower) currentTracker(h *lanes.State, now time.Time) *liveVersionTracker {
	kept := f.trackers.Of(h)
	if t := *kept; t != nil && t.checkIsOfSeq == h.LastEntrySeq && !t.check.LooksForUndo {
		return t
	}
	check, isChecked := h.LiveVersionCheck(now)
	if t := *kept; t == nil || t.check != check {
		*kept = &liveVersionTracker{check: check, isChecked: isChecked, nextQueryAt: now}
	}
	(*kept).checkIsOfSeq = h.LastEntrySeq
	return *kept
}

func (t *liveVersionTracker) hasSurprisingAnswer(h *lanes.State) bool {
	return t.observation.IsFresh && t.observation.Version != h.Ledger.LastKnownLiveVersion()
}

// queueLiveQueryIfDue asks the executor what is live. Idle lanes have a queue of their own, so they never delay a watch.
func (f *Follower) queueLiveQueryIfDue(h *lanes.State, t *liveVersionTracker, now time.Time) {
	queue := &f.idleLiveQueries
	if h.OpenWatch != nil || t.hasSurprisingAnswer(h) {
		queue = &f.watchedLiveQueries
	}
	switch {
	case !t.isChecked, t.isQueryRunning, now.Before(t.nextQueryAt) && t.waitingRound == nil:
	case t.check.LooksForUndo:
		f.startLiveQuery(h, &liveQueryQueue{})
	case len(h.Ledger.PastWatches) == 0 && f.planOfOpenWatchOrService(h) == nil: // made-up services get no turn
		t.nextQueryAt = now.Add(routineLiveQueryInterval)
	case queue.mostOverdue == nil || t.nextQueryAt.Before(queue.dueAt):
		queue.mostOverdue, queue.dueAt = h, t.nextQueryAt
	}
}

func (f *Follower) startQueuedLiveQueries() {
	for _, queue := range []*liveQueryQueue{&f.watchedLiveQueries, &f.idleLiveQueries} {
		if queue.mostOverdue != nil && queue.runningCount < maxLiveQueriesPerQueue {
			f.startLiveQuery(queue.mostOverdue, queue)
		}
		queue.mostOverdue = nil
	}
}

// AwaitLiveVersion keeps a round of the verification until the executor was asked again, so that no recovery
// is reported from an old answer. So it does after a failed rollout, which the tool may undo at any time. The lane
// gets the round together with the answer, past all later stages.
func (f *Follower) AwaitLiveVersion(_ context.Context, r rounds.Round) []rounds.Wait {
	h := r.Lane
	t := f.currentTracker(h, f.Loop.Now())
	if !t.isChecked || !t.check.LooksForUndo && !h.OpenWatch.HasRolloutFailed() {
		return nil
	}
	if t.waitingRound = r.EvaluationRound; !t.isQueryRunning {
		f.startLiveQuery(h, &liveQueryQueue{})
	}
	return []rounds.Wait{{For: "the executor"}}
}

func (f *Follower) startLiveQuery(h *lanes.State, queue *liveQueryQueue) {
	t, plan := *f.trackers.Of(h), f.planOfOpenWatchOrService(h)
	t.nextQueryAt = f.Loop.Now().Add(routineLiveQueryInterval)
	if plan == nil {
		t.observation, t.waitingRound = watcher.LiveVersionObservation{}, nil
		return
	}
	rollback, _ := plan.RollbackForStrategy(rules.DeploymentStrategy(t.check.Subject.DeploymentStrategy))
	round, hasRolloutFailed := t.waitingRound, h.OpenWatch.HasRolloutFailed()
	t.observation.Plan, t.waitingRound, t.isQueryRunning = plan, nil, true
	queue.runningCount++
	f.Loop.Go(func() {
		version, err := f.QueryLiveVersion(f.Loop.Ctx, rollback, t.check.Subject)
		var seen []rules.SeenVersion
		if hasRolloutFailed && err == nil && version != t.check.ExpectedVersion { // instances may be left all the same
			seen = f.queryCurrentVersions(plan, t.check.Subject.Environment)
		}
		f.Loop.Send(func(ctx context.Context) {
			queue.runningCount--
			if t.isQueryRunning = false; t != f.currentTracker(h, f.Loop.Now()) {
				return
			}
			if isFailure(err) && !t.hasLastQueryFailed {
				f.Loop.Log.Warn("the executor can't tell which version is live", "lane", h.ID.String(), "executor", rollback.ExecutorName, "err", err)
			}
			t.recordAnswer(h.AnnouncedNameOfLiveVersion(version), err, f.Loop.Now())
			if t.hasNamedVersion() {
				f.recordLiveVersion(h.ID, t.observation.Version, f.Loop.Now())
			}
			_ = f.Apply(ctx, h.ID, watcher.LaneInput{LiveVersion: &t.observation, EvaluationRound: round, CurrentVersions: seen})
			t.nextQueryAt = f.Loop.Now().Add(t.intervalToNextQuery(h))
			t.observation.Plan = nil // an idle lane's is a copy
		})
	})
}

// isFailure is false for an executor that has nothing to ask, or that sees a rollout going on.
func isFailure(err error) bool {
	_, isRollingOut := errors.AsType[release.ProgressError](err)
	return err != nil && !isRollingOut && !errors.Is(err, actions.ErrLiveVersionNotConfigured)
}

func (f *Follower) planOfOpenWatchOrService(h *lanes.State) *rules.Plan {
	if h.OpenWatch != nil {
		return h.OpenWatch.Plan
	}
	return f.PlanForDeployment(rules.Deployment{Service: h.ID.Service, Environment: h.ID.Environment, FeatureFlag: h.ID.FeatureFlag})
}

func (t *liveVersionTracker) recordAnswer(version string, err error, now time.Time) {
	seen := &t.observation
	t.hasLastQueryFailed = isFailure(err)
	seen.IsFresh = err == nil && !t.isTooVague(version)
	if !seen.IsFresh {
		return
	}
	seen.WasExpectedLive = seen.WasExpectedLive || version == t.check.ExpectedVersion
	if version != seen.Version {
		seen.Version, seen.SameAnswerCount, t.sameAnswerSince = version, 0, now
	}
	seen.SameAnswerCount, seen.SameAnswerFor = seen.SameAnswerCount+1, now.Sub(t.sameAnswerSince)
}

// hasNamedVersion is false for an unknown digest. That may be the expected version, and must not become a target beside it.
func (t *liveVersionTracker) hasNamedVersion() bool {
	seen := t.observation
	return seen.IsFresh && (seen.WasExpectedLive || versionname.RulesOut(seen.Version, t.check.ExpectedVersion))
}

// isTooVague is true for an answer that neither confirms nor denies the expected version, unless the executor has shown that it can.
// An unknown digest is still told before a rollback, because it would prevent one.
func (t *liveVersionTracker) isTooVague(answer string) bool {
	expected := t.check.ExpectedVersion
	switch {
	case answer == expected, t.observation.WasExpectedLive:
		return false
	case t.check.LooksForUndo && answer != t.check.Subject.FromVersion:
		return !versionname.RulesOut(answer, expected)
	}
	return versionname.MayMean(answer, expected)
}

func (t *liveVersionTracker) intervalToNextQuery(h *lanes.State) time.Duration {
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
