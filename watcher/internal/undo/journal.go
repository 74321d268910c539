package undo

import (
	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// AddEntry adds the lane's next journal entry. A deployment's ID is the number of its first entry.
func (l *Lane) AddEntry(e watcher.Entry) (r Return) {
	last := len(l.past) - 1
	switch {
	case e.Kind == watcher.EntryWatchOpened && e.ReopensWatchSeq != 0:
		l.reopenedAs = e.Seq
	case e.Deployment != nil && (e.Kind == watcher.EntryWatchOpened || e.NoteTopic == watcher.NoteTopicNoPlan):
		d := *e.Deployment
		// The daemon knows more versions, and when a flag was in trouble. But to be safe, it takes a second try for a return.
		if e.IsRollbackDeployment && (d.FeatureFlag != "" || l.countUpTo(func(p deployment) bool { return p.version == d.Version }) == 0) {
			d.Step = rules.DeploymentRolledBackToVersion
		}
		if d.OccurredAt.IsZero() || d.OccurredAt.After(e.At) {
			d.OccurredAt = e.At
		}
		l.target, l.isBreached = "", false
		return l.Add(e.Seq, d)
	case last < 1 || e.MissingRequiredField() != "":
	case e.NoteTopic == watcher.NoteTopicRollbackUndone && l.past[last].id == 0:
		l.past = l.past[:last]
	case l.past[last].id != e.WatchSeq && (l.reopenedAs == 0 || l.reopenedAs != e.WatchSeq):
	case e.Kind == watcher.EntryStepReported && (e.RenamedFrom != "" || e.Deployment.Version == l.live()):
		d := *e.Deployment // only a later step may have the right name, or say that it goes back
		d.OccurredAt, l.past = l.past[last].at, l.past[:last]
		return l.Add(e.WatchSeq, d)
	case e.Kind == watcher.EntryRulingChanged && !e.Ruling.IsForMissingData:
		l.isBreached = e.Ruling.Power > rules.PowerNone && len(e.Ruling.BreachedRuleNames) > 0 && e.Ruling.BreachAttribution().Cause.MaxPower() >= rules.PowerAsk
	case e.Kind == watcher.EntryRollbackIntended && !e.RollbackIntent.RunsFallbackInsteadOfRollback:
		l.target = e.RollbackIntent.Subject.TargetVersion
	case e.Kind == watcher.EntryRollbackEnded && e.RollbackResult.Status == actions.ResultDone && l.target != "":
		r = l.Add(0, rules.Deployment{Version: l.target, OccurredAt: e.At, Step: rules.DeploymentRolledBackToVersion})
		r.ByBakewatch = true
	case e.Outcome == watcher.OutcomeCancelled && e.Ledger != nil && e.Ledger.History().Expected().Version != l.live():
		r = l.undoAfter(last, 0, rules.Deployment{Version: e.Ledger.History().Expected().Version, OccurredAt: e.At})
		if l.past = append(l.past, deployment{version: r.To}); !l.isBreached {
			return Return{} // rollouts are called off for many reasons
		}
	}
	return r
}
