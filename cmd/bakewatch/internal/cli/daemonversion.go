package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/internal/version"
	"github.com/bakewatch/bakewatch/watcher"
)

// daemonBuildTimeout is short, because the error that it would explain waits for it.
const daemonBuildTimeout = 2 * time.Second

func fetchDaemonBuild(ctx context.Context, desk watcher.Desk) (version.Build, error) {
	daemon, ok := desk.(interface {
		FetchBuild(context.Context) (version.Build, error)
	})
	if !ok {
		return version.Build{}, errors.ErrUnsupported
	}
	return daemon.FetchBuild(ctx)
}

// olderDaemonError is a refusal by a daemon that is older than this program.
type olderDaemonError struct {
	error
	daemon version.Build
}

func (e *olderDaemonError) Unwrap() error { return e.error }

func (e *olderDaemonError) advise() string {
	return fmt.Sprintf("the daemon may be too old for this command: it is %s, and this is %s; if so, upgrade the daemon", e.daemon.Describe(), version.Current().Version)
}

// noteOlderDaemon marks any refusal by an older daemon. It takes a newer flag or answer for a mistake, so its reason can mislead.
func noteOlderDaemon(ctx context.Context, desk watcher.Desk, failure error) error {
	if !errors.Is(failure, watcher.ErrInvalidRequest) && !errors.Is(failure, watcher.ErrRefused) {
		return failure
	}
	ctx, cancel := context.WithTimeout(ctx, daemonBuildTimeout)
	defer cancel()
	daemon, err := fetchDaemonBuild(ctx, desk)
	if err != nil || !daemon.IsOlderThan(version.Current()) {
		return failure
	}
	return &olderDaemonError{failure, daemon}
}
