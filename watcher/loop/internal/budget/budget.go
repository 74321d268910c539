// Package budget counts rollbacks in all lanes. Many at once suggest that the metrics are wrong, not the deployments. The
// counts are in the journal, so that they survive restarts and all replicas and partitions share them.
package budget

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// maxAppends limits the entries and conflicts of one call.
const maxAppends = 100

// Config is what a Tracker works with.
type Config struct {
	Journal                watcher.Journal
	ReplicaName, Partition string
	LeaseEpoch             uint64
	Limit                  func() rules.OverallBudget
	CountEntry             func(watcher.Entry)
	Now                    func() time.Time
	Log                    *slog.Logger
}

// Tracker is for any goroutine.
type Tracker struct {
	Config
	mu   sync.Mutex
	lane watcher.Lane

	published atomic.Pointer[watcher.Lane] // a copy of lane, because mu is held while the journal writes
}

// New returns a tracker without charges.
func New(c Config) *Tracker {
	return &Tracker{Config: c, lane: watcher.Lane{ID: watcher.BudgetJournalLaneID}}
}

// Load comes before all other calls. It returns the last charge that is damaged, or zero.
func (b *Tracker) Load(entries []watcher.Entry) (damaged watcher.Entry) {
	defer b.publish()
	if b.lane = watcher.RebuildLane(b.lane.ID, entries); b.lane.DamageReason != "" {
		b.Log.Warn("the lane of the rollback budget is damaged", "reason", b.lane.DamageReason)
	}
	for _, e := range b.lane.BudgetLaneChargeEntries {
		if e.BudgetCharge.WatchSeq == 0 {
			damaged = e
		}
	}
	return damaged
}

// SpentReason says why the lane may not roll back without votes; empty: it may.
func (b *Tracker) SpentReason(l watcher.Lane, reach release.Reach, now time.Time) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.budgetSpentReason(l, reach, b.Limit(), now)
}

// PreviewSpentReason is SpentReason for the lane's next watch. It never waits.
func (b *Tracker) PreviewSpentReason(id rules.LaneID, plan *rules.Plan, now time.Time) string {
	snapshot := Tracker{Config: b.Config, lane: *cmp.Or(b.published.Load(), &watcher.Lane{})}
	return snapshot.SpentReason(withNextWatch(id, plan), release.Reach{}, now)
}

func withNextWatch(id rules.LaneID, plan *rules.Plan) watcher.Lane {
	return watcher.Lane{ID: id, OpenWatch: &watcher.Watch{Seq: math.MaxUint64, Plan: plan}}
}

func (b *Tracker) publish() { b.published.Store(new(b.lane)) }

// maxSharedChargeAge keeps a release's name that is used again from lifting the budget.
const maxSharedChargeAge = time.Hour

// findSharedCharge returns the watch that was charged for another part of the release, or 0. Each lane shares a charge once.
func (b *Tracker) findSharedCharge(l watcher.Lane, reach release.Reach, now time.Time) uint64 {
	key, announced := l.OpenWatch.ReleaseKey(reach), l.LastAnnouncement()
	for _, e := range slices.Backward(b.lane.BudgetLaneChargeEntries) {
		if key == "" || now.Sub(e.At) > maxSharedChargeAge {
			break
		}
		hasUsedIt := func(p watcher.PastWatch) bool {
			return p.AttemptedRollbackTarget != "" && p.EventID != l.OpenWatch.Deployment.EventID && !p.ClosedAt.Before(e.At)
		}
		isOfRelease := e.BudgetCharge.ReleaseKey == key && (!announced.IsReused || announced.Spans(e.BudgetCharge.DeployedAt))
		isOfCommit := e.BudgetCharge.CommitKey != "" && e.BudgetCharge.CommitKey == release.CommitKey(l.OpenWatch.Deployment)
		if (isOfRelease || isOfCommit) && !slices.ContainsFunc(l.Ledger.PastWatches, hasUsedIt) {
			return e.BudgetCharge.WatchSeq
		}
	}
	return 0
}

