package controls

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/controlduty"
)

// These run outside the loop.

func (k *Keeper) callStart(ctx context.Context, duty *controlduty.Duty) error {
	return call(ctx, control.StartTimeout, func(ctx context.Context) error {
		starter, err := k.Runner.FindControlStarter(duty.Rollback, duty.Subject)
		if err == nil {
			err = k.ConfirmLease(ctx)
		}
		if err != nil {
			return fmt.Errorf("%w: %w", control.ErrRefused, err)
		}
		return starter.StartControl(ctx, control.Order{Key: duty.Key, Lifetime: control.Lifetime, IsUnasked: duty.IsUnasked()})
	})
}

// callStop needs no lease, because to stop a control is never wrong.
func (k *Keeper) callStop(ctx context.Context, duty *controlduty.Duty) error {
	err := call(ctx, control.StopTimeout, func(ctx context.Context) error {
		starter, err := k.Runner.FindControlStarter(duty.Rollback, duty.Subject)
		if err != nil {
			return err
		}
		return starter.StopControl(ctx, control.Order{Key: duty.Key, Lifetime: control.Lifetime})
	})
	if err != nil {
		k.Loop.Log.Error("can't stop a control", "service", duty.Subject.Service, "watch", duty.WatchSeq, "err", err)
	}
	return err
}

func call(ctx context.Context, timeout time.Duration, do func(context.Context) error) (err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	defer panics.Into(&err)
	err = do(ctx)
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return fmt.Errorf("it took over %s: %w", rules.Duration(timeout), err)
	}
	return err
}

// withTimeToFinish ends maxWait after its parent, so that a daemon which exits or loses its lease leaves no control behind.
func withTimeToFinish(parent context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(parent))
	forget := context.AfterFunc(parent, func() { time.AfterFunc(maxWait, cancel) })
	return ctx, func() {
		forget()
		cancel()
	}
}
