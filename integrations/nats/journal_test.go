package nats_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

var checkoutLaneID = rules.LaneID{Environment: "production", Service: "checkout"}

func startEmbeddedServerAndConnect(t testing.TB, store string) *nats.Conn {
	t.Helper()
	return connectWithConfig(t, nats.Config{StoreDir: store})
}

func connectWithConfig(t testing.TB, cfg nats.Config) *nats.Conn {
	t.Helper()
	cfg.Timeout = cmp.Or(cfg.Timeout, waitTimeout)
	cfg.Log = slog.New(slog.NewTextHandler(testLogWriter{t}, &slog.HandlerOptions{Level: slog.LevelWarn}))
	conn, err := nats.StartOrConnectAndEnsureStreams(t.Context(), cfg)
	if err != nil {
		t.Fatalf("connect: %v", err)
	}
	t.Cleanup(func() { closeConn(t, conn) })
	return conn
}

func closeConn(t testing.TB, conn *nats.Conn) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	if err := conn.Close(ctx); err != nil {
		t.Errorf("close: %v", err)
	}
}

func openJournal(t testing.TB, conn *nats.Conn) *nats.Journal {
	t.Helper()
	j, err := conn.Journal(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return j
}

// testLogWriter writes to the test's log until the test ends.
type testLogWriter struct{ t testing.TB }

func (w testLogWriter) Write(p []byte) (int, error) {
	if w.t.Context().Err() == nil {
		w.t.Log(string(p))
	}
	return len(p), nil
}

func newJournalEntry(lane rules.LaneID, kind watcher.EntryKind, after uint64) watcher.Entry {
	return watcher.Entry{Lane: lane, Kind: kind, Seq: after, At: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)}
}

// appendJournalEntries appends entries of these kinds to a lane whose last entry is after.
func appendJournalEntries(t testing.TB, j *nats.Journal, lane rules.LaneID, after uint64, kinds ...watcher.EntryKind) []watcher.Entry {
	t.Helper()
	var written []watcher.Entry
	for _, kind := range kinds {
		e, err := j.AppendIfLaneUnchanged(t.Context(), newJournalEntry(lane, kind, after))
		if err != nil {
			t.Fatalf("append %s: %v", kind, err)
		}
		after = e.Seq
		written = append(written, e)
	}
	return written
}

func formatEntryKinds(entries []watcher.Entry) string {
	var kinds []watcher.EntryKind
	for _, e := range entries {
		kinds = append(kinds, e.Kind)
	}
	return fmt.Sprint(kinds)
}

func TestReadLaneReturnsLatestWatch(t *testing.T) {
	cases := map[string]struct {
		kinds []watcher.EntryKind
		want  string
	}{
		"an empty lane":          {nil, "[]"},
		"an open watch":          {[]watcher.EntryKind{"opened", "closed", "opened", "ruled"}, "[opened ruled]"},
		"a closed watch":         {[]watcher.EntryKind{"opened", "ruled", "closed", "told", "told"}, "[closed told told]"},
		"a lane without a watch": {[]watcher.EntryKind{"noted", "noted"}, "[noted noted]"},
		"an unknown kind":        {[]watcher.EntryKind{"opened", "unknown"}, "[opened unknown]"},
	}
	j := openJournal(t, startEmbeddedServerAndConnect(t, t.TempDir()))
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			lane := rules.LaneID{Environment: "production", Service: name}
			appendJournalEntries(t, j, lane, 0, c.kinds...)
			got, err := j.ReadEntriesToRebuildLane(t.Context(), lane)
			if err != nil {
				t.Fatal(err)
			}
			if formatEntryKinds(got) != c.want {
				t.Errorf("read %s, want %s", formatEntryKinds(got), c.want)
			}
		})
	}
	t.Run("LoadAll returns the same entries", func(t *testing.T) {
		loaded := 0
		err := j.LoadEntriesToRebuildEachLane(t.Context(), func(lane rules.LaneID, got []watcher.Entry) error {
			loaded++
			if want := cases[lane.Service].want; formatEntryKinds(got) != want {
				t.Errorf("%s: loaded %s, want %s", lane, formatEntryKinds(got), want)
			}
			return nil
		})
		if err != nil || loaded != len(cases)-1 {
			t.Errorf("loaded %d of %d lanes: %v", loaded, len(cases)-1, err)
		}
	})
}

func TestAppendAfterWrongEntryIsConflict(t *testing.T) {
	j := openJournal(t, startEmbeddedServerAndConnect(t, t.TempDir()))
	written := appendJournalEntries(t, j, checkoutLaneID, 0, watcher.EntryWatchOpened, watcher.EntryRulingChanged)
	for name, after := range map[string]uint64{"no entry": 0, "an older entry": written[0].Seq, "a future entry": 99} {
		t.Run(name, func(t *testing.T) {
			_, err := j.AppendIfLaneUnchanged(t.Context(), newJournalEntry(checkoutLaneID, watcher.EntryRollbackDecided, after))
			if !errors.Is(err, watcher.ErrJournalConflict) {
				t.Errorf("got %v, want a conflict", err)
			}
		})
	}
	other := rules.LaneID{Environment: "production", Service: "search"}
	t.Run("another lane", func(t *testing.T) { appendJournalEntries(t, j, other, 0, watcher.EntryWatchOpened) })
}

func TestOnlyOneConcurrentAppendSucceeds(t *testing.T) {
	conn := startEmbeddedServerAndConnect(t, t.TempDir())
	j := openJournal(t, conn)
	const rounds, writers = 20, 4
	after := uint64(0)
	for range rounds {
		var mu sync.Mutex
		var won []watcher.Entry
		var wg sync.WaitGroup
		for range writers {
			wg.Go(func() {
				e, err := j.AppendIfLaneUnchanged(t.Context(), newJournalEntry(checkoutLaneID, watcher.EntryRollbackDecided, after))
				if errors.Is(err, watcher.ErrJournalConflict) {
					return
				}
				if err != nil {
					t.Errorf("append: %v", err)
					return
				}
				mu.Lock()
				defer mu.Unlock()
				won = append(won, e)
			})
		}
		wg.Wait()
		if len(won) != 1 {
			t.Fatalf("%d writers succeeded, want 1", len(won))
		}
		after = won[0].Seq
	}
	if v, err := j.Verify(t.Context(), nil); err != nil || len(v.Violations) > 0 || v.EntryCount != rounds {
		t.Errorf("verify: %+v, %v", v, err)
	}
}