func (b *Tracker) budgetSpentReason(l watcher.Lane, reach release.Reach, of rules.OverallBudget, now time.Time) string {
	shared := b.findSharedCharge(l, reach, now)
	// The lane's own charge may be from a decision that the journal refused.
	anywhere := func(s watcher.RollbackBudgetCharge) bool {
		return s.WatchSeq != l.OpenWatch.Seq && (shared == 0 || s.WatchSeq != shared)
	}
	here := func(s watcher.RollbackBudgetCharge) bool { return s.Lane == l.ID && anywhere(s) }
	plan := l.OpenWatch.Plan
	switch {
	case b.isUsedUp(of.Limit, of.IsFuse, now, anywhere):
		return describeUsedUp("all services", of.Limit, of.IsFuse)
	case b.isUsedUp(plan.UnattendedRollbackBudget, plan.IsBudgetFuse, now, here):
		return describeUsedUp(l.ID.String(), plan.UnattendedRollbackBudget, plan.IsBudgetFuse)
	}
	return ""
}

// isUsedUp takes nil for no limit.
func (b *Tracker) isUsedUp(budget *rules.UnattendedRollbackBudget, isFuse bool, now time.Time, matches func(watcher.RollbackBudgetCharge) bool) bool {
	if budget == nil {
		return false
	}
	counted := watcher.ListCountedCharges(b.lane.BudgetLaneChargeEntries, *budget, isFuse, now)
	return len(slices.DeleteFunc(counted, func(c watcher.RollbackBudgetCharge) bool { return !matches(c) })) >= budget.MaxUnattendedRollbacks
}

func describeUsedUp(whose string, budget *rules.UnattendedRollbackBudget, isFuse bool) string {
	text := fmt.Sprintf("The rollback budget of %s is used up (%s).", whose, budget)
	if isFuse {
		text += " A rollback counts until it is seen to help."
	}
	return text
}

// isWatchCharged reports whether the watch was charged before. A decision that is repeated after a
// conflict counts once.
func (b *Tracker) isWatchCharged(watch uint64) bool {
	return slices.ContainsFunc(b.lane.BudgetLaneChargeEntries, func(e watcher.Entry) bool { return e.BudgetCharge.WatchSeq == watch })
}

// Charge records a rollback that is about to be decided. If another lane has used up the
// budget, it returns the reason instead. What people have decided is neither charged nor
// refused. Decision and charge contain the budget, so that the journal can be audited.
func (b *Tracker) Charge(ctx context.Context, l *watcher.Lane, decided watcher.Entry) (refused string, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	of := b.Limit()
	decided.RollbackDecision.OverallBudgetLimit = &of
	var reach release.Reach
	if decided.Ruling != nil && decided.Ruling.Release != nil {
		reach = decided.Ruling.Release.Reach
	}
	for range maxAppends {
		switch {
		case decided.RollbackDecision.DecisionMethod == watcher.DecidedWithRelease, decided.RollbackDecision.IsByPeople():
			return "", nil
		case of.Limit == nil && l.OpenWatch.Plan.UnattendedRollbackBudget == nil:
			return "", nil
		case b.isWatchCharged(l.OpenWatch.Seq):
			decided.RollbackDecision.BudgetText = b.budgetSpentReason(withNextWatch(l.ID, l.OpenWatch.Plan), release.Reach{}, of, decided.At)
			return "", nil
		}
		if refused = b.budgetSpentReason(*l, reach, of, decided.At); refused != "" {
			return refused, nil
		}
		if shared := b.findSharedCharge(*l, reach, decided.At); shared != 0 {
			decided.RollbackDecision.ChargedToWatchSeq = shared
			return "", nil
		}
		charge := watcher.RollbackBudgetCharge{Lane: l.ID, WatchSeq: l.OpenWatch.Seq, DecisionMethod: decided.RollbackDecision.DecisionMethod, OverallBudgetLimit: &of}
		if key := l.OpenWatch.ReleaseKey(reach); key != "" {
			charge.ReleaseKey, charge.DeployedAt = key, l.OpenWatch.Deployment.OccurredAt
			charge.CommitKey = release.CommitKey(l.OpenWatch.Deployment)
		}
		err := b.appendEntry(ctx, watcher.Entry{Kind: watcher.EntryBudgetCharged, At: decided.At, BudgetCharge: &charge})
		if err != nil && !errors.Is(err, watcher.ErrJournalConflict) {
			return "", err
		}
	}
	return "", fmt.Errorf("budget: %w", watcher.ErrJournalConflict)
}

