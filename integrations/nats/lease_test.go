package nats_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/bakewatch/bakewatch/integrations/nats"
)

var shortLeaseTiming = nats.LeaseTiming{TTL: 8 * time.Second, RenewInterval: 200 * time.Millisecond, RenewDeadline: 4 * time.Second, StandbyPollInterval: 50 * time.Millisecond}

func newLeaseWithShortTiming(t testing.TB, conn *nats.Conn) *nats.Lease {
	t.Helper()
	l, err := conn.NewLease(t.Context(), shortLeaseTiming)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// fakeLeaseHolder reports when it becomes active and when it stops.
type fakeLeaseHolder struct {
	startedEpochsCh chan uint64
	stopCausesCh    chan error
	isActive        atomic.Bool
}

func newFakeLeaseHolder() *fakeLeaseHolder {
	return &fakeLeaseHolder{startedEpochsCh: make(chan uint64, 8), stopCausesCh: make(chan error, 8)}
}

func (d *fakeLeaseHolder) reportStartAndWaitForStop(ctx context.Context, epoch uint64) error {
	d.isActive.Store(true)
	d.startedEpochsCh <- epoch
	<-ctx.Done()
	d.isActive.Store(false)
	d.stopCausesCh <- context.Cause(ctx)
	return ctx.Err()
}

func TestStandbyTakesOverWhenActiveDaemonStops(t *testing.T) {
	s := startExternalServer(t, server.Options{})
	one := connectWithConfig(t, nats.Config{ReplicaName: "one", ExternalServerURLs: s.ClientURL(), CreateStreams: true})
	two := connectWithConfig(t, nats.Config{ReplicaName: "two", ExternalServerURLs: s.ClientURL()})
	first, second := newFakeLeaseHolder(), newFakeLeaseHolder()
	holder := newLeaseWithShortTiming(t, one)
	stop := runLoopUntilTestEnds(t, func(ctx context.Context) error { return holder.RunWheneverHeld(ctx, first.reportStartAndWaitForStop) })
	epoch := receiveWithTimeout(t, "the first daemon to start", first.startedEpochsCh)
	runLoopUntilTestEnds(t, func(ctx context.Context) error {
		return newLeaseWithShortTiming(t, two).RunWheneverHeld(ctx, second.reportStartAndWaitForStop)
	})

	afterTTL := time.NewTimer(shortLeaseTiming.TTL + time.Second)
	defer afterTTL.Stop()
	select {
	case <-second.startedEpochsCh:
		t.Fatal("both daemons are active")
	case cause := <-first.stopCausesCh:
		t.Fatalf("the first daemon stopped: %v", cause)
	case <-afterTTL.C: // the lease was renewed
	}
	if record, err := holder.CurrentHolder(t.Context()); err != nil || record.Holder != "one" || record.Epoch != epoch {
		t.Errorf("got holder %+v, %v", record, err)
	}
	stop()
	if first.isActive.Load() {
		t.Error("the first daemon is still active")
	}
	if next := receiveWithTimeout(t, "the second daemon to start", second.startedEpochsCh); next <= epoch {
		t.Errorf("got epoch %d after %d", next, epoch)
	}
}

func TestDisconnectedDaemonStopsBeforeAnotherStarts(t *testing.T) {
	s := startExternalServer(t, server.Options{})
	p := startProxyWithDroppableReplies(t, s.Addr().String())
	near := connectWithConfig(t, nats.Config{ReplicaName: "near", ExternalServerURLs: s.ClientURL(), CreateStreams: true})
	far := connectWithConfig(t, nats.Config{ReplicaName: "far", ExternalServerURLs: p.url(), Timeout: 5 * time.Second})
	first, second := newFakeLeaseHolder(), newFakeLeaseHolder()
	runLoopUntilTestEnds(t, func(ctx context.Context) error {
		return newLeaseWithShortTiming(t, far).RunWheneverHeld(ctx, first.reportStartAndWaitForStop)
	})
	epoch := receiveWithTimeout(t, "the first daemon to start", first.startedEpochsCh)

	runLoopUntilTestEnds(t, func(ctx context.Context) error {
		return newLeaseWithShortTiming(t, near).RunWheneverHeld(ctx, func(ctx context.Context, epoch uint64) error {
			if first.isActive.Load() {
				t.Error("two daemons are active")
			}
			return second.reportStartAndWaitForStop(ctx, epoch)
		})
	})
	p.close()
	if cause := receiveWithTimeout(t, "the first daemon to stop", first.stopCausesCh); !errors.Is(cause, nats.ErrLeaseLost) {
		t.Errorf("got cause %v, want ErrLeaseLost", cause)
	}
	if next := receiveWithTimeout(t, "the second daemon to start", second.startedEpochsCh); next <= epoch {
		t.Errorf("got epoch %d after %d", next, epoch)
	}
}

func TestRestartedEmbeddedDaemonTakesOverAtOnce(t *testing.T) {
	store := t.TempDir()
	conn := startEmbeddedServerAndConnect(t, store)
	// As after kill -9, the lease isn't released.
	long := nats.LeaseTiming{TTL: time.Hour, RenewInterval: 10 * time.Minute, RenewDeadline: 20 * time.Minute, StandbyPollInterval: 20 * time.Millisecond}
	killed, err := conn.NewLease(t.Context(), long)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	started := make(chan struct{})
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = killed.RunWheneverHeld(ctx, func(ctx context.Context, _ uint64) error {
			close(started)
			<-ctx.Done()
			closeConn(t, conn) // so that the lease can't be released
			return nil
		})
	}()
	receiveWithTimeout(t, "the daemon to start", started)
	cancel()
	<-done

	again := newFakeLeaseHolder()
	l, err := startEmbeddedServerAndConnect(t, store).NewLease(t.Context(), long)
	if err != nil {
		t.Fatal(err)
	}
	runLoopUntilTestEnds(t, func(ctx context.Context) error { return l.RunWheneverHeld(ctx, again.reportStartAndWaitForStop) })
	receiveWithTimeout(t, "the daemon to start again", again.startedEpochsCh)
}

func TestInvalidLeaseTimingIsRefused(t *testing.T) {
	conn := startEmbeddedServerAndConnect(t, t.TempDir())
	if _, err := conn.NewLease(t.Context(), nats.LeaseTiming{RenewDeadline: time.Minute}); err == nil {
		t.Error("a renew deadline after the TTL was accepted")
	}
}

func TestErrorReleasesLease(t *testing.T) {
	conn := startEmbeddedServerAndConnect(t, t.TempDir())
	l := newLeaseWithShortTiming(t, conn)
	broken := errors.New("broken")
	if err := l.RunWheneverHeld(t.Context(), func(context.Context, uint64) error { return broken }); !errors.Is(err, broken) {
		t.Errorf("got %v", err)
	}
	if _, err := l.CurrentHolder(t.Context()); !errors.Is(err, nats.ErrFactNotFound) {
		t.Errorf("got %v, want ErrFactNotFound", err)
	}
}
