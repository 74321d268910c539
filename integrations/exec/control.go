package exec

import (
	"context"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/internal/control"
)

const (
	// exitCodeTargetBroken is EX_SOFTWARE. Only start_control has it.
	exitCodeTargetBroken = 70
	// maxControlGracePeriod is short, because a rollback may be waiting.
	maxControlGracePeriod = time.Second
)

var (
	_ control.Starter = (*executor)(nil)
	_ control.Options = (*Options)(nil)
)

// CheckControl only looks for the programs.
func (e *executor) CheckControl(context.Context) error {
	if err := e.options.CheckControlOptions(); err != nil {
		return err
	}
	if err := e.findProgram(e.options.StartControlCommand[0]); err != nil {
		return fmt.Errorf("this machine can't run start_control: %w", err)
	}
	if err := e.findProgram(e.options.StopControlCommand[0]); err != nil {
		return fmt.Errorf("this machine can't run stop_control: %w", err)
	}
	return nil
}

// StartControl runs start_control, unless stop_control couldn't follow.
func (e *executor) StartControl(ctx context.Context, o control.Order) error {
	if err := e.CheckControl(ctx); err != nil {
		return fmt.Errorf("%w, because %w", control.ErrRefused, err)
	}
	ended, err := e.runControlCommand(ctx, e.options.StartControlCommand, o)
	if err != nil {
		return fmt.Errorf("%w, because start_control couldn't run: %w", control.ErrRefused, err)
	}
	err = e.newExitError("start_control", ended)
	if ended.wasStopped { // its exit code then promises nothing
		return err
	}
	switch ended.exitCode {
	case 0:
		return nil
	case exitCodeTemporaryFailure, exitCodePermanentFailure:
		return fmt.Errorf("%w, because %w", control.ErrRefused, err)
	case exitCodeTargetBroken:
		return fmt.Errorf("%w: %w", control.ErrTargetBroken, err)
	}
	return err
}

// StopControl runs stop_control.
func (e *executor) StopControl(ctx context.Context, o control.Order) error {
	if err := e.options.CheckControlOptions(); err != nil { // the config may have changed since the start
		return err
	}
	ended, err := e.runControlCommand(ctx, e.options.StopControlCommand, o)
	if err != nil {
		return fmt.Errorf("stop_control couldn't run: %w", err)
	}
	if ended.wasStopped || ended.exitCode != 0 {
		return e.newExitError("stop_control", ended)
	}
	return nil
}

// runControlCommand takes no lock: the instance would inherit it, and block its own stop.
func (e *executor) runControlCommand(ctx context.Context, argv []string, o control.Order) (commandResult, error) {
	return e.runCommand(ctx, commandSpec{
		argv:                   argv,
		idempotencyKey:         o.Key,
		extraEnv:               []string{fmt.Sprintf("%sLIFETIME=%.0f", bakewatchEnvPrefix, o.Lifetime.Seconds())},
		terminationGracePeriod: min(time.Duration(e.options.TerminationGracePeriod), maxControlGracePeriod),
	})
}
