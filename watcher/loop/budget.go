package loop

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// rollbackBudgetTracker counts rollbacks in all lanes. Many at once suggest that the metrics are wrong,
// not the deployments. The counts are in the journal, so that they survive restarts and all
// replicas and partitions share them.
type rollbackBudgetTracker struct {
	mu                     sync.Mutex // announcements drive several lanes concurrently
	budgetJournalLane      watcher.Lane
	overallBudgetLimitFunc func() *rules.UnattendedRollbackBudget // for all lanes together; nil: unlimited
}

// currentBudgetSpentReason says why the lane may not roll back without votes; empty: it may.
func (b *rollbackBudgetTracker) currentBudgetSpentReason(l watcher.Lane, now time.Time) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.budgetSpentReason(l, b.currentOverallBudgetLimit(), now)
}

// currentOverallBudgetLimit returns the budget of the current configuration.
func (b *rollbackBudgetTracker) currentOverallBudgetLimit() watcher.OverallBudgetLimitSnapshot {
	return watcher.OverallBudgetLimitSnapshot{Limit: b.overallBudgetLimitFunc()}
}

func (b *rollbackBudgetTracker) budgetSpentReason(l watcher.Lane, of watcher.OverallBudgetLimitSnapshot, now time.Time) string {
	// The lane's own charge may be from a decision that the journal refused.
	anywhere := func(s watcher.RollbackBudgetCharge) bool { return s.WatchSeq != l.OpenWatch.Seq }
	here := func(s watcher.RollbackBudgetCharge) bool { return s.Lane == l.ID && anywhere(s) }
	if all := of.Limit; all != nil && b.countMatchingChargesInPeriod(now, *all, anywhere) >= all.MaxUnattendedRollbacks {
		return fmt.Sprintf("The rollback budget of all services is used up (%s).", all)
	}
	if own := l.OpenWatch.Plan.UnattendedRollbackBudget; own != nil && b.countMatchingChargesInPeriod(now, *own, here) >= own.MaxUnattendedRollbacks {
		return fmt.Sprintf("The rollback budget of %s is used up (%s).", l.ID, own)
	}
	return ""
}

// countMatchingChargesInPeriod returns how many matching rollbacks were charged within the budget's period.
func (b *rollbackBudgetTracker) countMatchingChargesInPeriod(now time.Time, of rules.UnattendedRollbackBudget, these func(watcher.RollbackBudgetCharge) bool) (n int) {
	for _, e := range slices.Backward(b.budgetJournalLane.BudgetLaneChargeEntries) {
		if !e.At.After(now.Add(-time.Duration(of.Period))) {
			break
		}
		if these(*e.BudgetCharge) {
			n++
		}
	}
	return n
}

// isWatchCharged reports whether the watch was charged before. A decision that is repeated after a
// conflict counts once.
func (b *rollbackBudgetTracker) isWatchCharged(watch uint64) bool {
	return slices.ContainsFunc(b.budgetJournalLane.BudgetLaneChargeEntries, func(e watcher.Entry) bool { return e.BudgetCharge.WatchSeq == watch })
}

// checkAndChargeRollbackBudget records a rollback that is about to be decided. If another lane has used up the
// budget, it returns the reason instead. Rollbacks that people decided are charged, but never
// refused. Decision and charge contain the budget, so that the journal can be audited.
func (o *Owner) checkAndChargeRollbackBudget(ctx context.Context, h *laneState, decided watcher.Entry) (refused string, err error) {
	b := o.rollbackBudgetTracker
	b.mu.Lock()
	defer b.mu.Unlock()
	of := b.currentOverallBudgetLimit()
	decided.RollbackDecision.OverallBudgetLimit = &of
	for range maxEntriesPerInput {
		switch {
		case b.isWatchCharged(h.OpenWatch.Seq), of.Limit == nil && h.OpenWatch.Plan.UnattendedRollbackBudget == nil:
			return "", nil
		case !decided.RollbackDecision.IsByPeople():
			if refused = b.budgetSpentReason(*h.Lane, of, decided.At); refused != "" {
				return refused, nil
			}
		}
		err := o.appendAndApplyBudgetCharge(ctx, watcher.RollbackBudgetCharge{Lane: h.ID, WatchSeq: h.OpenWatch.Seq, DecisionMethod: decided.RollbackDecision.DecisionMethod, OverallBudgetLimit: &of}, decided.At)
		if !errors.Is(err, ErrJournalConflict) {
			return "", err
		}
	}
	return "", fmt.Errorf("budget: %w", ErrJournalConflict)
}

func (o *Owner) appendAndApplyBudgetCharge(ctx context.Context, s watcher.RollbackBudgetCharge, at time.Time) error {
	return o.appendToBudgetLane(ctx, watcher.Entry{Kind: watcher.EntryBudgetCharged, At: at, BudgetCharge: &s})
}

// appendToBudgetLane appends and applies an entry, or reads the lane again after a conflict.
func (o *Owner) appendToBudgetLane(ctx context.Context, e watcher.Entry) error {
	b := o.rollbackBudgetTracker
	e.SchemaVersion, e.Lane, e.MustBeUnderstood = watcher.EntrySchemaVersion, BudgetJournalLaneID, watcher.MustUnderstandEntryKinds[e.Kind]
	e.ReplicaName, e.LeaseEpoch, e.Partition = o.ReplicaName, o.LeaseEpoch, o.Partition
	e.Seq, e.PreviousLaneEntryHash = b.budgetJournalLane.LastEntrySeq, b.budgetJournalLane.LastEntryHash
	written, err := o.Journal.AppendIfLaneUnchanged(ctx, e)
	if err == nil {
		b.budgetJournalLane = b.budgetJournalLane.WithEntryApplied(written)
		o.MetricsRecorder.CountEntry(written)
		return nil
	}
	if errors.Is(err, ErrJournalConflict) {
		entries, readErr := o.Journal.ReadEntriesToRebuildLane(ctx, BudgetJournalLaneID)
		if readErr != nil {
			return fmt.Errorf("read the budget again: %w", readErr)
		}
		b.budgetJournalLane = watcher.RebuildLane(BudgetJournalLaneID, entries)
	}
	return err
}
