// Package releaserows keeps the history behind lists and reports, on every replica. It folds the journal into one row for each
// release, and stores the rows as facts, so that the next start reads them instead of the journal.
//
// A lane's rows count only if they are complete, and end at an entry that the journal still has. Otherwise the lane is
// folded again. So rows may be lost, stale or half written at any time. Nothing waits for them, and they decide nothing.
//
// Start reading at Keeper.Run.
package releaserows

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cenkalti/backoff/v4"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/web/dashboard"
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/internal/releaserow"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/record"
	"github.com/bakewatch/bakewatch/watcher/report"
)

const (
	// saveInterval lets the entries of a busy moment share their writes.
	saveInterval = 2 * time.Second
	// expiryInterval is how long a page may still list a release that the journal has dropped.
	expiryInterval = time.Minute
)

// Keeper feeds a history, and stores its rows.
type Keeper struct {
	Conn     *nats.Conn
	Journal  *nats.Journal
	Facts    *nats.FactStore
	History  *dashboard.History
	Belongs  func(watcher.Entry) bool // false for the entries of other partitions
	IsActive func() bool              // only the active replica writes
	Log      *slog.Logger

	// followedSeq is the entry up to which the history is complete, plus 1. It is 0 while the history loads.
	followedSeq atomic.Uint64

	mu        sync.Mutex // comes before the history's own lock
	lanes     map[rules.LaneID]*lane
	beginning releaserow.Beginning
}

// lane is how far the history and the store have come with a lane.
type lane struct {
	position
	isUnsaved bool
	stored    checksums
}

// position is the last entry of a lane that its rows include.
type position struct {
	Seq  uint64 `json:"seq"`
	Hash string `json:"hash"`
	// StartSeq is the last `opened` or `closed` entry up to there.
	StartSeq uint64 `json:"start,omitempty"`
}

func startsLane(e watcher.Entry) bool {
	hasLedger := e.Kind == watcher.EntryWatchOpened || e.Kind == watcher.EntryWatchClosed
	return hasLedger && e.UnreadableReason == ""
}

// Run returns nil when ctx ends.
func (k *Keeper) Run(ctx context.Context) error {
	var tasks errgroup.Group
	tasks.Go(func() error { k.maintain(ctx); return nil })
	tasks.Go(func() error { return k.follow(ctx) })
	return tasks.Wait()
}

func (k *Keeper) follow(ctx context.Context) error {
	pauses := backoff.WithContext(backoff.NewExponentialBackOff(backoff.WithMaxElapsedTime(0)), ctx)
	next, err := backoff.RetryNotifyWithData(func() (uint64, error) { return k.load(ctx) }, pauses, func(err error, _ time.Duration) {
		k.Log.Warn("can't read the history of releases, trying again", "err", err)
	})
	if err != nil {
		return nil //nolint:nilerr // only ctx ends the retries
	}
	k.History.MarkCaughtUp()
	k.followedSeq.Store(next)
	debug.FreeOSMemory() // loading takes twice the memory that stays
	return k.Journal.FollowEntries(ctx, next, func(e watcher.Entry) error {
		k.addEntry(e)
		k.followedSeq.Store(e.Seq + 1)
		return nil
	})
}

// addEntry skips the entries that a lane's rows already include.
func (k *Keeper) addEntry(e watcher.Entry) {
	if e.Lane == watcher.BudgetJournalLaneID {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	l := k.findOrAddLane(e.Lane)
	if e.Seq <= l.Seq {
		return
	}
	l.Seq, l.Hash = e.Seq, e.Hash
	if startsLane(e) { // a start reads the later entries anyway
		l.StartSeq, l.isUnsaved = e.Seq, true
	}
	defer panics.Recover(func(err error) { // a report is never worth stopping the watches for
		k.Log.Error("reports leave out an entry", "seq", e.Seq, "err", err)
	})
	if e.UnreadableReason == "" && k.Belongs(e) {
		k.History.AddEntry(e)
	}
}

func (k *Keeper) findOrAddLane(id rules.LaneID) *lane {
	if k.lanes == nil {
		k.lanes = map[rules.LaneID]*lane{}
	}
	if k.lanes[id] == nil {
		k.lanes[id] = &lane{stored: checksums{}}
	}
	return k.lanes[id]
}

// maintain also saves while the history loads, so that a kill loses little of a long read.
func (k *Keeper) maintain(ctx context.Context) {
	saves, expiries := time.Tick(saveInterval), time.Tick(expiryInterval)
	wasFailing := false
	for {
		select {
		case <-ctx.Done():
			return
		case <-expiries:
			_ = k.forgetExpired(ctx) // the next one does
		case <-saves:
			err := k.save(ctx)
			if err != nil && !wasFailing && ctx.Err() == nil {
				k.Log.Warn("can't store the rows of releases, so the next start reads more of the journal", "err", err)
			}
			wasFailing = err != nil
		}
	}
}

// forgetExpired drops the releases whose first entry the journal has dropped.
func (k *Keeper) forgetExpired(ctx context.Context) error {
	first, err := k.readBeginning(ctx)
	if err != nil {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.beginning = first
	k.History.Edit(func(releases *report.History, records *record.RuleRecordBuilder) {
		releases.BeginWith(first)
		if first.Seq > 1 {
			records.ForgetBefore(first.At)
		}
	})
	for _, l := range k.lanes {
		if l.Seq > 0 && l.Seq < first.Seq {
			l.position, l.isUnsaved = position{}, true
		}
		l.isUnsaved = l.isUnsaved || l.stored.hasWatchBefore(first.Seq)
	}
	return nil
}

// readBeginning returns no time if the journal is empty.
func (k *Keeper) readBeginning(ctx context.Context) (releaserow.Beginning, error) {
	stream, err := k.Conn.JetStream().Stream(ctx, nats.JournalStreamName)
	if err != nil {
		return releaserow.Beginning{}, err
	}
	first := releaserow.Beginning{Seq: stream.CachedInfo().State.FirstSeq}
	k.mu.Lock()
	known := k.beginning
	k.mu.Unlock()
	if first.Seq == known.Seq && !known.At.IsZero() {
		return known, nil
	}
	msg, err := stream.GetMsg(ctx, max(first.Seq, 1))
	if errors.Is(err, jetstream.ErrMsgNotFound) {
		return first, nil
	}
	if err != nil {
		return first, err
	}
	entry := struct {
		At time.Time `json:"at"`
	}{msg.Time}
	_ = json.Unmarshal(msg.Data, &entry) // of a damaged entry, the server's time will do
	first.At = entry.At
	return first, nil
}
