package nats

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

const (
	pullExpiry    = 10 * time.Second
	pullHeartbeat = 2 * time.Second // detects a lost connection within seconds
	scanBatchSize = 256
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
	end, err := lastSeqForSubject(ctx, j.stream, laneSubjectFilter(token))
	if end == 0 || err != nil {
		return nil, err
	}
	begin := uint64(1)
	for _, kind := range []watcher.EntryKind{watcher.EntryWatchOpened, watcher.EntryWatchClosed} {
		last, err := lastSeqForSubject(ctx, j.stream, entrySubject(token, kind))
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
	entries, err := j.readLaneRange(ctx, laneSubjectToken(lane), watch, upTo)
	if err != nil {
		return nil, fmt.Errorf("read watch %d of lane %s from the journal: %w", watch, lane, err)
	}
	kept := entries[:0]
	for _, e := range withoutUnreadableEntries(entries) {
		if e.WatchSeq == watch || e.Seq == watch || e.Seq == upTo {
			kept = append(kept, e)
		}
	}
	return kept, nil
}

// ReadLaneFromSeq returns a lane's entries from this sequence on.
func (j *Journal) ReadLaneFromSeq(ctx context.Context, lane rules.LaneID, seq uint64) (entries []watcher.Entry, err error) {
	token := laneSubjectToken(lane)
	end, err := lastSeqForSubject(ctx, j.stream, laneSubjectFilter(token))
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
	err := j.scanMessages(ctx, from, to, []string{laneSubjectFilter(token)}, func(msg jetstream.Msg, seq uint64) error {
		entries = append(entries, decodeEntryOrPlaceholder(msg, seq))
		return nil
	})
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

// scanMessages calls each for all messages on the subjects between two sequences. See scanStreamUpToSeq.
func (j *Journal) scanMessages(ctx context.Context, from, to uint64, subjects []string, each func(jetstream.Msg, uint64) error) error {
	return scanStreamUpToSeq(ctx, j.stream, jetstream.OrderedConsumerConfig{
		FilterSubjects: subjects, DeliverPolicy: jetstream.DeliverByStartSequencePolicy, OptStartSeq: max(from, 1),
	}, to, each)
}

// lastSeqForSubject returns the sequence of the last message on a subject, or 0. It asks the
// stream's leader.
func lastSeqForSubject(ctx context.Context, stream jetstream.Stream, subject string) (uint64, error) {
	last, err := stream.GetLastMsgForSubject(ctx, subject)
	if errors.Is(err, jetstream.ErrMsgNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	return last.Sequence, nil
}

var errReadStalled = errors.New("timeout while reading the stream")

// scanStreamUpToSeq reads until it reaches the sequence to, which the caller got from the leader. The
// consumer can be on a replica that lags behind, so its own end is not reliable.
func scanStreamUpToSeq(ctx context.Context, stream jetstream.Stream, cfg jetstream.OrderedConsumerConfig, to uint64, each func(jetstream.Msg, uint64) error) error {
	consumer, discard, err := newTemporaryConsumer(ctx, stream, cfg)
	if err != nil {
		return err
	}
	defer discard()
	ahead := min(max(consumer.CachedInfo().NumPending, 1), scanBatchSize)
	messages, err := consumer.Messages(jetstream.PullMaxMessages(int(ahead)),
		jetstream.PullExpiry(pullExpiry), jetstream.PullHeartbeat(pullHeartbeat))
	if err != nil {
		return err
	}
	defer messages.Stop()
	for {
		msg, seq, err := nextMessage(ctx, messages)
		if err != nil {
			return err
		}
		// A fact that was overwritten in the meantime has only a later message.
		if seq <= to || cfg.DeliverPolicy == jetstream.DeliverLastPerSubjectPolicy {
			if err := each(msg, seq); err != nil {
				return err
			}
		}
		if seq >= to {
			return nil
		}
	}
}

// newTemporaryConsumer returns an ordered consumer. Call discard after use, because the server
// limits the number of consumers.
func newTemporaryConsumer(ctx context.Context, stream jetstream.Stream, cfg jetstream.OrderedConsumerConfig) (_ jetstream.Consumer, discard func(), err error) {
	cfg.InactiveThreshold = time.Minute
	// By default, the client retries forever, even after the context has ended.
	cfg.MaxResetAttempts = 3
	consumer, err := stream.OrderedConsumer(ctx, cfg)
	if err != nil {
		return nil, nil, err
	}
	return consumer, func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		// After an error, the server deletes it a minute later.
		_ = stream.DeleteConsumer(ctx, consumer.CachedInfo().Name)
	}, nil
}

func nextMessage(ctx context.Context, messages jetstream.MessagesContext) (jetstream.Msg, uint64, error) {
	nextCtx, cancel := context.WithTimeout(ctx, 2*pullExpiry)
	defer cancel()
	msg, err := messages.Next(jetstream.NextContext(nextCtx))
	if err != nil {
		if nextCtx.Err() != nil && ctx.Err() == nil {
			err = errReadStalled
		}
		return nil, 0, err
	}
	meta, err := msg.Metadata()
	if err != nil {
		return nil, 0, err
	}
	return msg, meta.Sequence.Stream, nil
}
