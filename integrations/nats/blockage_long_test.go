//go:build long

package nats_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func connectUnderLimits(t *testing.T, limits server.JSLimitOpts) *nats.Conn {
	conn := connectWithConfig(t, nats.Config{ExternalServerURLs: startExternalServer(t, server.Options{JetStreamLimits: limits}).ClientURL(), CreateStreams: true})
	runLoopUntilTestEnds(t, func(ctx context.Context) error { conn.MonitorFlow(ctx); return nil })
	return conn
}

func waitForBlockage(t *testing.T, conn *nats.Conn, cause string) {
	t.Helper()
	waitUntil(t, cause, func() bool { return strings.Contains(fmt.Sprint(conn.CheckFlow()), cause) })
}

func TestRetriesThatHoldBackOtherEventsAreABlockage(t *testing.T) {
	t.Parallel()
	conn := connectUnderLimits(t, server.JSLimitOpts{MaxAckPending: 1})
	publishEvent(t, conn, "deployments.production.shop", []byte("{}"), nil)
	publishEvent(t, conn, "deployments.production.cart", []byte("{}"), nil)
	runLoopUntilTestEnds(t, func(ctx context.Context) error {
		return conn.NewEventConsumer(nats.EventConsumerConfig{}).Run(ctx, func(context.Context, nats.ReceivedMessage) error { return errors.New("later") })
	})
	waitForBlockage(t, conn, "max_ack_pending of 1")
}

func TestMessageThatCannotReadItsThreadIsABlockage(t *testing.T) {
	t.Parallel()
	conn := connectUnderLimits(t, server.JSLimitOpts{DefaultMaxConsumers: 1})
	j := openJournal(t, conn)
	d, err := conn.NewEntryDispatcherWithConsumers(t.Context(), nats.EntryDispatcherConfig{}, nats.EntrySubscriber{
		Name: "chat", EntryKinds: []watcher.EntryKind{watcher.EntryWatchOpened},
		DeliverEntry: func(ctx context.Context, e watcher.Entry, _ []watcher.Entry, _ int) error {
			_, err := j.ReadLaneFromSeq(ctx, e.Lane, e.Seq)
			return err
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	appendJournalEntries(t, j, checkoutLaneID, 0, watcher.EntryWatchOpened, watcher.EntryWatchClosed)
	runLoopUntilTestEnds(t, d.Run)
	waitForBlockage(t, conn, "can't be read")
}

func TestLaneThatCannotBeReadIsABlockageUntilItCan(t *testing.T) {
	t.Parallel()
	expectBlockageWhileReadFails(t, func(j *nats.Journal) error {
		_, err := j.ReadLaneFromSeq(t.Context(), checkoutLaneID, 1)
		return err
	})
}

func TestJournalThatCannotBeLoadedIsABlockageUntilItCan(t *testing.T) {
	t.Parallel()
	expectBlockageWhileReadFails(t, func(j *nats.Journal) error {
		return j.LoadEntriesToRebuildEachLane(t.Context(), func(rules.LaneID, []watcher.Entry) error { return nil })
	})
}

func expectBlockageWhileReadFails(t *testing.T, read func(*nats.Journal) error) {
	t.Helper()
	conn := connectUnderLimits(t, server.JSLimitOpts{DefaultMaxConsumers: 1})
	j := openJournal(t, conn)
	appendJournalEntries(t, j, checkoutLaneID, 0, watcher.EntryWatchOpened)
	_, err := conn.JetStream().CreateConsumer(t.Context(), nats.JournalStreamName, jetstream.ConsumerConfig{Durable: "other"})
	if err != nil {
		t.Fatal(err)
	}
	if read(j) == nil {
		t.Fatal("the limit has no effect")
	}
	waitForBlockage(t, conn, "maximum consumers")
	err = conn.JetStream().DeleteConsumer(t.Context(), nats.JournalStreamName, "other")
	if err != nil {
		t.Fatal(err)
	}
	waitUntil(t, "the end of the blockage", func() bool { return conn.CheckFlow() == nil })
}
