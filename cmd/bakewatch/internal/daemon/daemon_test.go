package daemon

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/log"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestFailedStartReleasesItsResources(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0") //nolint:noctx // a test's own listener
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	cfg := newMinimalTestConfig(t, taken.Addr().String())

	d, err := OpenDaemon(t.Context(), cfg)
	if d != nil || err == nil || !strings.Contains(err.Error(), "address already in use") {
		t.Fatalf("daemon %v, error %v", d, err)
	}
	conn, err := nats.StartOrConnectAndEnsureStreams(t.Context(), nats.Config{StoreDir: cfg.DaemonConfigAtStart.NATS.StoreDir})
	if err != nil {
		t.Fatalf("the store is still in use: %v", err)
	}
	if err := conn.Close(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestLogIsAlwaysAChannel(t *testing.T) {
	d, err := OpenDaemon(t.Context(), newMinimalTestConfig(t, "127.0.0.1:0", log.NewChannelKind()))
	if err != nil {
		t.Fatal(err)
	}
	defer d.runCleanups()
	if d.settings.Load().Notifiers["log"] == nil {
		t.Errorf("channels: %v", d.settings.Load().Notifiers)
	}
}

func TestNotificationsWithoutChannelsWaitForNewConfiguration(t *testing.T) {
	d, err := OpenDaemon(t.Context(), newMinimalTestConfig(t, "127.0.0.1:0"))
	if err != nil {
		t.Fatal(err)
	}
	defer d.runCleanups()
	channels, err := d.sender.NewDispatcher(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	returned := make(chan error, 1)
	go func() { returned <- channels.RunUntilReload(t.Context()) }()
	select {
	case err := <-returned:
		t.Fatalf("returned at once: %v", err)
	case <-time.After(200 * time.Millisecond):
	}
	close(d.settings.Load().Replaced)
	if err := <-returned; err != nil {
		t.Error(err)
	}
}

// fakeLoadFailingJournal fails to load a number of times.
type fakeLoadFailingJournal struct {
	watcher.Journal
	remainingFailures atomic.Int32
}

func (f *fakeLoadFailingJournal) LoadEntriesToRebuildEachLane(ctx context.Context, fold func(rules.LaneID, []watcher.Entry) error) error {
	if f.remainingFailures.Add(-1) >= 0 {
		return errors.New("journal: load: nats: no response")
	}
	return f.Journal.LoadEntriesToRebuildEachLane(ctx, fold)
}

func TestDaemonRetriesLoadingJournalBeforeItIsActive(t *testing.T) {
	cfg := newMinimalTestConfig(t, "127.0.0.1:0", log.NewChannelKind())
	journal := &fakeLoadFailingJournal{}
	journal.remainingFailures.Store(2)
	cfg.WrapJournal = func(j watcher.Journal) watcher.Journal { journal.Journal = j; return journal }
	startTestDaemon(t, cfg)
	if left := journal.remainingFailures.Load(); left >= 0 {
		t.Errorf("the daemon is active without a journal; %d failures left", left)
	}
}
