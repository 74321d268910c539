package watcher

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/history"
	"github.com/bakewatch/bakewatch/watcher/internal/target"
)

// A rollback can make things worse. People are told, and decide: Bakewatch never returns by itself.

// newWorseNote pages once for a major outage that came with the rollback, also while its executor still runs.
func newWorseNote(l Lane, in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if w == nil || w.RollbackIntent == nil || w.isWorse {
		return Entry{}, false
	}
	i := slices.IndexFunc(in.HeldEvaluations, func(e rules.Evaluation) bool { return e.GraveHarm.MustPage() })
	if i < 0 || !in.HeldEvaluations[i].GraveHarm.IsSinceRollback {
		return Entry{}, false
	}
	e := Entry{Kind: EntryNoted, NoteTopic: serving.TopicWorse, IsWorse: true, Text: in.HeldEvaluations[i].GraveHarm.Text}
	e.Evaluations = EvaluationsWithoutQueries(in.HeldEvaluations[i : i+1])
	return e, true
}

// markIfWorse completes the entry of a service that hasn't recovered.
func (w *Watch) markIfWorse(e Entry, found serving.Finding) Entry {
	isOutage := slices.ContainsFunc(e.Evaluations, seesGraveHarm)
	isComplete := e.Recovery != "" && e.Recovery != serving.Partial && !found.IsTargetUnseen
	e.IsWorse = !e.ServiceRecovered && (w.isWorse && isOutage || isComplete && found.IsWorse)
	return e
}

// applyWorsening follows the note and the verification. The target's row gets the harm, so that it is never automatic.
func applyWorsening(l *Lane, e Entry) {
	w := l.OpenWatch
	if w == nil || w.RollbackIntent == nil {
		return
	}
	changed := *w
	if e.NoteTopic == serving.TopicWorse || e.Kind == EntryRollbackVerification {
		changed.isWorse = e.IsWorse
	}
	l.OpenWatch = &changed
	switch hasFailed := w.RollbackResult != nil && !w.HasRollbackOrFallbackSucceeded(); {
	case changed.isWorse && hasFailed: // the target has no row of its own
		l.Ledger = l.Ledger.withRecord(w.RollbackIntent.Subject.TargetVersion, *w.newRecordOfWorsening(l.Ledger, e.At))
	case changed.isWorse:
		l.Ledger = l.Ledger.withHarmOfRestored(w, w.newRecordOfWorsening(l.Ledger, e.At))
	case w.isWorse:
		l.Ledger = l.Ledger.withHarmOfRestored(w, nil)
	}
}

func (w *Watch) newRecordOfWorsening(l Ledger, at time.Time) *target.Record {
	return &target.Record{
		DeployedAt: w.RollbackIntendedAt, At: at, Harm: "The rollback to it made things worse.", IsGrave: true,
		HadPassed: l.isHealthy(w.RollbackIntent.Subject.TargetVersion),
	}
}

// withHarmOfRestored does nothing before the watch's target is expected to be live.
func (l Ledger) withHarmOfRestored(w *Watch, harm *target.Record) Ledger {
	rows := l.History()
	isRestored := func(r history.Row) bool {
		return r.Version == w.RollbackIntent.Subject.TargetVersion && r.Is(rows.Expected())
	}
	return l.withHistory(rows.WithRecord(isRestored, harm))
}
