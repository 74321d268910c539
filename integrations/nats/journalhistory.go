package nats

import (
	"context"
	"log/slog"

	"github.com/cenkalti/backoff/v4"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/watcher"
)

// JournalMaxAge is how long the journal keeps an entry.
const JournalMaxAge = 400 * oneDay

// FollowAllEntries calls each for every readable entry, old and new, until the context ends. It calls caughtUp once,
// after the entries that were there at the start.
func (j *Journal) FollowAllEntries(ctx context.Context, each func(watcher.Entry), caughtUp func()) error {
	next, all := uint64(1), journalSubjectPrefix+">"
	handle := func(e watcher.Entry) error { each(e); return ctx.Err() }
	err := backoff.Retry(func() error {
		last, err := lastSeqForSubject(ctx, j.stream, all)
		if err == nil && last >= next {
			err = j.scanMessages(ctx, next, last, []string{all}, func(msg jetstream.Msg, _ uint64) error {
				return j.handleFollowedMessage(msg, &next, handle)
			})
		}
		if err != nil && ctx.Err() == nil {
			j.log.Warn("can't read the journal's history, trying again", slog.Any("error", err))
		}
		return err
	}, backoff.WithContext(newUnlimitedRetryBackoff(), ctx))
	if err != nil {
		return err
	}
	caughtUp()
	return j.FollowEntries(ctx, next, handle)
}
