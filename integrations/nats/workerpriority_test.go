package nats_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func newTestDispatcher(t *testing.T, conn *nats.Conn, channel nats.EntrySubscriber) *nats.EntryDispatcher {
	t.Helper()
	channel.Name, channel.EntryKinds = "chat", []watcher.EntryKind{watcher.EntryWatchOpened, watcher.EntryRulingChanged, watcher.EntryNoted}
	d, err := conn.NewEntryDispatcherWithConsumers(t.Context(), nats.EntryDispatcherConfig{
		IsUrgent:         func(e watcher.Entry) bool { return e.Kind == watcher.EntryRulingChanged },
		BelongsInSummary: func(e watcher.Entry) bool { return e.Kind == watcher.EntryNoted },
		InitialBackoff:   10 * time.Millisecond, SummaryWait: time.Second / 2,
	}, channel)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func appendEntryToManyLanes(t *testing.T, j *nats.Journal, kind watcher.EntryKind, lanes int) {
	t.Helper()
	for i := range lanes {
		appendJournalEntries(t, j, rules.LaneID{Environment: "production", Service: fmt.Sprint("s", i)}, 0, kind)
	}
}

func TestQuestionOvertakesEverythingButItsOwnWatch(t *testing.T) {
	conn := startEmbeddedServerAndConnect(t, t.TempDir())
	j, unblock := openJournal(t, conn), make(chan struct{})
	defer close(unblock)
	var blocked, delivered eventRecorder
	runLoopUntilTestEnds(t, newTestDispatcher(t, conn, nats.EntrySubscriber{DeliverEntry: func(_ context.Context, e watcher.Entry, _ []watcher.Entry, _ int) error {
		if e.Lane != checkoutLaneID {
			blocked.add(e.Lane.Service)
			<-unblock
		}
		delivered.add(fmt.Sprint(e.Kind, e.EffectiveWatchSeq()))
		return nil
	}}).Run)
	appendEntryToManyLanes(t, j, watcher.EntryWatchOpened, 20)
	waitUntil(t, "the channel is busy", func() bool { return len(blocked.copyEvents()) >= 3 })
	watch := appendJournalEntries(t, j, checkoutLaneID, 0, watcher.EntryWatchOpened, watcher.EntryWatchOpened)[1].Seq
	question := newJournalEntry(checkoutLaneID, watcher.EntryRulingChanged, watch)
	question.WatchSeq = watch
	if _, err := j.AppendIfLaneUnchanged(t.Context(), question); err != nil {
		t.Fatal(err)
	}
	waitUntil(t, "the question is delivered", func() bool { return len(delivered.copyEvents()) >= 2 })
	if got := fmt.Sprint(delivered.copyEvents()); got != "[opened22 ruled22]" {
		t.Errorf("got %s", got)
	}
}

func TestFailedSummaryIsSentAgainWithAllItsNotes(t *testing.T) {
	t.Parallel()
	conn := startEmbeddedServerAndConnect(t, t.TempDir())
	var sent eventRecorder
	d := newTestDispatcher(t, conn, nats.EntrySubscriber{
		DeliverEntry: func(context.Context, watcher.Entry, []watcher.Entry, int) error {
			sent.add("single")
			return nil
		},
		DeliverSummary: func(_ context.Context, notes []watcher.Entry) error {
			if sent.add(fmt.Sprint(len(notes))); len(sent.copyEvents()) == 1 {
				return errors.New("503")
			}
			return nil
		},
	})
	appendEntryToManyLanes(t, openJournal(t, conn), watcher.EntryNoted, 20)
	runLoopUntilTestEnds(t, d.Run)
	waitUntil(t, "the second attempt", func() bool { return len(sent.copyEvents()) >= 2 })
	if got := fmt.Sprint(sent.copyEvents()); got != "[20 20]" {
		t.Errorf("got %s", got)
	}
}
