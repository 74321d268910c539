package loop

import (
	"context"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/served"
)

// maxTargetSearches run at once. Watches with a breach may use as many again.
const maxTargetSearches = 2

// targetFinder looks for rollback targets that were never announced. What it finds is journaled, the rest is in memory.
type targetFinder struct {
	sightings    map[rules.LaneID]served.Sightings
	runningCount int
}

// targetSearch is the last search for a lane's watch. It is repeated if the version gets another name.
type targetSearch struct {
	watchSeq       uint64
	version, label string
	retryAt        time.Time
	hasFailed      bool // the last one that ended
}

func (f *targetFinder) recordLiveVersion(lane rules.LaneID, version string, at time.Time) {
	if f.sightings == nil {
		f.sightings = map[rules.LaneID]served.Sightings{}
	}
	if rules.IsValidName(version) {
		f.sightings[lane] = f.sightings[lane].With(version, at)
	}
}

// searchIfDue starts one search for each watch that needs it.
func (f *targetFinder) searchIfDue(o *Owner, h *laneState, now time.Time) {
	w := h.OpenWatch
	if w == nil || f.runningCount >= 2*maxTargetSearches || f.runningCount >= maxTargetSearches && !w.IsBreached() {
		return
	}
	this := targetSearch{w.Seq, w.Deployment.Version, w.CurrentlyJudgedDeployment().Version, farFuture, false}
	if last := h.targetSearch; last.watchSeq == this.watchSeq && last.version == this.version && last.label == this.label && now.Before(last.retryAt) {
		return
	}
	hadFailed := h.targetSearch.hasFailed && h.targetSearch.watchSeq == w.Seq
	search := served.Search{Watch: w, Sightings: f.sightings[h.ID]}
	if h.targetSearch = this; !h.NeedsServedVersions(search.LastLive()) {
		return
	}
	this.hasFailed = hadFailed
	h.targetSearch = this
	f.runningCount++
	o.backgroundTasks.runningQueriesWaitGroup.Go(func() {
		versions, err := search.Run(func(from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
			return o.runQueryBatch(queryBatch{from: from, to: to, step: step, timeout: 30 * time.Second}, queries, make(chan struct{}, 1))
		})
		o.sendFunctionToLoop(func(ctx context.Context) {
			if f.runningCount--; h.targetSearch != this || h.OpenWatch == nil || h.OpenWatch.Seq != w.Seq {
				return
			}
			h.targetSearch.hasFailed = err != nil && !isRefusal(err)
			if isRefusal(err) {
				o.Logger.Warn("can't look for a rollback target in the metrics", "lane", h.ID.String(), "err", err)
			}
			if o.applyInputAndStartRollback(ctx, h.ID, watcher.LaneInput{ServedVersions: versions}) != nil || h.targetSearch.hasFailed {
				h.targetSearch.retryAt = o.Now().Add(2 * time.Duration(w.Plan.EvaluationInterval))
			}
		})
	})
}

// awaitsTarget repeats a failed search as soon as a breach shows that Prometheus is back.
func (h *laneState) awaitsTarget(round *watcher.EvaluationRound, now time.Time) bool {
	s := h.watchEvaluator
	isMissing := h.targetSearch.hasFailed && !s.verifiesRollback && slices.ContainsFunc(round.Evaluations, func(e rules.Evaluation) bool { return e.Verdict == rules.VerdictBreached })
	holds := s.targetRetry.holds(s.latestEvaluableInstant(now), isMissing)
	if holds && h.targetSearch.retryAt.Before(farFuture) {
		h.targetSearch.retryAt = now
	}
	return holds
}
