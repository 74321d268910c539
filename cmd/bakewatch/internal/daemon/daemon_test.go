package daemon

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"runtime"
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
	if d.activeConfig.Load().notifiersByChannel["log"] == nil {
		t.Errorf("channels: %v", d.activeConfig.Load().notifiersByChannel)
	}
}

func TestNotificationsWithoutChannelsWaitForNewConfiguration(t *testing.T) {
	d, err := OpenDaemon(t.Context(), newMinimalTestConfig(t, "127.0.0.1:0"))
	if err != nil {
		t.Fatal(err)
	}
	defer d.runCleanups()
	channels, err := d.newDispatcherWithChannelConsumers(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	returned := make(chan error, 1)
	go func() { returned <- channels.runUntilConfigChanges(t.Context()) }()
	select {
	case err := <-returned:
		t.Fatalf("returned at once: %v", err)
	case <-time.After(200 * time.Millisecond):
	}
	close(channels.configAtStart.replacedCh)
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
	d, err := OpenDaemon(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- d.Run(ctx) }()
	deadline := time.After(30 * time.Second)
	for !d.isActiveReplica.Load() {
		select {
		case err := <-ended:
			t.Fatalf("the daemon stopped: %v", err)
		case <-deadline:
			t.Fatal("the daemon never became active")
		case <-time.After(10 * time.Millisecond):
		}
	}
	if left := journal.remainingFailures.Load(); left >= 0 {
		t.Errorf("the daemon is active without a journal; %d failures left", left)
	}
	stop()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// newTestRollbackSwitch also returns the path of the file that disarms.
func newTestRollbackSwitch(t *testing.T) (s *rollbackSwitch, file string) {
	t.Helper()
	conn, err := nats.StartOrConnectAndEnsureStreams(t.Context(), nats.Config{StoreDir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	facts, err := conn.FactStore(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	file = filepath.Join(t.TempDir(), "disarm")
	s = newRollbackSwitch(facts, file, time.Now, slog.New(slog.DiscardHandler))
	if err := s.refreshDisarmReasons(t.Context()); err != nil {
		t.Fatal(err)
	}
	return s, file
}

func TestFileDisarmsWhileNATSIsDown(t *testing.T) {
	s, file := newTestRollbackSwitch(t)
	if err := s.DisarmServiceOrAll(t.Context(), "search", "ben", "migration", time.Hour); err != nil {
		t.Fatal(err)
	}
	away, cancel := context.WithCancel(t.Context())
	cancel() // refreshes fail from now on
	if err := os.WriteFile(file, []byte("NATS is down"), 0o600); err != nil {
		t.Fatal(err)
	}
	reading := make(chan struct{})
	go func() { // like the loop does
		defer close(reading)
		for range 2000 {
			_ = s.disarmReasonForService("shop")
		}
	}()
	for range 2000 {
		_ = s.refreshDisarmReasons(away)
	}
	<-reading
	if why := s.disarmReasonForService("shop"); !strings.Contains(why, "NATS is down") {
		t.Errorf("reason with a file: %q", why)
	}
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	_ = s.refreshDisarmReasons(away)
	if s.disarmReasonForService("shop") != "" || !strings.Contains(s.disarmReasonForService("search"), "migration") {
		t.Errorf("reasons without a file: shop %q, search %q", s.disarmReasonForService("shop"), s.disarmReasonForService("search"))
	}
}

func TestConcurrentRefreshDoesNotUndoDisarm(t *testing.T) {
	s, _ := newTestRollbackSwitch(t)
	ctx, stop := context.WithCancel(t.Context())
	looking := make(chan struct{})
	go func() {
		defer close(looking)
		for ctx.Err() == nil {
			_ = s.refreshDisarmReasons(ctx)
		}
	}()
	for i := range 50 {
		if err := s.DisarmServiceOrAll(t.Context(), "", "ben", "test", time.Hour); err != nil {
			t.Fatal(err)
		}
		for range 100 {
			if s.disarmReasonForService("shop") == "" {
				t.Fatalf("order %d was undone", i)
			}
			runtime.Gosched()
		}
		if err := s.ArmServiceOrAll(t.Context(), "", "ben"); err != nil {
			t.Fatal(err)
		}
	}
	stop()
	<-looking
}
