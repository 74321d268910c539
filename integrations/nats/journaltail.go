package nats

import (
	"context"
	"errors"
	"log/slog"

	"github.com/cenkalti/backoff/v4"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/store"
	"github.com/bakewatch/bakewatch/watcher"
)

// FollowEntries calls each for the entries of all lanes, in order. It starts at the sequence from, or with
// the next new entry if from is 0. It reconnects after errors, ends with an error from each, and
// returns nil when the context ends.
//
// Entries can arrive late. If you depend on them, also read the journal regularly.
func (j *Journal) FollowEntries(ctx context.Context, from uint64, each func(watcher.Entry) error) error {
	var callbackErr error
	retries := newUnlimitedRetryBackoff()
	err := backoff.Retry(func() error {
		err := j.followUntilError(ctx, &from, func(e watcher.Entry) error {
			retries.Reset()
			if callbackErr = each(e); callbackErr != nil {
				return backoff.Permanent(callbackErr)
			}
			return nil
		})
		if ctx.Err() == nil && callbackErr == nil {
			j.log.Warn("can't follow the journal, trying again", slog.Any("error", err))
		}
		return err
	}, backoff.WithContext(retries, ctx))
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// NextSeq returns the sequence that the next entry will have at least.
func (j *Journal) NextSeq(ctx context.Context) (uint64, error) {
	last, err := lastSeqForSubject(ctx, j.stream, journalSubjectPrefix+">")
	return last + 1, err
}

// followUntilError follows the journal until an error. It sets from to the next sequence to read.
func (j *Journal) followUntilError(ctx context.Context, from *uint64, each func(watcher.Entry) error) error {
	cfg := jetstream.OrderedConsumerConfig{
		FilterSubjects: []string{journalSubjectPrefix + ">"},
		DeliverPolicy:  jetstream.DeliverByStartSequencePolicy, OptStartSeq: *from,
	}
	if *from == 0 {
		info, err := j.stream.Info(ctx)
		if err != nil {
			return err
		}
		*from = info.State.LastSeq + 1
		cfg.OptStartSeq = *from
	}
	consumer, discard, err := newTemporaryConsumer(ctx, j.stream, cfg)
	if err != nil {
		return err
	}
	defer discard()
	messages, err := consumer.Messages(jetstream.PullMaxMessages(scanBatchSize),
		jetstream.PullExpiry(pullExpiry), jetstream.PullHeartbeat(pullHeartbeat))
	if err != nil {
		return err
	}
	defer messages.Stop()
	for {
		msg, err := messages.Next(jetstream.NextContext(ctx))
		if err != nil {
			return err
		}
		if err := j.handleFollowedMessage(msg, from, each); err != nil {
			return err
		}
	}
}

func (j *Journal) handleFollowedMessage(msg jetstream.Msg, from *uint64, each func(watcher.Entry) error) error {
	meta, err := msg.Metadata()
	if err != nil {
		return err
	}
	seq := meta.Sequence.Stream
	e, err := decodeEntry(msg.Subject(), seq, msg.Data())
	var damage *DamagedEntryError
	switch {
	case msg.Subject() == store.PlaceholderSubject:
	case errors.As(err, &damage):
		j.log.Error("skipping damaged entry", slog.Any("error", err))
	case err != nil:
		return err
	default:
		if err := each(e); err != nil {
			return err
		}
	}
	*from = seq + 1
	return nil
}
