package nats_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	client "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/watcher"
)

var fastRetryConsumerConfig = nats.EventConsumerConfig{InitialBackoff: 60 * time.Millisecond, MaxBackoff: 200 * time.Millisecond}

type eventRecorder struct {
	mu     sync.Mutex
	events []string
}

func (s *eventRecorder) add(event string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.events = append(s.events, event)
}

func (s *eventRecorder) copyEvents() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.events)
}

func countUnprocessedEvents(t testing.TB, conn *nats.Conn) uint64 {
	t.Helper()
	consumer, err := conn.JetStream().Consumer(t.Context(), nats.DefaultDeploymentStreamName, "bakewatch")
	if errors.Is(err, jetstream.ErrConsumerNotFound) {
		return 1
	}
	if err != nil {
		t.Fatal(err)
	}
	info := consumer.CachedInfo()
	if info.Delivered.Consumer == 0 {
		return 1 // the server may not have counted the pending events yet
	}
	return info.NumPending + uint64(info.NumAckPending)
}

func TestEventsOfOneSubjectArriveInOrder(t *testing.T) {
	conn := startEmbeddedServerAndConnect(t, t.TempDir())
	const events, subjects = 200, 7
	want := map[string][]string{}
	for i := range events {
		subject := fmt.Sprintf("deployments.production.s%d", i%subjects)
		publishEvent(t, conn, subject, fmt.Append(nil, i), client.Header{"Who": {"ci"}})
		want[subject] = append(want[subject], fmt.Sprint(i))
	}
	var mu sync.Mutex
	got := map[string][]string{}
	runLoopUntilTestEnds(t, func(ctx context.Context) error {
		return conn.NewEventConsumer(fastRetryConsumerConfig).Run(ctx, func(_ context.Context, in nats.ReceivedMessage) error {
			mu.Lock()
			defer mu.Unlock()
			got[in.Subject] = append(got[in.Subject], string(in.Data))
			if in.Headers.Get("Who") != "ci" || in.Seq == 0 || in.StoredAt.IsZero() || in.DeliveryCount != 1 {
				t.Errorf("got %+v", in)
			}
			return nil
		})
	})
	waitUntil(t, "all events are acknowledged", func() bool { return countUnprocessedEvents(t, conn) == 0 })
	mu.Lock()
	defer mu.Unlock()
	for subject := range want {
		if !slices.Equal(got[subject], want[subject]) {
			t.Errorf("%s: got events %v, want %v", subject, got[subject], want[subject])
		}
	}
}

func TestFailedEventIsRetriedBeforeNextOnes(t *testing.T) {
	conn := startEmbeddedServerAndConnect(t, t.TempDir())
	for _, event := range []string{"a", "b", "c"} {
		publishEvent(t, conn, "deployments.x", []byte(event), nil)
	}
	publishEvent(t, conn, "deployments.y", []byte("other"), nil)
	var s eventRecorder
	failed := false
	retry := make(chan struct{})
	slow := nats.EventConsumerConfig{InitialBackoff: 300 * time.Millisecond}
	runLoopUntilTestEnds(t, func(ctx context.Context) error {
		return conn.NewEventConsumer(slow).Run(ctx, func(_ context.Context, in nats.ReceivedMessage) error {
			s.mu.Lock()
			defer s.mu.Unlock()
			if string(in.Data) == "a" {
				if !failed {
					failed = true
					return errors.New("not now")
				}
				close(retry)
			}
			s.events = append(s.events, string(in.Data))
			return nil
		})
	})
	receiveWithTimeout(t, "the second attempt", retry)
	publishEvent(t, conn, "deployments.x", []byte("d"), nil) // b and c aren't back from the server yet
	waitUntil(t, "all events are handled", func() bool { return len(s.copyEvents()) == 5 })
	waitUntil(t, "all events are acknowledged", func() bool { return countUnprocessedEvents(t, conn) == 0 })
	got := slices.DeleteFunc(s.copyEvents(), func(e string) bool { return e == "other" })
	if !slices.Equal(got, []string{"a", "b", "c", "d"}) {
		t.Errorf("got events %v, want a, b, c, d", got)
	}
}

