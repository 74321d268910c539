package nats_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

var searchServiceLaneID = rules.LaneID{Environment: "production", Service: "search"}

// openJournalWithDeletableEntries returns a journal whose entries can be deleted.
func openJournalWithDeletableEntries(t *testing.T) (*nats.Journal, jetstream.Stream) {
	t.Helper()
	s := startExternalServer(t, server.Options{})
	cfg := nats.Config{ExternalServerURLs: s.ClientURL(), Log: newDiscardLogger()}
	operator, err := nats.StartOrConnectWithoutStreamCheck(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer closeConn(t, operator)
	js := operator.JetStream()
	for _, stream := range []jetstream.StreamConfig{
		{Name: nats.DefaultDeploymentStreamName, Subjects: nats.DefaultEventSubjects()},
		{Name: nats.JournalStreamName, Subjects: []string{"bakewatch.journal.>"}},
		{Name: nats.FactStreamName, Subjects: []string{"bakewatch.fact.>"}, MaxMsgsPerSubject: 1, AllowMsgTTL: true},
		{Name: nats.DeadLetterStreamName, Subjects: []string{"bakewatch.dead.>"}},
	} {
		if _, err := js.CreateStream(t.Context(), stream); err != nil {
			t.Fatal(err)
		}
	}
	conn := connectWithConfig(t, cfg)
	stream, err := conn.JetStream().Stream(t.Context(), nats.JournalStreamName)
	if err != nil {
		t.Fatal(err)
	}
	return openJournal(t, conn), stream
}

func TestVerify(t *testing.T) {
	cases := map[string]struct {
		tamper func(t *testing.T, j *nats.Journal, stream jetstream.Stream)
		want   string // part of the violations; empty: none
	}{
		"an unchanged journal": {func(*testing.T, *nats.Journal, jetstream.Stream) {}, ""},
		"old entries deleted": {func(t *testing.T, _ *nats.Journal, stream jetstream.Stream) {
			if err := stream.Purge(t.Context(), jetstream.WithPurgeSequence(4)); err != nil {
				t.Fatal(err)
			}
		}, ""},
		"an entry deleted": {func(t *testing.T, _ *nats.Journal, stream jetstream.Stream) {
			if err := stream.DeleteMsg(t.Context(), 3); err != nil {
				t.Fatal(err)
			}
		}, "entry 3: was deleted or lost; entry 5 (production/checkout): does not follow entry 1"},
		"a forged entry": {func(t *testing.T, j *nats.Journal, _ jetstream.Stream) {
			forged := newJournalEntry(checkoutLaneID, watcher.EntryVoted, 5)
			forged.PreviousLaneEntryHash = strings.Repeat("0", 64)
			if _, err := j.AppendIfLaneUnchanged(t.Context(), forged); err != nil {
				t.Fatal(err)
			}
		}, "entry 7 (production/checkout): does not follow entry 5"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			j, stream := openJournalWithDeletableEntries(t)
			a := appendJournalEntries(t, j, checkoutLaneID, 0, watcher.EntryWatchOpened)                      // 1
			b := appendJournalEntries(t, j, searchServiceLaneID, 0, watcher.EntryWatchOpened)                 // 2
			a = appendJournalEntries(t, j, checkoutLaneID, a[0].Seq, watcher.EntryRulingChanged)              // 3
			b = appendJournalEntries(t, j, searchServiceLaneID, b[0].Seq, watcher.EntryWatchClosed)           // 4
			appendJournalEntries(t, j, checkoutLaneID, a[0].Seq, watcher.EntryWatchClosed)                    // 5
			appendJournalEntries(t, j, searchServiceLaneID, b[0].Seq, watcher.EntryNotificationDeliveryEnded) // 6
			c.tamper(t, j, stream)
			v, err := j.Verify(t.Context(), nil)
			if err != nil {
				t.Fatal(err)
			}
			var violations []string
			for _, f := range v.Violations {
				violations = append(violations, f.String())
			}
			got := strings.Join(violations, "; ")
			if (c.want == "") != (got == "") || !strings.Contains(got, c.want) {
				t.Errorf("got violations %q, want %q", got, c.want)
			}
		})
	}
	t.Run("an empty journal", func(t *testing.T) {
		if v, err := openJournal(t, startEmbeddedServerAndConnect(t, t.TempDir())).Verify(t.Context(), nil); err != nil || v.EntryCount != 0 || len(v.Violations) > 0 {
			t.Errorf("%+v, %v", v, err)
		}
	})
}

