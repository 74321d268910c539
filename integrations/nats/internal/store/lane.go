package store

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// storedLane is what is left of a lane.
type storedLane struct {
	id      rules.LaneID
	entries []watcher.Entry
	summary summaryHead // zero: it has none
}

// eachLane visits every lane that has entries or a summary.
func eachLane(ctx context.Context, journal watcher.Journal, summaries map[rules.LaneID]summaryHead, visit func(storedLane) error) error {
	unvisited := maps.Clone(summaries)
	err := journal.LoadEntriesToRebuildEachLane(ctx, func(id rules.LaneID, entries []watcher.Entry) error {
		delete(unvisited, id)
		return visit(storedLane{id, entries, summaries[id]})
	})
	if err != nil {
		return err
	}
	for id, head := range unvisited {
		entries, err := journal.ReadEntriesToRebuildLane(ctx, id) // it may have some that don't say whose they are
		if err == nil {
			err = visit(storedLane{id, entries, head})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func compareLanes(a, b rules.LaneID) int { return cmp.Compare(a.String(), b.String()) }

// loss is what the journal has newly lost, of whichever lanes.
type loss struct {
	Spans
	isRecorded bool // the summaries include the lost entries, so they tell whose those were
}

type diagnosis int

const (
	whole       diagnosis = iota
	expired               // the summary has all that is needed
	lostKnown             // the summary has the ledger, but no open watch
	lostUnknown           // anything may have happened
)

func (l storedLane) diagnose(lost loss) diagnosis {
	if l.id == watcher.BudgetJournalLaneID {
		return whole
	}
	var (
		hasStart   = l.start() >= 0
		hasSummary = l.summary.Seq >= max(l.lastThatMatters().Seq, 1) // that is up to date
		// Each entry has the hash of the one before, but nothing in the lane vouches for its end.
		mayLackEnd = lost.last() > l.last().Seq
	)
	switch {
	case mayLackEnd && !lost.isRecorded:
		return lostUnknown
	case !hasSummary && (l.gapEnd() > 0 || !hasStart && lost.last() > 0 || mayLackEnd && needsSummary(new(watcher.RebuildLane(l.id, l.entries)))):
		return lostUnknown
	case !hasSummary, hasStart && l.gapEnd() == 0 && l.summary.Hash == l.lastThatMatters().Hash:
		return whole
	case hasStart, l.summary.HasOpenWatch, lost.last() > 0 && lost.Spans[0].From <= l.summary.Seq:
		return lostKnown
	}
	return expired
}

// start returns the index of the last entry that needs no earlier one, or -1.
func (l storedLane) start() int {
	for i, e := range slices.Backward(l.entries) {
		if e.Ledger != nil || i == 0 && e.PreviousLaneEntryHash == "" {
			return i
		}
	}
	return -1
}

// gapEnd returns the sequence of the first entry since the start that doesn't follow the one before it, or 0.
func (l storedLane) gapEnd() uint64 {
	for i := max(l.start(), 0) + 1; i < len(l.entries); i++ {
		if e := l.entries[i]; e.PreviousLaneEntryHash != "" && e.PreviousLaneEntryHash != l.entries[i-1].Hash {
			return e.Seq
		}
	}
	return 0
}

func (l storedLane) last() watcher.Entry {
	if len(l.entries) == 0 {
		return watcher.Entry{}
	}
	return l.entries[len(l.entries)-1]
}

func (l storedLane) lastThatMatters() watcher.Entry {
	for _, e := range slices.Backward(l.entries) {
		if matters(e) {
			return e
		}
	}
	return watcher.Entry{}
}

// mend appends what makes the lane the fold of its entries again, and returns them all.
func (k *Keeper) mend(ctx context.Context, stored storedLane, found diagnosis, lost loss) ([]watcher.Entry, error) {
	if found == whole && stored.summary.Seq >= stored.lastThatMatters().Seq {
		return stored.entries, nil
	}
	lane := watcher.RebuildLane(stored.id, stored.entries)
	if found == whole || lane.SuspendedReason != "" {
		return k.appendAll(ctx, stored, lane, nil)
	}
	next, err := k.planMending(ctx, stored, lane, found, lost)
	if err != nil {
		return nil, err
	}
	return k.appendAll(ctx, stored, lane, next)
}

// appendAll also brings the lane's summary up to date, and returns all its entries.
func (k *Keeper) appendAll(ctx context.Context, stored storedLane, lane watcher.Lane, next []watcher.Entry) ([]watcher.Entry, error) {
	for _, e := range next {
		written, err := k.append(ctx, stored, e)
		if err != nil {
			return nil, err
		}
		lane, stored.entries = lane.WithEntryApplied(written), append(stored.entries, written)
	}
	k.recorder.add(&lane, stored.lastThatMatters())
	return stored.entries, nil
}

func (k *Keeper) planMending(ctx context.Context, stored storedLane, lane watcher.Lane, found diagnosis, lost loss) ([]watcher.Entry, error) {
	kept, err := readFact[summary](ctx, k.store, summarySubject(stored.id))
	if err != nil {
		return nil, err
	}
	note := kept.Note
	if note.Ledger == nil || stored.start() >= 0 && kept.Seq < stored.lastThatMatters().Seq {
		note = lane.Summary(k.cfg.Now())
	}
	if found == expired {
		return []watcher.Entry{note}, nil
	}
	seq, reason := cmp.Or(lost.last(), max(stored.gapEnd(), 1)-1, kept.Seq), "The journal has lost entries of %s. Its versions are known from a summary."
	if found == lostUnknown {
		note.OtherCandidates, reason = nil, "The journal may have lost entries of %s, even whole deployments." // or a rejection
	}
	return lane.EntriesAfterLoss(note, seq, fmt.Sprintf(reason, stored.id)), nil
}

// append leaves a lane with the partition that wrote to it last.
func (k *Keeper) append(ctx context.Context, to storedLane, e watcher.Entry) (watcher.Entry, error) {
	e.Lane, e.Seq, e.At, e.ReplicaName, e.LeaseEpoch = to.id, to.last().Seq, k.cfg.Now(), k.cfg.ReplicaName, k.cfg.LeaseEpoch
	if e.Partition = cmp.Or(to.last().Partition, e.Partition, k.cfg.Partition); k.cfg.Partition == "" || to.id == watcher.BudgetJournalLaneID {
		e.Partition = k.cfg.Partition
	}
	return k.journal.AppendIfLaneUnchanged(ctx, e)
}