// Credit records that the open watch's rollback has helped. If that fails, the rollback goes on counting.
func (b *Tracker) Credit(ctx context.Context, l *watcher.Lane) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.Limit().IsFuse && !l.OpenWatch.Plan.IsBudgetFuse {
		return
	}
	credit := watcher.RollbackBudgetCharge{Lane: l.ID, WatchSeq: l.OpenWatch.Seq, HasHelped: true}
	isCredit := func(e watcher.Entry) bool { return *e.BudgetCharge == credit }
	for range maxAppends {
		if !b.isWatchCharged(credit.WatchSeq) || slices.ContainsFunc(b.lane.BudgetLaneChargeEntries, isCredit) {
			return
		}
		err := b.appendEntry(ctx, watcher.Entry{Kind: watcher.EntryBudgetCharged, At: b.Now(), BudgetCharge: &credit})
		if err != nil && !errors.Is(err, watcher.ErrJournalConflict) {
			b.Log.Error("can't journal that a rollback has helped, so it still counts against the budget", "service", l.ID.Service, "err", err)
			return
		}
	}
}

// appendEntry appends and applies an entry, or reads the lane again after a conflict.
func (b *Tracker) appendEntry(ctx context.Context, e watcher.Entry) error {
	defer b.publish()
	e.SchemaVersion, e.Lane, e.MustBeUnderstood = watcher.EntrySchemaVersion, watcher.BudgetJournalLaneID, watcher.MustUnderstandEntryKinds[e.Kind]
	e.ReplicaName, e.LeaseEpoch, e.Partition = b.ReplicaName, b.LeaseEpoch, b.Partition
	e.Seq, e.PreviousLaneEntryHash = b.lane.LastEntrySeq, b.lane.LastEntryHash
	written, err := b.Journal.AppendIfLaneUnchanged(ctx, e)
	if err == nil {
		b.lane = b.lane.WithEntryApplied(written)
		b.CountEntry(written)
		return nil
	}
	if errors.Is(err, watcher.ErrJournalConflict) {
		entries, readErr := b.Journal.ReadEntriesToRebuildLane(ctx, watcher.BudgetJournalLaneID)
		if readErr != nil {
			return fmt.Errorf("read the budget again: %w", readErr)
		}
		b.lane = watcher.RebuildLane(watcher.BudgetJournalLaneID, entries)
	}
	return err
}

// armingNoteTimeout is short, because rollbacks wait for the budget's lane, and people for their order.
const armingNoteTimeout = 2 * time.Second

// AppendArmingNotes appends notes until next has no more. They go to the budget's lane, which is about all services.
func (b *Tracker) AppendArmingNotes(ctx context.Context, next func(watcher.ArmingHistory) (watcher.Entry, bool)) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, armingNoteTimeout)
	defer cancel()
	for range maxAppends {
		e, ok := next(b.lane.ArmingHistory.OfPartition(b.Partition))
		if !ok {
			break
		}
		e.At = b.Now()
		if err := b.appendEntry(ctx, e); err != nil && !errors.Is(err, watcher.ErrJournalConflict) {
			b.Log.Error("journaling an order to disarm or arm failed", "note", e.Text, "err", err)
			return err
		}
	}
	return nil
}
