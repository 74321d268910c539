package arming

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/clock"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/disarm"
	"github.com/bakewatch/bakewatch/watcher"
)

type ownersByService map[string]string

func (o ownersByService) Services() []string { return slices.Collect(maps.Keys(o)) }

func (o ownersByService) ListOwners(service string) []string { return []string{o[service]} }

// newTestRollbackSwitch also returns the path of the file that disarms.
func newTestRollbackSwitch(t *testing.T) (s *Switch, file string) {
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
	s = New(facts, file, clock.New(), ownersByService{"till": "pay"}, slog.New(slog.DiscardHandler))
	if err := s.Refresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	return s, file
}

func TestFileDisarmsEveryServiceAtOnce(t *testing.T) {
	file := filepath.Join(t.TempDir(), "disarm")
	s := New(nil, file, clock.New(), ownersByService{"till": "pay"}, nil)
	s.storedDisarmReasonsByService.Store(&map[string]string{"checkout": "load test (ana)"})
	if got := s.DisarmReason("payments"); got != "" {
		t.Errorf("disarmed without a file: %s", got)
	}
	if err := os.WriteFile(file, []byte("NATS is down\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, service := range []string{"payments", "checkout"} {
		if got := s.DisarmReason(service); !strings.HasPrefix(got, "NATS is down (file ") {
			t.Errorf("%s: %q", service, got)
		}
	}
	if got := s.DisarmReasonsByService(); len(got) != 2 || !strings.HasPrefix(got[watcher.AllServicesWildcard], "NATS is down") {
		t.Errorf("disarmed services: %q", got)
	}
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
			_ = s.DisarmReason("shop")
		}
	}()
	for range 2000 {
		_ = s.Refresh(away)
	}
	<-reading
	if why := s.DisarmReason("shop"); !strings.Contains(why, "NATS is down") {
		t.Errorf("reason with a file: %q", why)
	}
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	_ = s.Refresh(away)
	if s.DisarmReason("shop") != "" || !strings.Contains(s.DisarmReason("search"), "migration") {
		t.Errorf("reasons without a file: shop %q, search %q", s.DisarmReason("shop"), s.DisarmReason("search"))
	}
}

func TestConcurrentRefreshDoesNotUndoDisarm(t *testing.T) {
	s, _ := newTestRollbackSwitch(t)
	ctx, stop := context.WithCancel(t.Context())
	looking := make(chan struct{})
	go func() {
		defer close(looking)
		for ctx.Err() == nil {
			_ = s.Refresh(ctx)
			runtime.Gosched() // on one thread, each yield below would otherwise cost a whole time slice
		}
	}()
	for i := range 50 {
		if err := s.DisarmServiceOrAll(t.Context(), "", "ben", "test", time.Hour); err != nil {
			t.Fatal(err)
		}
		for range 100 {
			if s.DisarmReason("shop") == "" {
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

func TestDisarmOrderExpiresAndIsNeverShortened(t *testing.T) {
	s, _ := newTestRollbackSwitch(t)
	if err := errors.Join(
		s.factStore.Put(t.Context(), nats.FactKindDisarm, "old", []byte(`{"by":"ana","reason":"before the upgrade"}`)),
		s.DisarmServiceOrAll(t.Context(), "", "ana", "emergency", 4*time.Hour),
		s.DisarmServiceOrAll(t.Context(), "long", "zoe", "moving", 48*time.Hour),
		s.DisarmServiceOrAll(t.Context(), "long", "kim", "to arm it", time.Second),
		s.DisarmServiceOrAll(t.Context(), "old", "kim", "to arm it", time.Second),
	); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		after time.Duration
		want  string
	}{{3 * time.Hour, "* long old"}, {4 * time.Hour, "long old"}, {48 * time.Hour, "old"}} {
		err := s.DeleteExpired(t.Context(), time.Now().Add(c.after))
		if got := strings.Join(slices.Sorted(maps.Keys(s.DisarmReasonsByService())), " "); err != nil || got != c.want {
			t.Errorf("disarmed after %s: %q, %v; want %q", c.after, got, err, c.want)
		}
	}
}

func TestJournalBringsBackOrdersOfEveryVersionButNotTheFile(t *testing.T) {
	s, file := newTestRollbackSwitch(t)
	now := time.Now().UTC()
	order := disarm.Order{DisarmedBy: "ana", Reason: "load test (big)", DisarmedAt: now, ExpiresAt: now.Add(time.Hour)}
	if err := os.WriteFile(file, []byte("NATS is down"), 0o600); err != nil {
		t.Fatal(err)
	}
	unreadable := New(nil, t.TempDir(), clock.New(), nil, nil)
	entries := []watcher.Entry{
		{ArmingChange: &watcher.ArmingChange{Service: "*", DisarmedReason: s.DisarmReason("till")}},
		{ArmingChange: &watcher.ArmingChange{Service: "*", DisarmedReason: unreadable.DisarmReason("till")}},
		{ArmingChange: &watcher.ArmingChange{Service: "old", DisarmedReason: order.String()}, At: now},
		{ArmingChange: &watcher.ArmingChange{Service: "team pay", DisarmedReason: "in other words", Stored: &order}},
	}
	for i, e := range entries {
		entries[i] = e.WithFormerFactsFilled()
	}
	got := foldDisarmOrders(entries, "")
	if len(got) != 2 || got["team pay"] != order || got["old"].String() != order.String() || got["old"].DisarmedBy != "ana" || got["old"].ExpiresAt.IsZero() {
		t.Errorf("got %+v", got)
	}
}
