package journal

import (
	"context"
	"log/slog"

	"github.com/cenkalti/backoff/v4"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/store"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
	"github.com/bakewatch/bakewatch/watcher"
)

// FollowEntries calls each for the entries of all lanes, in order. It starts at the sequence from, or with
// the next new entry if from is 0. It reconnects after errors, ends with an error from each, and
// returns nil when the context ends.
//
// Entries can arrive late. If you depend on them, also read the journal regularly.
func (j *Journal) FollowEntries(ctx context.Context, from uint64, each func(watcher.Entry) error) error {
	err := wire.Retry(ctx, j.log, "can't follow the journal", func(progressed func()) error {
		if from == 0 {
			info, err := j.stream.Info(ctx)
			if err != nil {
				return err
			}
			from = info.State.LastSeq + 1
		}
		return j.followUpTo(ctx, &from, wire.NoEnd, func(e watcher.Entry) error { progressed(); return backoff.Permanent(each(e)) })
	})
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// NextSeq returns the sequence that the next entry will have at least.
func (j *Journal) NextSeq(ctx context.Context) (uint64, error) {
	last, err := wire.LastSeq(ctx, j.stream, wire.JournalPrefix+">")
	return last + 1, err
}

// followUpTo calls each for the readable entries of all lanes. It sets from to the next sequence to read.
func (j *Journal) followUpTo(ctx context.Context, from *uint64, to uint64, each func(watcher.Entry) error) error {
	return j.scanMessages(ctx, *from, to, []string{wire.JournalPrefix + ">"}, func(msg wire.Message) error {
		if e, err := Decode(msg.Subject, msg.Seq, msg.Data); err == nil {
			if err := each(e); err != nil {
				return err
			}
		} else if msg.Subject != store.PlaceholderSubject {
			j.log.Error("skipping damaged entry", slog.Any("error", err))
		}
		*from = msg.Seq + 1
		return nil
	})
}