func TestDamagedLaneIsLoadedFromItsLastReadableLedger(t *testing.T) {
	conn := startEmbeddedServerAndConnect(t, t.TempDir())
	j := openJournal(t, conn)
	appendJournalEntries(t, j, checkoutLaneID, 0, watcher.EntryWatchOpened)
	appendJournalEntries(t, j, searchServiceLaneID, 0, watcher.EntryWatchOpened)
	stream, err := conn.JetStream().Stream(t.Context(), nats.JournalStreamName)
	if err != nil {
		t.Fatal(err)
	}
	first, err := stream.GetMsg(t.Context(), 1)
	if err != nil {
		t.Fatal(err)
	}
	subject := strings.TrimSuffix(first.Subject, "opened") + "closed"
	damaged := publishEvent(t, conn, subject, []byte(`{"kind":`), nil)

	loaded := map[rules.LaneID][]watcher.Entry{}
	err = j.LoadEntriesToRebuildEachLane(t.Context(), func(lane rules.LaneID, entries []watcher.Entry) error {
		loaded[lane] = entries
		return nil
	})
	read, readErr := j.ReadEntriesToRebuildLane(t.Context(), checkoutLaneID)
	if err := errors.Join(err, readErr); err != nil || len(loaded) != 2 {
		t.Fatalf("loaded %d lanes: %v", len(loaded), err)
	}
	for _, entries := range [][]watcher.Entry{loaded[checkoutLaneID], read} {
		if len(entries) != 2 || entries[1].Seq != damaged || entries[1].UnreadableReason == "" {
			t.Errorf("got %+v, want the opened entry and a placeholder", entries)
		}
	}
	appendJournalEntries(t, j, checkoutLaneID, damaged, watcher.EntryWatchOpened)
	if v, err := j.Verify(t.Context(), nil); err != nil || len(v.Violations) != 1 || !v.Violations[0].IsUnreadable {
		t.Errorf("got %+v, %v, want one unreadable entry and an intact chain", v, err)
	}
}

func TestLoadAllWithManyLanes(t *testing.T) {
	j := openJournal(t, startEmbeddedServerAndConnect(t, t.TempDir()))
	const lanes = 600 // read in three parts
	want := map[rules.LaneID]string{}
	var wg sync.WaitGroup
	var mu sync.Mutex
	slots := make(chan struct{}, 8)
	for i := range lanes {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			lane := rules.LaneID{Environment: "production", Service: fmt.Sprint("service ", i)}
			kinds := []watcher.EntryKind{watcher.EntryWatchOpened, watcher.EntryWatchClosed, watcher.EntryNotificationDeliveryEnded}
			if i%3 == 0 {
				kinds = append(kinds, watcher.EntryWatchOpened, watcher.EntryRulingChanged)
			}
			appendJournalEntries(t, j, lane, 0, kinds...)
			mu.Lock()
			defer mu.Unlock()
			want[lane] = "[closed told]"
			if i%3 == 0 {
				want[lane] = "[opened ruled]"
			}
		})
	}
	wg.Wait()
	err := j.LoadEntriesToRebuildEachLane(t.Context(), func(lane rules.LaneID, entries []watcher.Entry) error {
		if got := formatEntryKinds(entries); got != want[lane] {
			t.Errorf("%s: %s, want %s", lane, got, want[lane])
		}
		delete(want, lane)
		return nil
	})
	if err != nil || len(want) > 0 {
		t.Errorf("%d lanes were not loaded: %v", len(want), err)
	}
}

func TestTailReturnsEntriesInOrder(t *testing.T) {
	j := openJournal(t, startEmbeddedServerAndConnect(t, t.TempDir()))
	before := appendJournalEntries(t, j, checkoutLaneID, 0, watcher.EntryWatchOpened)[0]
	for name, from := range map[string]uint64{"from the first entry": 1, "new entries": 0} {
		t.Run(name, func(t *testing.T) {
			lane := rules.LaneID{Environment: "production", Service: name}
			received := make(chan watcher.Entry, 100)
			runLoopUntilTestEnds(t, func(ctx context.Context) error {
				return j.FollowEntries(ctx, from, func(e watcher.Entry) error { received <- e; return nil })
			})
			if from == 1 {
				if e := receiveWithTimeout(t, "the first entry", received); e.Seq != before.Seq || e.Hash != before.Hash {
					t.Errorf("got first entry %+v", e)
				}
			}
			after := uint64(0)
			var last uint64
			waitUntil(t, "a new entry is received", func() bool {
				after = appendJournalEntries(t, j, lane, after, watcher.EntryNoted)[0].Seq
				for len(received) > 0 {
					e := <-received
					if e.Seq <= last || from == 0 && e.Seq <= before.Seq {
						t.Errorf("got entry %d after %d", e.Seq, last)
					}
					last = e.Seq
				}
				return last > before.Seq
			})
		})
	}
}

