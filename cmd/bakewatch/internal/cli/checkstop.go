package cli

import (
	"context"
	"errors"
	"time"
)

// maxLiveCleanupTime lets executors end the programs that they have started for --live.
const maxLiveCleanupTime = time.Second

// runUntilStopped fails as soon as ctx ends. It leaves check running until the process exits, because a read of
// standard input and the parsers can't be interrupted.
func runUntilStopped(ctx context.Context, isLive bool, check func() error) error {
	done := make(chan error, 1)
	go func() { done <- check() }()
	select {
	case err := <-done:
		if ctx.Err() == nil {
			return err
		}
	case <-ctx.Done():
		if isLive {
			select {
			case <-done: //nolint:errcheck // it only says that the check was stopped
			case <-time.After(maxLiveCleanupTime):
			}
		}
	}
	return errors.New("check was stopped before it had finished")
}
