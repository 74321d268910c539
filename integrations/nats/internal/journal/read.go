package journal

import (
	"context"
	"fmt"
	"slices"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// ReadEntriesToRebuildLane returns a lane's entries since the last "opened" or "closed" entry, including it. If
// there is neither, it returns all entries. Entries that can't be decoded have an UnreadableReason.
func (j *Journal) ReadEntriesToRebuildLane(ctx context.Context, lane rules.LaneID) ([]watcher.Entry, error) {
	entries, err := j.readLatestWatchEntries(ctx, laneSubjectToken(lane))
	if err != nil {
		return nil, fmt.Errorf("read lane %s from the journal: %w", lane, err)
	}
	return entries, nil
}

func (j *Journal) readLatestWatchEntries(ctx context.Context, token string) ([]watcher.Entry, error) {
	if token == budgetToken {
		entries, err := j.readBudgetLane(ctx)
		if err != nil {
			return nil, err
		}
		return j.completeEntriesToRebuildLane(ctx, token, entries)
	}
	end, err := wire.LastSeq(ctx, j.stream, laneSubjectFilter(token))
	if end == 0 || err != nil {
		return nil, err
	}
	begin := uint64(1)
	for _, kind := range []watcher.EntryKind{watcher.EntryWatchOpened, watcher.EntryWatchClosed} {
		last, err := wire.LastSeq(ctx, j.stream, EntrySubject(token, kind))
		if err != nil {
			return nil, err
		}
		begin = max(begin, last)
	}
	// begin can be after end if an entry was written between the requests.
	entries, err := j.readLaneRange(ctx, token, begin, max(begin, end))
	if err != nil {
		return nil, err
	}
	return j.completeEntriesToRebuildLane(ctx, token, entries)
}

// completeEntriesToRebuildLane makes a lane's latest entries start at one with a readable ledger, if there is any.
func (j *Journal) completeEntriesToRebuildLane(ctx context.Context, token string, entries []watcher.Entry) (_ []watcher.Entry, err error) {
	if len(entries) == 0 {
		return nil, nil // deleted in the meantime because of their age
	}
	last := entries[len(entries)-1]
	j.rememberLastEntry(token, last)
	if isUnreadable(entries[0]) {
		if entries, err = j.readLaneRange(ctx, token, 1, last.Seq); err != nil {
			return nil, err
		}
	}
	return trimBeforeLastOpenedOrClosed(entries), nil
}

// ReadWatch returns the entries of a watch, up to and including sequence upTo. A watch is
// identified by the sequence of its "opened" entry. If watch is 0, ReadWatch returns only the
// entry upTo, which belongs to no watch.
func (j *Journal) ReadWatch(ctx context.Context, lane rules.LaneID, watch, upTo uint64) ([]watcher.Entry, error) {
	if watch == 0 {
		watch = upTo
	}
	var entries []watcher.Entry
	token := laneSubjectToken(lane)
	end, err := wire.LastSeq(ctx, j.stream, laneSubjectFilter(token))
	if err != nil {
		CheckUntilReadable(j)
	} else if end > 0 { // otherwise all have expired
		entries, err = j.readLaneRange(ctx, token, watch, upTo)
	}
	if err != nil {
		return nil, fmt.Errorf("read watch %d of lane %s from the journal: %w", watch, lane, err)
	}
	return slices.DeleteFunc(withoutUnreadableEntries(entries), func(e watcher.Entry) bool { return e.WatchSeq != watch && e.Seq != watch && e.Seq != upTo }), nil
}

// ReadLaneFromSeq returns a lane's entries from this sequence on.
func (j *Journal) ReadLaneFromSeq(ctx context.Context, lane rules.LaneID, seq uint64) (entries []watcher.Entry, err error) {
	token := laneSubjectToken(lane)
	end, err := wire.LastSeq(ctx, j.stream, laneSubjectFilter(token))
	if err == nil && end >= seq {
		entries, err = j.readLaneRange(ctx, token, seq, end)
	}
	if err != nil {
		return nil, fmt.Errorf("read lane %s since entry %d from the journal: %w", lane, seq, err)
	}
	return withoutUnreadableEntries(entries), nil
}

// readLaneRange reads a lane's entries between two sequences. The lane must have an entry at or
// after the second one, or the read waits until it times out.
func (j *Journal) readLaneRange(ctx context.Context, token string, from, to uint64) ([]watcher.Entry, error) {
	var entries []watcher.Entry
	err := j.scanMessages(ctx, from, to, []string{laneSubjectFilter(token)}, func(msg wire.Message) error {
		entries = append(entries, decodeEntryOrPlaceholder(msg))
		return nil
	})
	if err != nil { // a rollback may wait for this read
		CheckUntilReadable(j)
	}
	return entries, err
}

// trimBeforeLastOpenedOrClosed returns the entries since the last readable "opened" or "closed" entry.
func trimBeforeLastOpenedOrClosed(entries []watcher.Entry) []watcher.Entry {
	for i := len(entries) - 1; i >= 0; i-- {
		if e := entries[i]; !isUnreadable(e) && (e.Kind == watcher.EntryWatchOpened || e.Kind == watcher.EntryWatchClosed) {
			return entries[i:]
		}
	}
	return entries
}

// CheckUntilReadable is for after a failure. If the journal stays unreadable, that becomes a blockage.
func CheckUntilReadable(j *Journal) {
	j.flow.AddUntilPassed("journal", j.checkReadable)
}

// checkReadable reads the last entry in both ways that a message needs: by a request, and with a consumer.
func (j *Journal) checkReadable(ctx context.Context) error {
	last, err := wire.LastSeq(ctx, j.stream, wire.JournalPrefix+">")
	if err == nil && last > 0 {
		err = j.scanMessages(ctx, last, last, []string{wire.JournalPrefix + ">"}, func(wire.Message) error { return nil })
	}
	if err != nil {
		return fmt.Errorf("stream %s can't be read: %w", wire.JournalStream, err)
	}
	return nil
}

// scanMessages calls each for all messages on the subjects between two sequences. See wire.Scan.
func (j *Journal) scanMessages(ctx context.Context, from, to uint64, subjects []string, each func(wire.Message) error) error {
	return wire.Scan(ctx, j.stream, jetstream.OrderedConsumerConfig{
		FilterSubjects: subjects, DeliverPolicy: jetstream.DeliverByStartSequencePolicy, OptStartSeq: max(from, 1),
	}, to, each)
}

// ReadEntriesOfKind returns the readable entries of a rare kind in all lanes.
func (j *Journal) ReadEntriesOfKind(ctx context.Context, kind watcher.EntryKind) (entries []watcher.Entry, _ error) {
	err := wire.ScanSubject(ctx, j.stream, EntrySubject("*", kind), jetstream.OrderedConsumerConfig{}, func(msg wire.Message) {
		entries = append(entries, decodeEntryOrPlaceholder(msg))
	})
	return withoutUnreadableEntries(entries), err
}