func TestReadsDeleteTheirConsumers(t *testing.T) {
	conn := startEmbeddedServerAndConnect(t, t.TempDir())
	j, f := openJournal(t, conn), openFactStore(t, conn)
	e := appendJournalEntries(t, j, checkoutLaneID, 0, watcher.EntryWatchOpened)[0]
	if err := f.Put(t.Context(), nats.FactKindLastGoodPlan, "checkout", nil); err != nil {
		t.Fatal(err)
	}
	stop := runLoopUntilTestEnds(t, func(ctx context.Context) error {
		return j.FollowEntries(ctx, 0, func(watcher.Entry) error { return nil })
	})
	_, readErr := j.ReadEntriesToRebuildLane(t.Context(), checkoutLaneID)
	_, historyErr := j.ReadWatch(t.Context(), checkoutLaneID, e.Seq, e.Seq)
	_, verifyErr := j.Verify(t.Context(), nil)
	_, listErr := f.ListFactsOfKind(t.Context(), nats.FactKindLastGoodPlan)
	loadErr := j.LoadEntriesToRebuildEachLane(t.Context(), func(rules.LaneID, []watcher.Entry) error { return nil })
	stop()
	if err := errors.Join(readErr, historyErr, verifyErr, listErr, loadErr); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{nats.JournalStreamName, nats.FactStreamName} {
		stream, err := conn.JetStream().Stream(t.Context(), name)
		if err != nil {
			t.Fatal(err)
		}
		if n := stream.CachedInfo().State.Consumers; n != 0 {
			t.Errorf("%d consumers are left on %s", n, name)
		}
	}
}

func TestReadWatch(t *testing.T) {
	j := openJournal(t, startEmbeddedServerAndConnect(t, t.TempDir()))
	noted := appendJournalEntries(t, j, checkoutLaneID, 0, watcher.EntryNoted)[0]
	opened := appendJournalEntries(t, j, checkoutLaneID, noted.Seq, watcher.EntryWatchOpened)[0]
	watch, after := opened.Seq, opened.Seq
	for _, kind := range []watcher.EntryKind{watcher.EntryRulingChanged, watcher.EntryRollbackDecided, watcher.EntryWatchClosed} {
		e := newJournalEntry(checkoutLaneID, kind, after)
		e.WatchSeq = watch
		e, err := j.AppendIfLaneUnchanged(t.Context(), e)
		if err != nil {
			t.Fatal(err)
		}
		after = e.Seq
	}
	for name, c := range map[string]struct {
		watch, upTo uint64
		want        string
	}{
		"the first entry":          {watch, watch, "[opened]"},
		"up to a later entry":      {watch, watch + 2, "[opened ruled decided]"},
		"an entry without a watch": {0, noted.Seq, "[noted]"},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := j.ReadWatch(t.Context(), checkoutLaneID, c.watch, c.upTo)
			if err != nil || formatEntryKinds(got) != c.want {
				t.Errorf("got %s, want %s: %v", formatEntryKinds(got), c.want, err)
			}
		})
	}
}

func TestReadLaneSince(t *testing.T) {
	j := openJournal(t, startEmbeddedServerAndConnect(t, t.TempDir()))
	seq := appendJournalEntries(t, j, checkoutLaneID, 0, watcher.EntryWatchOpened, watcher.EntryWatchClosed, watcher.EntryNotificationDeliveryEnded, watcher.EntryWatchOpened)[1].Seq
	appendJournalEntries(t, j, rules.LaneID{Service: "other", Environment: "test"}, 0, watcher.EntryWatchOpened)
	for from, want := range map[uint64]string{1: "[opened closed told opened]", seq: "[closed told opened]", seq + 100: "[]"} {
		got, err := j.ReadLaneFromSeq(t.Context(), checkoutLaneID, from)
		if err != nil || formatEntryKinds(got) != want {
			t.Errorf("since %d: got %s, want %s: %v", from, formatEntryKinds(got), want, err)
		}
	}
}
