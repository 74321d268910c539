package nats

import (
	"context"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/watcher"
)

// ReadEntriesOfKind returns the readable entries of a rare kind in all lanes.
func (j *Journal) ReadEntriesOfKind(ctx context.Context, kind watcher.EntryKind) (entries []watcher.Entry, _ error) {
	subject := entrySubject("*", kind)
	end, err := lastSeqForSubject(ctx, j.stream, subject)
	if err != nil || end == 0 {
		return nil, err
	}
	err = j.scanMessages(ctx, 1, end, []string{subject}, func(msg jetstream.Msg, seq uint64) error {
		entries = append(entries, decodeEntryOrPlaceholder(msg, seq))
		return nil
	})
	return withoutUnreadableEntries(entries), err
}
