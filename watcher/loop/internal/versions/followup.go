package versions

import (
	"context"
	"errors"
	"time"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/internal/judge/effect"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/followup"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/served"
)

// returnLookback is long enough to see a version appear, and its event stay away.
const returnLookback = 10 * time.Minute

// followUp is about a lane's last watch.
type followUp struct {
	watchSeq uint64
	lastAt   time.Time
	interval time.Duration
	monitor  *served.Monitor
}

// FollowUp reads what was open when the lane's last watch ended. Only one runs at a time, so that no watch waits for them.
func (f *Follower) FollowUp(h *lanes.State, now time.Time) {
	if f.isFollowingUp {
		return
	}
	matter, state := watcher.FindMatterToFollowUp(h.Lane, now), f.followUps.Of(h)
	if matter == followup.None {
		*state = followUp{}
		return
	}
	if now.Sub(state.lastAt).Abs() < state.interval {
		return
	}
	last, plan := h.Ledger.PastWatches[len(h.Ledger.PastWatches)-1], f.planOfOpenWatchOrService(h)
	state.lastAt, state.interval = now, returnLookback
	if plan == nil || matter == followup.Traffic && len(effect.TimesOf(plan)) == 0 {
		return
	}
	if state.watchSeq != last.WatchSeq {
		state.watchSeq, state.monitor = last.WatchSeq, served.NewMonitor(plan, h.ID.Environment, watcher.NewFollowUpQuestion(h.Lane, plan))
	}
	state.interval = served.Interval(plan)
	report := &followup.Report{WatchSeq: last.WatchSeq, Plan: plan, At: now.Add(-time.Duration(plan.IngestionDelay)).Truncate(time.Second)}
	lane, monitor := h.ID, state.monitor
	f.isFollowingUp = true
	f.Loop.Go(func() {
		var errVersions, errLevels error
		if matter != followup.Traffic {
			report.Versions, errVersions = f.queryVersionsSince(plan, lane.Environment, last.ClosedAt, report.At)
		}
		if matter != followup.Quarantine {
			errLevels = monitor.Read(f.queryRange, report)
		}
		f.Loop.Send(func(ctx context.Context) {
			f.isFollowingUp = false
			f.submitFollowUp(ctx, h, report, errors.Join(errVersions, errLevels))
		})
	})
}

func (f *Follower) submitFollowUp(ctx context.Context, h *lanes.State, report *followup.Report, err error) {
	if err == nil && !h.IsForeign {
		err = f.Apply(ctx, h.ID, watcher.LaneInput{FollowUp: report})
		f.submitReturns(ctx, h, report.Versions, report.Versions)
	}
	if err != nil {
		f.Loop.Log.Info("following up a watch failed, and is tried again", "lane", h.ID.String(), "err", err)
	}
}

// queryVersionsSince returns nil if no label tells them. It runs outside the loop.
func (f *Follower) queryVersionsSince(plan *rules.Plan, environment string, since, at time.Time) ([]rules.SeenVersion, error) {
	source, ok := servicehealth.NewVersionSource(*plan, environment)
	step := max(time.Second, time.Duration(plan.EvaluationInterval))
	if !ok || at.Sub(since) < step {
		return nil, nil
	}
	versions, err := f.queryVersions([]servicehealth.VersionSource{source}, at, min(returnLookback, at.Sub(since)), step)
	return versions[0], err
}

// queryRange is a served.QueryFunc.
func (f *Follower) queryRange(from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	return f.Queries.Run(evaluate.Batch{From: from, To: to, Step: step, Timeout: 30 * time.Second}, queries, make(chan struct{}, 1))
}
