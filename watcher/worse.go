package watcher

import (
	"slices"
	"strings"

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
	if i < 0 || !strings.HasPrefix(in.HeldEvaluations[i].GraveHarm.Text, serving.WorseText) {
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
	restored := w.RollbackIntent.Subject.TargetVersion
	isRestored := func(r history.Row) bool { return r.Version == restored && r.Is(l.Ledger.History().Expected()) }
	var record *target.Record
	if changed.isWorse {
		record = &target.Record{
			DeployedAt: w.RollbackIntendedAt, At: e.At, Harm: "The rollback to it made things worse.", IsGrave: true, HadPassed: l.Ledger.isHealthy(restored),
		}
	}
	switch hasFailed := w.RollbackResult != nil && !w.HasRollbackOrFallbackSucceeded(); {
	case changed.isWorse && hasFailed: // the target has no row of its own
		l.Ledger = l.Ledger.withRecord(restored, *record)
	case changed.isWorse, w.isWorse:
		l.Ledger = l.Ledger.withHistory(l.Ledger.History().WithRecord(isRestored, record))
	}
}