func TestWaitingBehindAFailedEventIsNoAttempt(t *testing.T) {
	logLines := make(chan string, 100)
	conn, err := nats.StartOrConnectAndEnsureStreams(t.Context(), nats.Config{StoreDir: t.TempDir(), Log: slog.New(slog.NewTextHandler(logLineChannelWriter(logLines), nil))})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { closeConn(t, conn) })
	publishEvent(t, conn, "deployments.x", []byte("first"), nil)
	publishEvent(t, conn, "deployments.x", []byte("second"), nil)
	var calls atomic.Int64
	runLoopUntilTestEnds(t, func(ctx context.Context) error {
		return conn.NewEventConsumer(fastRetryConsumerConfig).Run(ctx, func(_ context.Context, in nats.ReceivedMessage) error {
			if calls.Add(1) == 3 {
				return nil
			}
			return errors.New(string(in.Data))
		})
	})
	line := ""
	for !strings.Contains(line, "error=second") {
		line = receiveWithTimeout(t, "the failure of the second event", logLines)
	}
	if !strings.Contains(line, "attempt=1 after=60ms") {
		t.Error(line)
	}
}

func TestHandlersTimeoutIsNotBlamedOnNATS(t *testing.T) {
	logLines := make(chan string, 100)
	conn, err := nats.StartOrConnectAndEnsureStreams(t.Context(), nats.Config{StoreDir: t.TempDir(), Log: slog.New(slog.NewTextHandler(logLineChannelWriter(logLines), nil))})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { closeConn(t, conn) })
	publishEvent(t, conn, "deployments.x", []byte("first"), nil)
	runLoopUntilTestEnds(t, func(ctx context.Context) error {
		return conn.NewEventConsumer(fastRetryConsumerConfig).Run(ctx, func(context.Context, nats.ReceivedMessage) error { return context.DeadlineExceeded })
	})
	line := ""
	for !strings.Contains(line, "deadline exceeded") {
		line = receiveWithTimeout(t, "the failure of the event", logLines)
	}
	if !strings.Contains(line, `WARN msg="can't process event`) {
		t.Error(line)
	}
}

func TestInvalidEventsBecomeDeadLetters(t *testing.T) {
	conn := startEmbeddedServerAndConnect(t, t.TempDir())
	huge := bytes.Repeat([]byte("x"), nats.EmbeddedServerMaxPayload-4096)
	seq := publishEvent(t, conn, "deployments.bad", []byte("not json"), client.Header{"X-From": {"ci"}, "Nats-Expected-Stream": {nats.DefaultDeploymentStreamName}})
	publishEvent(t, conn, "deployments.panic", []byte("panic"), nil)
	publishEvent(t, conn, "deployments.huge", huge, nil)
	publishEvent(t, conn, "deployments.good", []byte("good"), nil)
	var s eventRecorder
	runLoopUntilTestEnds(t, func(ctx context.Context) error {
		return conn.NewEventConsumer(fastRetryConsumerConfig).Run(ctx, func(_ context.Context, in nats.ReceivedMessage) error {
			s.add(in.Subject)
			switch in.Subject {
			case "deployments.bad", "deployments.huge":
				return actions.MarkErrorPermanent(errors.New("line 1:\nno JSON"))
			case "deployments.panic":
				panic(panics.Deliberate)
			}
			return nil
		})
	})
	waitUntil(t, "all events are acknowledged", func() bool { return countUnprocessedEvents(t, conn) == 0 })
	letters := readDeadLettersBySubject(t, conn)
	if len(letters) != 3 {
		t.Fatalf("got %d dead letters, want 3", len(letters))
	}
	t.Run("after a permanent error, with headers and body", func(t *testing.T) {
		letter := letters["deployments.bad"]
		if letter.Header.Get(nats.DeadLetterHeaderReason) != "line 1: no JSON" || letter.Header.Get(nats.DeadLetterHeaderOriginalSequence) != fmt.Sprint(seq) ||
			string(letter.Data) != "not json" || letter.Header.Get("X-From") != "ci" {
			t.Errorf("got headers %v, body %q", letter.Header, letter.Data)
		}
	})
	t.Run("after three panics", func(t *testing.T) {
		attempts := 0
		for _, subject := range s.copyEvents() {
			if subject == "deployments.panic" {
				attempts++
			}
		}
		if reason := letters["deployments.panic"].Header.Get(nats.DeadLetterHeaderReason); attempts != 3 || !strings.Contains(reason, "internal error") {
			t.Errorf("got reason %q after %d attempts", reason, attempts)
		}
	})
	t.Run("truncated if it is large", func(t *testing.T) {
		letter := letters["deployments.huge"]
		if len(letter.Data) >= len(huge) || letter.Header.Get(nats.DeadLetterHeaderTruncated) == "" {
			t.Errorf("got %d of %d bytes and header %q", len(letter.Data), len(huge), letter.Header.Get(nats.DeadLetterHeaderTruncated))
		}
	})
}

