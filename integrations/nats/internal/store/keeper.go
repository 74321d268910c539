package store

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// ErrDamaged means that entries were lost after the lanes were loaded. Load them again.
var ErrDamaged = errors.New("the journal has lost entries")

const (
	checkInterval = time.Second
	// flushPause lets the entries of a busy moment share their writes.
	flushPause = 50 * time.Millisecond
)

// Journal has the entries that are there.
type Journal interface {
	watcher.Journal
	watcher.WatchHistoryReader
}

// KeeperConfig is what a Keeper needs from the daemon.
type KeeperConfig struct {
	ReplicaName string
	LeaseEpoch  uint64
	Partition   string
	Now         func() time.Time
	// PlannedLanes are doubted if neither journal nor record can say which lanes there were.
	PlannedLanes func() []rules.LaneID
	// PrepareChannels makes sure that every channel gets the entries that follow.
	PrepareChannels func(context.Context) error
	Log             *slog.Logger
}

// Keeper is a watcher.Journal that hands out no lane with entries missing, unless a later entry says so.
type Keeper struct {
	watcher.WatchHistoryReader

	cfg       KeeperConfig
	store     Store
	journal   watcher.Journal
	recorder  *recorder
	isDamaged atomic.Bool

	copyBudgetLane func(context.Context) error
	isBudgetCopied atomic.Bool
	// reconnects is their number at the last check. A server that restarts may come back with less.
	reconnects atomic.Uint64
}

// NewKeeper returns a keeper for one term as the active replica. Load the lanes, then call Run.
func NewKeeper(s Store, journal Journal, copyBudgetLane func(context.Context) error, cfg KeeperConfig) *Keeper {
	return &Keeper{
		WatchHistoryReader: journal, cfg: cfg, store: s, journal: journal, copyBudgetLane: copyBudgetLane,
		recorder: &recorder{store: s, changed: make(chan struct{}, 1), unwritten: map[rules.LaneID]laneChange{}},
	}
}

// RecordEntry is for loop.Config.OnEntry.
func (k *Keeper) RecordEntry(l *watcher.Lane, e watcher.Entry) { k.recorder.add(l, e) }

// AppendIfLaneUnchanged implements watcher.Journal.
func (k *Keeper) AppendIfLaneUnchanged(ctx context.Context, e watcher.Entry) (watcher.Entry, error) {
	if k.isDamaged.Load() || k.reconnects.Load() != k.countReconnects() {
		if err := k.check(ctx, loadDepth); err != nil {
			return watcher.Entry{}, err
		}
	}
	written, err := k.journal.AppendIfLaneUnchanged(ctx, e)
	if err == nil && e.Lane == watcher.BudgetJournalLaneID {
		k.recorder.add(nil, written)
		k.isBudgetCopied.Store(false)
	}
	return written, err
}

// ReadEntriesToRebuildLane implements watcher.Journal.
func (k *Keeper) ReadEntriesToRebuildLane(ctx context.Context, id rules.LaneID) ([]watcher.Entry, error) {
	head, err := readFact[summaryHead](ctx, k.store, summarySubject(id))
	if err != nil {
		return nil, err
	}
	entries, err := k.journal.ReadEntriesToRebuildLane(ctx, id)
	if err == nil {
		err = k.check(ctx, 0)
	}
	if err != nil {
		return nil, err
	}
	lane := storedLane{id: id, entries: entries, summary: head}
	found := lane.diagnose(loss{})
	if found >= lostKnown {
		k.isDamaged.Store(true)
		return nil, fmt.Errorf("%s: %w", id, ErrDamaged)
	}
	return k.mend(ctx, lane, found, loss{})
}

// LoadEntriesToRebuildEachLane implements watcher.Journal. If the store is damaged, it first says so in every lane that
// may have lost an entry, and ends with the note that pages people. It can be repeated after an error or a crash.
func (k *Keeper) LoadEntriesToRebuildEachLane(ctx context.Context, fold func(rules.LaneID, []watcher.Entry) error) error {
	k.reconnects.Store(k.countReconnects())
	r := recovery{Keeper: k, fold: fold}
	for _, step := range []func(context.Context) error{k.store.CheckFormat, r.inspect, r.raiseFormat, r.fillLostEnd, r.resetConsumers, r.loadLanes, r.reportDamage, r.reportRestore, r.reportUpgrade, r.accept} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Run keeps the record and checks the journal, until ctx ends or it returns ErrDamaged.
func (k *Keeper) Run(ctx context.Context) error {
	checks := time.NewTicker(checkInterval)
	defer checks.Stop()
	changed, paused, wasFailing := k.recorder.changed, (<-chan time.Time)(nil), false
	for {
		var err error
		select {
		case <-ctx.Done():
			return nil
		case <-paused:
			changed = k.recorder.changed
			continue
		case <-changed:
			err = k.recorder.flush(ctx)
			changed, paused = nil, time.After(flushPause)
		case <-checks.C:
			err = errors.Join(k.Flush(ctx), k.check(ctx, 0))
		}
		if errors.Is(err, ErrDamaged) {
			return ErrDamaged
		}
		if err != nil && !wasFailing && ctx.Err() == nil {
			k.cfg.Log.Warn("can't keep the record of the journal, trying again", "err", err)
		}
		wasFailing = err != nil
	}
}

// Flush brings the record up to date. Call it after the last entry.
func (k *Keeper) Flush(ctx context.Context) error {
	err := errors.Join(k.recorder.flush(ctx), k.store.advanceEnds(ctx))
	wasCopied := k.isBudgetCopied.Swap(true)
	if !wasCopied {
		_ = k.copyBudgetLane(ctx) // an old copy only makes the next start read more
	}
	return err
}

func (k *Keeper) countReconnects() uint64 { return k.store.JetStream.Conn().Stats().Reconnects }

// check returns ErrDamaged if the journal has lost more than people know of. It accepts what has expired.
func (k *Keeper) check(ctx context.Context, depth uint64) error {
	reconnects, written := k.countReconnects(), k.recorder.writtenEnd.Load()
	record, err := k.store.ReadRecord(ctx)
	if err != nil {
		return err
	}
	hasLostFacts := record.FirstAt.IsZero() || record.end < written
	record.end = max(record.end, k.recorder.lastSeq())
	damage, err := k.store.Inspect(ctx, record, depth)
	if err != nil {
		return err
	}
	stored := record.checked
	damage.Lost = record.acceptDropped(damage)
	if !damage.isNone() || hasLostFacts || k.isDamaged.Load() {
		k.isDamaged.Store(true)
		return ErrDamaged
	}
	if depth > 0 {
		k.reconnects.Store(reconnects)
	}
	if now := record.after(damage); now.FirstSeq != stored.FirstSeq || now.MaxAge != stored.MaxAge || !slices.Equal(now.Lost, stored.Lost) {
		return writeFact(ctx, k.store, checkedSubject, now)
	}
	return nil
}
