package actions

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cenkalti/backoff/v4"

	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/internal/versionname"
	"github.com/bakewatch/bakewatch/rules"
)

// liveVersionQueryTimeout is for one query.
const liveVersionQueryTimeout = 15 * time.Second

// maxLiveVersionRetryTimeOnResume is for all queries before an interrupted rollback is resumed: after a
// reboot the tool's API may start later than Bakewatch.
const maxLiveVersionRetryTimeOnResume = time.Minute

// QueryLiveVersion asks the executor of a plan's rollback what is live. It changes nothing, so it needs no grant.
func (r RollbackRunner) QueryLiveVersion(ctx context.Context, rollback rules.RollbackSpec, subject RollbackSubject) (_ string, err error) {
	defer panics.Into(&err)
	if rollback.ExecutorName == "" {
		return "", ErrLiveVersionNotConfigured
	}
	x, err := r.createExecutor(rollback.ExecutorName, rollback.ExecutorOptions, subject)
	if err != nil {
		return "", err
	}
	return queryLiveVersion(ctx, x)
}

func queryLiveVersion(ctx context.Context, x Executor) (_ string, err error) {
	defer panics.Into(&err)
	ctx, cancel := context.WithTimeout(ctx, liveVersionQueryTimeout)
	defer cancel()
	return x.LiveVersion(ctx)
}

func queryLiveVersionBeforeRollback(ctx context.Context, x Executor) (string, error) {
	ctx, cancel := withAtMostHalfTheTimeLeft(ctx, liveVersionQueryTimeout)
	defer cancel()
	return x.LiveVersion(ctx)
}

// queryLiveVersionWithRetries repeats failed queries for a while, unless the executor can't tell at all.
func (r RollbackRunner) queryLiveVersionWithRetries(ctx context.Context, x Executor) (version string, err error) {
	ctx, cancel := withAtMostHalfTheTimeLeft(ctx, maxLiveVersionRetryTimeOnResume)
	defer cancel()
	_ = backoff.Retry(func() error {
		if version, err = queryLiveVersion(ctx, x); errors.Is(err, ErrLiveVersionUnknowable) {
			return backoff.Permanent(err)
		}
		return err
	}, backoff.WithContext(r.newRetryBackoff(), ctx))
	return version, err
}

// queryLiveVersionAfterTimeout queries once more after the rollback's timeout. It doesn't if the daemon is
// stopping, because the next one resumes the rollback and queries anyway.
func queryLiveVersionAfterTimeout(ctx context.Context, x Executor) (string, error) {
	if errors.Is(ctx.Err(), context.Canceled) {
		return "", ctx.Err()
	}
	return queryLiveVersion(context.WithoutCancel(ctx), x)
}

// withAtMostHalfTheTimeLeft returns a context with the timeout, but at most half of the time that is left, so that
// a tool that hangs leaves time for the rollback.
func withAtMostHalfTheTimeLeft(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if deadline, hasDeadline := ctx.Deadline(); hasDeadline {
		timeout = min(timeout, time.Until(deadline)/2)
	}
	return context.WithTimeout(ctx, timeout)
}

// executorWithAnnouncedNames reports the live version under the name that the rollback uses for it.
type executorWithAnnouncedNames struct {
	Executor
	announcedName func(string) string
	subject       RollbackSubject
}

func (x executorWithAnnouncedNames) LiveVersion(ctx context.Context) (string, error) {
	version, err := x.Executor.LiveVersion(ctx)
	if err != nil {
		return "", err
	}
	return x.subject.interpretLiveVersion(x.announcedName(version))
}

// interpretLiveVersion allows for an executor that sees the code, but not its settings.
func (s RollbackSubject) interpretLiveVersion(live string) (string, error) {
	mayBeBad := versionname.MayMean(live, s.FromVersion)
	mayBeTarget := versionname.MayMean(live, s.TargetVersion)
	switch {
	case live == s.FromVersion, live == s.TargetVersion:
	case mayBeBad && mayBeTarget:
		return "", fmt.Errorf("%w: %s may be %s or %s", ErrLiveVersionUnknowable, live, s.FromVersion, s.TargetVersion)
	case mayBeBad:
		return s.FromVersion, nil
	case mayBeTarget:
		return s.TargetVersion, nil
	}
	return live, nil
}

// namesNeither is true for a digest that no event has told. It may be the target's.
func (s RollbackSubject) namesNeither(live string) bool {
	return live != s.FromVersion && live != s.TargetVersion && !versionname.RulesOut(live, s.TargetVersion)
}

func unwrapExecutor(x Executor) Executor {
	if wrapped, ok := x.(executorWithAnnouncedNames); ok {
		return wrapped.Executor
	}
	return x
}
