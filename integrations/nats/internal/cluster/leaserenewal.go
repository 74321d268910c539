package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/cenkalti/backoff/v4"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
)

// runRenewAndRelease renews the lease while act runs, and releases it afterwards.
func (l *Lease) runRenewAndRelease(ctx context.Context, record LeaseRecord, act func(context.Context, uint64) error) error {
	actCtx, stopAct := context.WithCancelCause(ctx)
	defer stopAct(nil)
	// Renewing doesn't end with ctx: no other daemon may start before act has returned.
	renewCtx, stopRenewing := context.WithCancel(context.WithoutCancel(ctx))
	defer stopRenewing()
	renewed := make(chan LeaseRecord, 1)
	go func() {
		last, err := l.keepRenewing(renewCtx, record)
		if err != nil {
			stopAct(err)
		}
		renewed <- last
	}()
	err := act(actCtx, record.Epoch)
	stopRenewing()
	last := <-renewed
	if cause := context.Cause(actCtx); errors.Is(cause, ErrLeaseLost) {
		return cause
	}
	l.release(context.WithoutCancel(ctx), last)
	return err
}

// keepRenewing renews the lease until the context ends, and returns the last record. It returns
// ErrLeaseLost if another daemon has the lease, or RenewDeadline after the last renewal.
func (l *Lease) keepRenewing(ctx context.Context, r LeaseRecord) (LeaseRecord, error) {
	timer := time.NewTimer(l.timing.RenewInterval)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return r, nil
		case <-timer.C:
		}
		deadline := r.lastRenewedAt.Add(l.timing.RenewDeadline)
		err := l.renewOnce(ctx, &r, deadline)
		switch {
		case ctx.Err() != nil:
			return r, nil
		case errors.Is(err, ErrLeaseLost):
			return r, err
		case err != nil && !time.Now().Before(deadline):
			return r, fmt.Errorf("%w: can't renew it: %w", ErrLeaseLost, err)
		case err != nil:
			l.log.Warn("can't renew the lease, trying again", slog.Any("error", err), slog.Duration("time_left", time.Until(deadline)))
			timer.Reset(min(time.Until(deadline), l.timing.RenewInterval/5))
		default:
			timer.Reset(l.timing.RenewInterval)
		}
	}
}

// renewOnce writes the lease again. After a conflict, it reads the lease, because an earlier
// write may have arrived without an acknowledgement.
func (l *Lease) renewOnce(ctx context.Context, r *LeaseRecord, deadline time.Time) error {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	writeCtx, cancelWrite := context.WithTimeout(ctx, l.timing.RenewInterval/2)
	defer cancelWrite()
	err := l.writeRecordIfUnchanged(writeCtx, r)
	if err == nil || !wire.IsConflict(err) {
		return err
	}
	found, _, readErr := l.readRecord(ctx)
	switch {
	case errors.Is(readErr, ErrFactNotFound):
		return fmt.Errorf("%w: it has expired", ErrLeaseLost)
	case readErr != nil:
		return errors.Join(err, readErr)
	case found.HolderNonce != r.HolderNonce || found.Epoch != r.Epoch:
		return fmt.Errorf("%w: %s took it over", ErrLeaseLost, found.Holder)
	}
	// An earlier write arrived, but it is unknown when. Only a new one extends the deadline.
	r.seq = found.seq
	return l.writeRecordIfUnchanged(ctx, r)
}

const (
	leaseReleaseTimeout = 2 * time.Second
	leaseReleasePause   = 10 * time.Millisecond
)

// release deletes the lease, so that a standby takes over at once.
func (l *Lease) release(ctx context.Context, r LeaseRecord) {
	ctx, cancel := context.WithTimeout(ctx, min(l.timing.RenewInterval, leaseReleaseTimeout))
	defer cancel()
	err := backoff.Retry(func() error {
		_, err := l.factStore.putIfUnchanged(ctx, Fact{Kind: FactKindLease, Key: l.key, IsDeleted: true, Seq: r.seq}, deletionMarkerTTL)
		if !wire.IsConflict(err) {
			return backoff.Permanent(err)
		}
		// The last renewal may have arrived without an acknowledgement, or still be on its way through a cluster.
		found, _, readErr := l.readRecord(ctx)
		if readErr != nil || found.HolderNonce != r.HolderNonce || found.Epoch != r.Epoch {
			return backoff.Permanent(err)
		}
		r.seq = found.seq
		return err
	}, backoff.WithContext(backoff.NewConstantBackOff(leaseReleasePause), ctx))
	if err != nil {
		l.log.Warn("can't release the lease, a standby has to wait until it expires", slog.Any("error", err))
	}
}