func readDeadLettersBySubject(t testing.TB, conn *nats.Conn) map[string]*jetstream.RawStreamMsg {
	t.Helper()
	stream, err := conn.JetStream().Stream(t.Context(), nats.DeadLetterStreamName)
	if err != nil {
		t.Fatal(err)
	}
	letters := map[string]*jetstream.RawStreamMsg{}
	for seq := uint64(1); seq <= stream.CachedInfo().State.LastSeq; seq++ {
		msg, err := stream.GetMsg(t.Context(), seq)
		if err != nil {
			t.Fatal(err)
		}
		letters[msg.Header.Get(nats.DeadLetterHeaderOriginalSubject)] = msg
	}
	return letters
}

func TestStoppedConsumerLosesNoEvents(t *testing.T) {
	s := startExternalServer(t, server.Options{})
	conn := connectWithConfig(t, nats.Config{ExternalServerURLs: s.ClientURL(), CreateStreams: true})
	const events = 60
	for i := range events {
		publishEvent(t, conn, fmt.Sprintf("deployments.s%d", i%5), fmt.Append(nil, i), nil)
	}
	var recorder eventRecorder
	var handled atomic.Int64 // handlers run at once, so the recorder's length can skip a number
	several := make(chan struct{})
	stop := runLoopUntilTestEnds(t, func(ctx context.Context) error {
		return conn.NewEventConsumer(fastRetryConsumerConfig).Run(ctx, func(_ context.Context, in nats.ReceivedMessage) error {
			recorder.add(string(in.Data))
			if handled.Add(1) == 10 {
				close(several)
			}
			return nil
		})
	})
	receiveWithTimeout(t, "several events", several)
	stop()
	closeConn(t, conn)

	conn = connectWithConfig(t, nats.Config{ExternalServerURLs: s.ClientURL()})
	runLoopUntilTestEnds(t, func(ctx context.Context) error {
		return conn.NewEventConsumer(fastRetryConsumerConfig).Run(ctx, func(_ context.Context, in nats.ReceivedMessage) error {
			recorder.add(string(in.Data))
			return nil
		})
	})
	waitUntil(t, "all events are acknowledged", func() bool { return countUnprocessedEvents(t, conn) == 0 })
	got := recorder.copyEvents()
	slices.Sort(got)
	if got = slices.Compact(got); len(got) != events {
		t.Errorf("got %d of %d events", len(got), events)
	}
}

