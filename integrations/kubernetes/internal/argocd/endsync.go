package argocd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/internal/release"
)

const (
	// hookReportDelay is how long a new hook can be missing from the status. Argo CD pauses 2s after a wave before it writes that.
	hookReportDelay = 3 * time.Second
	// maxTermination is for a controller that is down, or that a sync window blocks. Its sync can't go on either.
	maxTermination = 10 * time.Second
)

// ErrSyncedByOthers means that a person syncs the Application, or has switched its auto-sync on.
var ErrSyncedByOthers = errors.New("someone else is syncing it")

// EndSync stops the running sync, unless a person has started it after the given time. While a hook runs, it returns
// release.ErrHookRuns, and the sync deploys nothing more.
//
// Terminating would delete the hook, and waiting would let the next wave start. So the sync first becomes a dry run,
// which still awaits its hook.
func (c Client) EndSync(ctx context.Context, startedBefore time.Time) error {
	patchedAt := time.Now()
	return c.reconcile(ctx, func(app Application) (bool, error) {
		state := app.Status.OperationState
		hook, isHookRunning := app.findRunningHook()
		var patch string
		switch {
		case !app.isSyncedByOthers():
			return true, nil
		case !app.Operation.InitiatedBy.Automated && (!state.isUnderWay() || state.StartedAt.After(startedBefore)):
			return false, fmt.Errorf("%s: %w", app, ErrSyncedByOthers)
		case !state.isUnderWay():
			patch = withoutOperation
		case state.Phase == terminating:
			return time.Since(patchedAt) > maxTermination, nil
		case !state.Operation.Sync.DryRun:
			patch = asDryRun
		case time.Since(patchedAt) < hookReportDelay:
			return false, nil
		case isHookRunning:
			return false, fmt.Errorf("%w: %s of %s", release.ErrHookRuns, hook, app)
		default:
			patch = withTermination
		}
		patchedAt = time.Now()
		return false, c.patch(ctx, app, patch)
	})
}
