package watcher

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/phrase"
)

// applyDamagedEntry assumes the worst about an entry whose content is lost. The lane isn't suspended: its next
// deployment is watched as usual.
func (l *Lane) applyDamagedEntry(e Entry, problem string) {
	l.DamageReason = cmp.Or(l.DamageReason, fmt.Sprintf("Journal entry %d (%s) %s.", e.Seq, e.Kind, problem))
	switch w := l.OpenWatch; {
	case e.Kind == EntryVerdicts, e.Kind == EntryNotificationDeliveryEnded:
		// Without them Bakewatch may do no more than with them, so the watch goes on.
	case e.Kind == EntryCandidatePrepared:
		l.Candidates = nil // it may have been a rejection or a failed test; the watch doesn't depend on it
	case e.Kind == EntryBudgetCharged:
		e.BudgetCharge = &RollbackBudgetCharge{} // counts against the budget of all services
		l.BudgetLaneChargeEntries = append(slices.Clip(l.BudgetLaneChargeEntries), e)
	case e.Kind == EntryWatchClosed && w != nil && w.RollbackResult != nil:
		l.abandonOpenWatch(e) // the entries before it tell how the watch ended
	default:
		l.abandonOpenWatch(e)
		l.Ledger.DamagedEntrySeq = e.Seq
	}
}

// abandonOpenWatch ends the watch without acting, because the lost entry may have been a veto or a newer deployment.
func (l *Lane) abandonOpenWatch(damaged Entry) {
	l.Ledger = l.Ledger.withUnclearLiveVersion()
	w, outcome := l.OpenWatch, OutcomeUndecided
	switch {
	case w == nil:
		return
	case w.RollbackResult != nil:
		outcome = w.outcomeIfSupersededNow()
	case w.RollbackDecision != nil:
		outcome = OutcomeRollbackResultUnknown
	}
	l.Ledger, l.OpenWatch = l.Ledger.withPastWatch(w.toPastWatch(damaged.At, outcome, l.DamageReason)), nil
}

// doubtTargetAfterDamage makes people confirm a target from before a damaged entry. A milder doubt must not hide this one.
func (l Ledger) doubtTargetAfterDamage(target authority.RollbackTarget) authority.RollbackTarget {
	if l.DamagedEntrySeq == 0 || target.Version == "" {
		return target
	}
	doubt := l.doubtAfterDamage()
	if !phrase.BeginsWith(target.DoubtReason, doubt) {
		target.DoubtReason = strings.TrimSpace(doubt + " " + target.DoubtReason)
	}
	return target
}

// withDoubtEndedBy takes a watch that has passed. One from before a restore proves nothing, because the
// deployments that are missing came after it.
func (l Ledger) withDoubtEndedBy(passed *Watch) Ledger {
	isFromBackup := !l.RestoredAt.IsZero() && (passed.Seq < l.DamagedEntrySeq || passed.Deployment.OccurredAt.Before(l.RestoredAt))
	if l.DamagedEntrySeq == 0 || isFromBackup {
		return l
	}
	l = l.withHistory(l.History().WithoutTrust())
	l.TrustedFromSeq = passed.Seq
	l.DamagedEntrySeq, l.RestoredAt = 0, time.Time{}
	return l
}

func (l Ledger) doubtAfterDamage() string {
	if !l.RestoredAt.IsZero() {
		return "Bakewatch was restored from a backup, so it may have missed a deployment that can't be undone."
	}
	return fmt.Sprintf("Journal entry %d is damaged, so Bakewatch may have missed a deployment that can't be undone.", l.DamagedEntrySeq)
}
