package life

import (
	"cmp"
	"context"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/simulation"
)

// outcome is what became of one deployment.
type outcome struct {
	hasPassed, isAsked, isPaged, isRolledBack bool
	pagedAfter, rolledBackAfter               time.Duration // since the trouble began
	message                                   string        // the first page, or else the last message
}

var ruleCache = kinds.NewRuleCache()

// judge runs the daemon's loop until the watch ends, a rollback is decided, or the samples end. No one answers questions.
func (s *scene) judge(ctx context.Context, plans []rules.Plan, sampler rules.Sampler) (o outcome, err error) {
	isClosed, began := false, timeOf(s.beginsAt)
	daemon, err := simulation.New(ctx, simulation.Config{
		Start: deployedAt, Plans: plans, Sampler: sampler, BuildRules: ruleCache.BuildRules,
		OnEntry: func(entries []watcher.Entry) {
			e := entries[len(entries)-1]
			if e.Kind == watcher.EntryRollbackDecided {
				o.isRolledBack, o.rolledBackAfter = true, e.At.Sub(began)
			}
			if e.Kind == watcher.EntryWatchClosed {
				isClosed, o.hasPassed = true, e.Outcome == watcher.OutcomePassed
			}
		},
		OnMessage: func(channel string, m actions.Message) {
			if o.isAsked = o.isAsked || m.Question != nil; !o.isPaged {
				o.isPaged, o.pagedAfter, o.message = channel == "pager", m.At.Sub(began), m.PlainText()
			}
		},
	})
	if err != nil {
		return o, err
	}
	d := rules.Deployment{
		EventID: "event", Service: watched, Environment: "production", Version: "1.1", DeployedBy: "eve",
		Step: rules.DeploymentStarted, Strategy: rules.StrategyRolling, Labels: s.labels,
	}
	daemon.AssumePassed(d.LaneID(), "1.0")
	err = daemon.Announce(ctx, d)
	for t := scrapeInterval; t <= horizon && err == nil && !isClosed && !o.isRolledBack; t += scrapeInterval {
		if err = daemon.AdvanceTo(ctx, timeOf(t)); t >= s.rolledOutAt && d.Step == rules.DeploymentStarted {
			d.Step, d.OccurredAt = rules.DeploymentFinished, timeOf(s.rolledOutAt)
			err = cmp.Or(err, daemon.Announce(ctx, d))
		}
	}
	return o, err
}
