package daemon

import (
	"context"
	"fmt"
	"path/filepath"
	"runtime/debug"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/web/dashboard"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/record"
)

// followHistory keeps the dashboard's history current, on every replica. Nothing waits for it.
func (d *Daemon) followHistory(ctx context.Context) error {
	return d.journal.FollowAllEntries(ctx, func(e watcher.Entry) {
		defer func() { // a report is never worth stopping the watches for
			if p := recover(); p != nil {
				d.cfg.Log.Error("reports leave out an entry; please report this bug", "seq", e.Seq, "panic", p, "stack", string(debug.Stack()))
			}
		}()
		if d.belongsInHistory(e) {
			d.history.AddEntry(e)
		}
	}, d.history.MarkCaughtUp)
}

func (d *Daemon) shrinkHistoryPeriodically(ctx context.Context) error {
	for ticks := time.Tick(time.Hour); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-ticks:
			now := d.clock.now()
			d.history.ForgetBefore(now.Add(-nats.JournalMaxAge), now.Add(-record.DefaultPeriod))
		}
	}
}

// listPlansForDashboard leaves out what may hold a secret: lines of files, and the options of executors.
func (d *Daemon) listPlansForDashboard() dashboard.PlanSet {
	loaded := d.activeConfig.Load().loadedConfig
	set := dashboard.PlanSet{Plans: loaded.PlansInForce, StaleFiles: loaded.FilesOnLastGoodPlan}
	set.Explain = func(p rules.Plan) dashboard.PlanExplanation {
		p.Rollbacks = slices.Clone(p.Rollbacks)
		for i := range p.Rollbacks {
			p.Rollbacks[i].ExecutorOptions = nil
		}
		return dashboard.PlanExplanation(d.cfg.ComponentCatalog.ExplainPlanInParts(p))
	}
	for _, p := range loaded.Problems {
		set.Mistakes = append(set.Mistakes, toMistake(p, d.cfg.DaemonConfigFilePath))
	}
	return set
}

func toMistake(p configs.Problem, daemonFile string) dashboard.Mistake {
	m := dashboard.Mistake{Place: p.File, Section: p.SectionName, Message: p.Message, Hint: p.Hint, IsWarning: p.IsWarning}
	if relative, err := filepath.Rel(filepath.Dir(daemonFile), p.File); err == nil && filepath.IsLocal(relative) {
		m.Place = relative
	}
	if p.Line > 0 {
		m.Place += fmt.Sprintf(":%d:%d", p.Line, p.Column)
	}
	if filepath.Base(p.File) == filepath.Base(daemonFile) && !p.IsWarning {
		m.Message, m.Hint = "the error is not shown here, because it may quote a secret", "run bakewatch check"
	}
	return m
}
