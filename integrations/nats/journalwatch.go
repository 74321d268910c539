package nats

import (
	"context"
	"errors"
	"fmt"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/watcher"
)

// ReadWatchByNumber returns a lane's entries from the one that opened the watch up to the one that opened the next.
// It returns watcher.ErrNotFound if the journal has no such watch.
func (j *Journal) ReadWatchByNumber(ctx context.Context, watch uint64) ([]watcher.Entry, error) {
	notFound := fmt.Errorf("%w: the journal has no watch %d", watcher.ErrNotFound, watch)
	msg, err := j.stream.GetMsg(ctx, watch)
	if errors.Is(err, jetstream.ErrMsgNotFound) {
		return nil, notFound
	}
	if err != nil {
		return nil, fmt.Errorf("read watch %d from the journal: %w", watch, err)
	}
	first, err := decodeEntry(msg.Subject, watch, msg.Data)
	if err != nil || first.Kind != watcher.EntryWatchOpened {
		return nil, notFound
	}
	entries, err := j.readUntilNextMessageOnSubject(ctx, laneSubjectToken(first.Lane), msg)
	if err != nil {
		return nil, fmt.Errorf("read watch %d from the journal: %w", watch, err)
	}
	return withoutUnreadableEntries(entries), nil
}

// readUntilNextMessageOnSubject reads to the lane's end if there is no such message.
func (j *Journal) readUntilNextMessageOnSubject(ctx context.Context, token string, first *jetstream.RawStreamMsg) ([]watcher.Entry, error) {
	last, err := j.stream.GetMsg(ctx, first.Sequence+1, jetstream.WithGetMsgSubject(first.Subject))
	if errors.Is(err, jetstream.ErrMsgNotFound) {
		last, err = j.stream.GetLastMsgForSubject(ctx, laneSubjectFilter(token))
	}
	if err != nil {
		return nil, err
	}
	return j.readLaneRange(ctx, token, first.Sequence, last.Sequence)
}