func TestBrokenChannelDoesNotBlockOthers(t *testing.T) {
	conn := startEmbeddedServerAndConnect(t, t.TempDir())
	j := openJournal(t, conn)
	early := appendJournalEntries(t, j, checkoutLaneID, 0, watcher.EntryWatchOpened)[0] // before the channels exist

	var good, bad, panicking, gaveUp eventRecorder
	kinds := []watcher.EntryKind{watcher.EntryWatchOpened, watcher.EntryRulingChanged}
	d, err := conn.NewEntryDispatcherWithConsumers(t.Context(), nats.EntryDispatcherConfig{MaxAttempts: 3, InitialBackoff: 10 * time.Millisecond},
		nats.EntrySubscriber{Name: "good", EntryKinds: kinds, DeliverEntry: func(_ context.Context, e watcher.Entry, history []watcher.Entry, attempt int) error {
			good.add(fmt.Sprint(e.Kind, attempt, formatEntryKinds(history)))
			return nil
		}},
		nats.EntrySubscriber{
			Name: "bad", EntryKinds: kinds,
			DeliverEntry: func(_ context.Context, _ watcher.Entry, _ []watcher.Entry, attempt int) error {
				bad.add(fmt.Sprint(attempt))
				return actions.MarkErrorSafeToRetry(errors.New("503"))
			},
			OnUndelivered: func(_ context.Context, e watcher.Entry, err error) { gaveUp.add(fmt.Sprint(e.Kind, err)) },
		},
		nats.EntrySubscriber{
			Name: "permanently.wrong *", EntryKinds: kinds,
			DeliverEntry: func(context.Context, watcher.Entry, []watcher.Entry, int) error {
				panicking.add("x")
				return actions.MarkErrorPermanent(errors.New("404"))
			},
			OnUndelivered: func(context.Context, watcher.Entry, error) { panic(panics.Deliberate) },
		},
		nats.EntrySubscriber{Name: "panics", EntryKinds: kinds, DeliverEntry: func(_ context.Context, e watcher.Entry, _ []watcher.Entry, attempt int) error {
			if attempt == 1 {
				panic(panics.Deliberate)
			}
			panicking.add("recovered")
			return nil
		}},
	)
	if err != nil {
		t.Fatal(err)
	}
	runLoopUntilTestEnds(t, d.Run)
	// No channel receives this kind.
	closed := appendJournalEntries(t, j, checkoutLaneID, early.Seq, watcher.EntryWatchClosed)[0]
	opened := appendJournalEntries(t, j, checkoutLaneID, closed.Seq, watcher.EntryWatchOpened)[0]

	waitUntil(t, "the good channel gets an entry", func() bool { return len(good.copyEvents()) > 0 })
	waitUntil(t, "the entry for the bad channel is given up", func() bool { return len(gaveUp.copyEvents()) > 0 })
	waitUntil(t, "the other channels were called", func() bool { return len(panicking.copyEvents()) == 2 })
	ruled := newJournalEntry(checkoutLaneID, watcher.EntryRulingChanged, opened.Seq)
	ruled.WatchSeq = opened.Seq
	if _, err := j.AppendIfLaneUnchanged(t.Context(), ruled); err != nil {
		t.Fatal(err)
	}
	waitUntil(t, "the good channel gets the next entry", func() bool { return len(good.copyEvents()) > 1 })
	if got, want := fmt.Sprint(good.copyEvents()), "[opened1[opened] ruled1[opened ruled]]"; got != want {
		t.Errorf("the good channel got %s, want %s", got, want)
	}
	if got := fmt.Sprint(bad.copyEvents()[:3]); got != "[1 2 3]" {
		t.Errorf("the bad channel got attempts %s, want [1 2 3]", got)
	}
	if got := gaveUp.copyEvents()[0]; got != "opened503" {
		t.Errorf("got undelivered entry %s", got)
	}
}

func TestChannelContinuesAfterRestart(t *testing.T) {
	store := t.TempDir()
	conn := startEmbeddedServerAndConnect(t, store)
	var s eventRecorder
	channel := nats.EntrySubscriber{
		Name: "chat", EntryKinds: []watcher.EntryKind{watcher.EntryWatchOpened, watcher.EntryWatchClosed},
		DeliverEntry: func(_ context.Context, e watcher.Entry, _ []watcher.Entry, _ int) error {
			s.add(string(e.Kind))
			return nil
		},
	}
	open := func() *nats.EntryDispatcher {
		d, err := conn.NewEntryDispatcherWithConsumers(t.Context(), nats.EntryDispatcherConfig{}, channel)
		if err != nil {
			t.Fatal(err)
		}
		return d
	}
	d := open()
	written := appendJournalEntries(t, openJournal(t, conn), checkoutLaneID, 0, watcher.EntryWatchOpened)
	stop := runLoopUntilTestEnds(t, d.Run)
	waitUntil(t, "the first entry is delivered", func() bool { return len(s.copyEvents()) == 1 })
	stop()
	appendJournalEntries(t, openJournal(t, conn), checkoutLaneID, written[0].Seq, watcher.EntryWatchClosed)
	closeConn(t, conn)

	conn = startEmbeddedServerAndConnect(t, store)
	runLoopUntilTestEnds(t, open().Run)
	waitUntil(t, "the second entry is delivered", func() bool { return len(s.copyEvents()) == 2 })
	if got := fmt.Sprint(s.copyEvents()); got != "[opened closed]" {
		t.Errorf("got entries %s", got)
	}
}
