package watcher

import (
	"context"
	"errors"

	"github.com/bakewatch/bakewatch/rules"
)

// BudgetJournalLaneID is the journal lane that records the rollbacks charged to the budgets.
var BudgetJournalLaneID = rules.LaneID{Service: AllServicesWildcard}

// ErrJournalConflict means that another replica wrote to the lane first: read it again and retry.
var ErrJournalConflict = errors.New("journal: another replica wrote to this lane first")

// Journal is the append-only record of all lanes.
type Journal interface {
	// AppendIfLaneUnchanged writes the entry if e.Seq is still the lane's last sequence (0: the lane is
	// empty), and returns it with its own Seq and Hash. If it isn't, it returns ErrJournalConflict.
	// After any other error the entry may or may not be written. Before it reports a timeout, it reads
	// the lane to find out whether its write arrived.
	AppendIfLaneUnchanged(ctx context.Context, e Entry) (Entry, error)
	// ReadEntriesToRebuildLane returns a lane's entries in order, starting at its last `opened` or `closed`,
	// because both carry everything that the lane remembers. Without either it returns all.
	ReadEntriesToRebuildLane(ctx context.Context, lane rules.LaneID) ([]Entry, error)
	// LoadEntriesToRebuildEachLane calls fold for every lane, with the entries that ReadEntriesToRebuildLane returns.
	LoadEntriesToRebuildEachLane(ctx context.Context, fold func(rules.LaneID, []Entry) error) error
}

// WatchHistoryReader is optional for a Journal. With it, ShowWatch returns as many details of an ended
// watch as of an open one.
type WatchHistoryReader interface {
	// ReadWatch returns the entries of one watch, from its `opened` up to the sequence upTo.
	ReadWatch(ctx context.Context, lane rules.LaneID, watch, upTo uint64) ([]Entry, error)
}
