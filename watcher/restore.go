package watcher

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
)

// EntriesAfterRestore returns what to append to a lane from a backup, so that people must confirm its rollbacks.
// An open watch goes on, unless it would now carry out a decision that may be long outdated.
func (l Lane) EntriesAfterRestore(now time.Time, text string) []Entry {
	note := Entry{Kind: EntryNoted, NoteTopic: NoteTopicLaneRestored, Text: text}
	w := l.OpenWatch
	if w == nil || l.SuspendedReason != "" || !w.isRollbackOwed() {
		return []Entry{note}
	}
	const reason = "Its rollback was under way when the backup was made, and isn't repeated after the restore. Later deployments may be missing."
	summary := l.summarize(now, reason)
	ended, _ := summary.Ledger.lastWatchOf(w.Deployment.Version)
	closed := Entry{
		Kind: EntryWatchClosed, WatchSeq: w.Seq, Outcome: ended.Outcome, Text: reason,
		Ledger: summary.Ledger, OtherCandidates: summary.OtherCandidates, MustBeUnderstood: true,
	}
	return []Entry{closed, note}
}

// isRollbackOwed reports whether a rollback follows without another ruling.
func (w *Watch) isRollbackOwed() bool {
	if w.Question != nil {
		choice, isAgreed := w.Question.AgreedChoice()
		return isAgreed && choice == authority.ChoiceRollBack
	}
	return w.RollbackDecision != nil && w.RollbackResult == nil
}

func applyRestoreNote(l *Lane, e Entry) {
	l.Ledger.DamagedEntrySeq, l.Ledger.RestoredAt = e.Seq, e.At
	newOpenWatchApplier(func(w *Watch, _ Entry) {
		w.RollbackTarget = l.Ledger.doubtTargetAfterDamage(w.RollbackTarget)
		if w.Question != nil && !w.Question.IsVetoCountdown { // the next ruling turns a countdown into a question
			w.addDoubtToQuestion(l.Ledger.doubtAfterDamage())
		}
	})(l, e)
}

// addDoubtToQuestion shows voters the doubt and takes the power from silence. A new ruling would drop their votes.
func (w *Watch) addDoubtToQuestion(doubt string) {
	ruling := *w.Ruling
	limit := authority.PowerLimit{Name: "restored", MaxPower: rules.PowerAsk, Reason: doubt, IsSafetyGuard: true}
	ruling.PowerLimits = append(slices.Clip(ruling.PowerLimits), limit)
	ruling.SilenceNeedsEvidence = false
	w.Ruling = &ruling
}
