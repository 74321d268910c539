// Package journalfeed reads the journal for the commands tail, report and rules. It never writes. Start at Feed.
package journalfeed

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/internal/releaserow"
	"github.com/bakewatch/bakewatch/watcher"
)

const (
	// maxEntriesPerPage keeps a page within a few megabytes, although an entry may hold a whole plan.
	maxEntriesPerPage = 100
	// maxPageTime ends a page whose last entry is damaged, and therefore never arrives.
	maxPageTime = 3 * time.Second
	// consumerLifetime only has to outlast the consumer's creation.
	consumerLifetime = 10 * time.Second
)

var errPageEnds = errors.New("the page ends")

// Feed implements web.JournalReader. It works on every replica.
type Feed struct {
	Conn    *nats.Conn
	Journal *nats.Journal
	IsShown func(watcher.Entry) bool // false for the entries of other partitions
	releaserow.Lister
}

// ReadPage implements web.JournalReader.
func (f Feed) ReadPage(ctx context.Context, from uint64, since time.Time) (web.JournalPage, error) {
	end, err := f.Journal.NextSeq(ctx)
	page := web.JournalPage{Entries: []web.JournalLine{}, Next: from}
	switch {
	case err != nil || from > 0:
	case since.IsZero():
		page.Next = end
	default:
		page.Next, err = FindFirstSeqSince(ctx, f.Conn, since)
	}
	if err != nil || page.Next >= end {
		return page, err
	}
	ctx, cancel := context.WithTimeout(ctx, maxPageTime)
	defer cancel()
	err = f.Journal.FollowEntries(ctx, page.Next, func(e watcher.Entry) error {
		page.Next = e.Seq + 1
		if f.IsShown(e) {
			page.Entries = append(page.Entries, web.NewJournalLine(e))
		}
		page.HasMore = len(page.Entries) == maxEntriesPerPage
		if page.HasMore || page.Next >= end {
			return errPageEnds
		}
		return nil
	})
	if errors.Is(err, errPageEnds) {
		return page, nil
	}
	return page, err
}

// ReadAll implements web.JournalReader.
func (f Feed) ReadAll(ctx context.Context, each func(watcher.Entry)) (web.JournalEnd, error) {
	journal, err := f.Conn.Journal(ctx) // of its own, so that the check shares no state with the daemon's
	if err != nil {
		return web.JournalEnd{}, err
	}
	found, err := journal.Verify(ctx, func(e watcher.Entry) {
		if f.IsShown(e) {
			each(e)
		}
	})
	return web.JournalEnd{IsIntact: len(found.Violations) == 0}, err
}

// FindFirstSeqSince returns the first sequence since a time. NATS has no such query, so it creates a
// consumer that starts there.
func FindFirstSeqSince(ctx context.Context, conn *nats.Conn, since time.Time) (uint64, error) {
	consumer, err := conn.JetStream().CreateConsumer(ctx, nats.JournalStreamName, jetstream.ConsumerConfig{
		DeliverPolicy:     jetstream.DeliverByStartTimePolicy,
		OptStartTime:      &since,
		AckPolicy:         jetstream.AckNonePolicy,
		MemoryStorage:     true,
		InactiveThreshold: consumerLifetime,
	})
	if err != nil {
		return 0, fmt.Errorf("find the first entry since %s: %w", since.Format(time.DateTime), err)
	}
	return consumer.CachedInfo().Delivered.Stream + 1, nil
}
