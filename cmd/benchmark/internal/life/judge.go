package life

import (
	"cmp"
	"context"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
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
	allMessages                               string        // about trouble
	pages                                     int           // incidents at the pager
}

var ruleCache = kinds.NewRuleCache()

// judge runs the daemon's loop until each watch has ended or decided on a rollback, or the samples end. No one answers questions.
func (s *scene) judge(ctx context.Context, plans []rules.Plan, sampler rules.Sampler) (o outcome, err error) {
	ended, paged, began := map[string]bool{}, map[string]bool{}, harness.TimeOf(s.beginsAt)
	daemon, err := simulation.New(ctx, simulation.Config{
		Start: harness.DeployedAt, Plans: plans, Sampler: sampler, BuildRules: ruleCache.BuildRules,
		OnEntry: func(entries []watcher.Entry) {
			e := entries[len(entries)-1]
			if e.Kind == watcher.EntryRollbackDecided {
				ended[e.Lane.Service], o.isRolledBack, o.rolledBackAfter = true, true, e.At.Sub(began)
			}
			if e.Kind == watcher.EntryWatchClosed {
				ended[e.Lane.Service], o.hasPassed = true, e.Outcome == watcher.OutcomePassed
			}
		},
		OnMessage: func(channel string, m actions.Message) {
			if channel == "pager" {
				paged[m.Watch+m.ProblemID] = true
				o.pages = len(paged)
			}
			if m.Topic == string(watcher.EntryRulingChanged) || channel == "pager" {
				o.allMessages += m.PlainText()
			}
			if o.isAsked = o.isAsked || m.Question != nil; !o.isPaged {
				o.isPaged, o.pagedAfter, o.message = channel == "pager", m.At.Sub(began), m.PlainText()
			}
		},
	})
	if err != nil {
		return o, err
	}
	err = s.announce(ctx, daemon, rules.DeploymentStarted, 0)
	for t := scrapeInterval; t <= s.endsAt && err == nil && len(ended) <= len(s.alsoDeployed); t += scrapeInterval {
		if err = daemon.AdvanceTo(ctx, harness.TimeOf(t)); t >= s.rolledOutAt && t < s.rolledOutAt+scrapeInterval {
			err = cmp.Or(err, s.announce(ctx, daemon, rules.DeploymentFinished, s.rolledOutAt))
		}
	}
	return o, err
}

func (s *scene) announce(ctx context.Context, daemon *simulation.Simulation, step rules.DeploymentStep, t int) (err error) {
	for _, name := range append([]string{watched}, s.alsoDeployed...) {
		d := rules.Deployment{
			EventID: name, Service: name, Environment: "production", Version: "1.1", DeployedBy: "eve",
			Step: step, Strategy: rules.StrategyRolling, Labels: s.labels, OccurredAt: harness.TimeOf(t),
		}
		if step == rules.DeploymentStarted {
			daemon.AssumePassed(d.LaneID(), "1.0")
		}
		err = cmp.Or(err, daemon.Announce(ctx, d))
	}
	return err
}
