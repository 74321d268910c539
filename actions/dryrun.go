package actions

import (
	"context"
	"errors"
)

// RollbackChecker is optional for an Executor that has a dry run.
type RollbackChecker interface {
	// CheckRollback returns nil if a rollback could act now. It changes nothing. The subject may have no versions.
	// An error that wraps a *rules.ConfigKeyError names the key of the plan's `with` that is to blame.
	CheckRollback(ctx context.Context) error
}

// ChannelChecker is optional for a Notifier that can be tried without a message.
type ChannelChecker interface {
	// CheckChannel sends no message. Without an error, confirmed says what it has found out: "Slack accepts the token".
	CheckChannel(ctx context.Context) (confirmed string, err error)
}

// ErrNoDryRun is returned by a check that found nothing wrong, but couldn't try what matters.
var ErrNoDryRun = errors.New("it has no dry run")

// TargetChecker is optional for an Executor that can tell whether the artifact or revision of a version still exists.
type TargetChecker interface {
	// CheckTargetExists changes nothing. Without an error, found says what it has found: "Deployment shop has revision 7".
	// Only a permanent error means that the target is gone.
	CheckTargetExists(ctx context.Context) (found string, err error)
}
