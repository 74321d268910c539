// Package store notices what the journal has lost, and keeps what a lane needs after its entries have expired.
//
// A journal can't tell that its own end is missing. So the stream of facts, which has other files, holds a record of
// it: how far it reached, and a summary of each lane. Store.Inspect compares the two, and Keeper acts on the result.
package store

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
)

// Store is where a daemon's data is.
type Store struct {
	JetStream              jetstream.JetStream
	Journal, Facts, Events string // names of streams
	Dir                    string // empty: the server is external
}

// PlaceholderSubject is that of the messages that stand in for entries lost at the journal's end. Sequences name
// watches and make rollbacks and notifications idempotent, so none may be used twice.
const PlaceholderSubject = "bakewatch.journal.lost"

// All partitions share these facts.
const (
	formatSubject   = "bakewatch.fact.store.format"
	endSubject      = "bakewatch.fact.store.end" // the last sequence; the summaries include all entries up to it
	checkedSubject  = "bakewatch.fact.store.checked"
	reachedSubject  = "bakewatch.fact.store.reached"  // see streamEnds
	restoredSubject = "bakewatch.fact.store.restored" // see restoreMark
	summaryPrefix   = "bakewatch.fact.lane."
)

// checked is the journal as it was when people last knew all about it.
type checked struct {
	FirstSeq uint64    `json:"first"`
	FirstAt  time.Time `json:"first_at"` // no entry is older
	Lost     Spans     `json:"lost,omitempty"`
	// MaxAge may have expired entries since, although the stream has a longer one by now.
	MaxAge time.Duration `json:"max_age,omitempty"`
}

// readFact returns the zero value if there is no such fact, or if it is damaged.
func readFact[T any](ctx context.Context, s Store, subject string) (value T, _ error) {
	var msg *jetstream.RawStreamMsg
	facts, err := s.JetStream.Stream(ctx, s.Facts)
	if err == nil {
		msg, err = facts.GetLastMsgForSubject(ctx, subject)
	}
	switch {
	case err != nil:
	case isSealed(msg.Subject, msg.Header, msg.Data):
		err = json.Unmarshal(msg.Data, &value)
	case subject == formatSubject: // a newer format may seal in another way
		_ = json.Unmarshal(msg.Data, &value)
	}
	if err != nil && !errors.Is(err, jetstream.ErrMsgNotFound) && !errors.Is(err, jetstream.ErrStreamNotFound) {
		return value, fmt.Errorf("read %s: %w", subject, err)
	}
	return value, nil
}

func writeFact[T any](ctx context.Context, s Store, subject string, value T, options ...jetstream.PublishOpt) error {
	body, err := json.Marshal(value)
	if err == nil {
		msg := &nats.Msg{Subject: subject, Data: body, Header: nats.Header{checksumHeader: {checksum(subject, body)}}}
		_, err = s.JetStream.PublishMsg(ctx, msg, append(options, jetstream.WithExpectStream(s.Facts))...)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", subject, err)
	}
	return nil
}

// scan calls each for the messages that a consumer can deliver now. It may end early, on a replica that lags behind
// or at a damaged message.
func scan(ctx context.Context, stream jetstream.Stream, cfg jetstream.ConsumerConfig, each func(msg jetstream.Msg, seq uint64)) error {
	cfg.AckPolicy, cfg.MemoryStorage, cfg.Replicas, cfg.InactiveThreshold = jetstream.AckNonePolicy, true, 1, time.Minute
	consumer, err := wire.CreateWithinLimits(cfg, func(cfg jetstream.ConsumerConfig) (jetstream.Consumer, error) { return stream.CreateConsumer(ctx, cfg) })
	if err != nil {
		return err
	}
	defer func() { _ = stream.DeleteConsumer(ctx, consumer.CachedInfo().Name) }() // or the server does
	for left, before := consumer.CachedInfo().NumPending, uint64(0); left > 0 && left != before && ctx.Err() == nil; {
		batch, err := consumer.Fetch(wire.LimitBatch(consumer, int(min(left, 1000))), jetstream.FetchMaxWait(time.Second))
		if err != nil {
			return err
		}
		before = left
		for msg := range batch.Messages() {
			if meta, err := msg.Metadata(); err == nil {
				left = min(left-1, meta.NumPending)
				each(msg, meta.Sequence.Stream)
			}
		}
	}
	return ctx.Err()
}
