package loop

import (
	"context"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/internal/judge"
	"github.com/bakewatch/bakewatch/internal/judge/effect"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/query"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/tasks"
)

// This file looks at live versions again in their first day. All that it knows is in the journal, so the next active
// replica simply goes on. It takes one look at a time, outside the loop, so that no watch waits for it.

const (
	// lookQueryTimeout is below the default interval, because a query takes a slot that a rule may need.
	lookQueryTimeout = 10 * time.Second
	// lookPause follows a failure. It is also how soon a changed plan counts.
	lookPause = 30 * time.Minute
	// lookRestFactor leaves Prometheus to the watches for most of the time, however many looks are due.
	lookRestFactor = 2
)

// looker is a job of the loop.
type looker struct {
	Loop              *tasks.Loop
	Queries           query.Runner
	Apply             lanes.ApplyFunc
	BuildRules        func(rules.Plan) ([]rules.Rule, error)
	PlanForDeployment func(rules.Deployment) *rules.Plan

	dueAt      lanes.Slots[time.Time]
	isRunning  bool
	restsUntil time.Time
}

// Visit starts the lane's look if it is due.
func (k *looker) Visit(h *lanes.State, now time.Time) {
	past := watcher.FindWatchToLookAt(h.Lane)
	if past == nil || k.isRunning || isAhead(k.restsUntil, now) || now.Sub(past.OpenedAt) > effect.StaleAfter {
		return
	}
	dueAt := k.dueAt.Of(h)
	if isAhead(*dueAt, now) {
		return
	}
	*dueAt = now.Add(lookPause)
	d := h.Ledger.Ended.Deployment
	plan := k.PlanForDeployment(d)
	if plan == nil {
		return
	}
	until, next := past.Changes.Schedule(effect.TimesOf(plan), d.OccurredAt, now)
	if !next.IsZero() && next.Before(*dueAt) {
		*dueAt = next
	}
	if !until.IsZero() {
		look := effect.Look{DeployedAt: d.OccurredAt, Until: until, Report: past.Changes, Accepted: watcher.CeilingsByKind(h.Ledger, d, plan), IsLate: effect.IsLate(until, now)}
		k.start(h, past.WatchSeq, judge.Config{Plan: plan, Deployment: d, Build: k.BuildRules}, look)
	}
}

// isAhead is false for a time that a step of the clock has left far away.
func isAhead(at, now time.Time) bool { return at.After(now) && at.Sub(now) <= lookPause }

func (k *looker) start(h *lanes.State, watchSeq uint64, c judge.Config, look effect.Look) {
	lane, marks, startedAt := h.ID, marksBefore(h.Periods(), look.DeployedAt), k.Loop.Now()
	k.isRunning = true
	k.Loop.Go(func() {
		result, err := k.look(c, look, marks)
		k.Loop.Send(func(ctx context.Context) {
			now := k.Loop.Now()
			k.isRunning, k.restsUntil = false, now.Add(lookRestFactor*now.Sub(startedAt))
			if err == nil {
				report := &watcher.LookReport{Result: result, Offer: watcher.RollbackOffer{WatchSeq: watchSeq}, Plan: c.Plan}
				err = k.Apply(ctx, lane, watcher.LaneInput{Look: report})
			}
			if err != nil {
				k.Loop.Log.Info("a later look failed, and is tried again", "lane", lane.String(), "err", err)
			}
		})
	})
}

// marksBefore leaves out the doubts about the version itself, whose hours must be read.
func marksBefore(p picture.Periods, deployedAt time.Time) picture.Periods {
	for _, periods := range [][]rules.TimeRange{p.Bad, p.Lingering} {
		for i, period := range periods {
			if period.To.After(deployedAt) {
				periods[i] = rules.TimeRange{From: slices.MinFunc([]time.Time{period.From, deployedAt}, time.Time.Compare), To: deployedAt}
			}
		}
	}
	return p
}

func (k *looker) look(c judge.Config, look effect.Look, marks picture.Periods) (_ effect.Result, err error) {
	defer panics.Into(&err)
	return c.LookLater(look, marks, func(r rules.BaselineRequest) (results [][]rules.QueryResult) {
		b := evaluate.Batch{Prometheus: c.Plan.PrometheusName, From: r.From, To: r.To, Step: r.Step, Timeout: lookQueryTimeout}
		for one := range slices.Chunk(r.Queries, 1) {
			if k.Loop.Err() != nil {
				return [][]rules.QueryResult{{{Err: rules.NewQueryError(rules.QueryTimedOut, "the daemon stops")}}}
			}
			results = append(results, k.Queries.Run(b, one, make(chan struct{}, 1))...)
		}
		return results
	})
}
