package kubernetes

import "context"

// RollbackNotes implements actions.RollbackNoter. It reads the cluster, so the notes are the same after a restart.
func (x *executor) RollbackNotes(ctx context.Context) []string {
	w, err := x.getWorkload(ctx)
	if err != nil {
		return nil
	}
	if canary := (canaryRollback{executor: x}); canary.isOnlyData() {
		return []string{"Only a ConfigMap or Secret changed. Revert it in your source too, or the next canary runs with it."}
	}
	return append(x.gitOpsNotes(ctx, w), x.configurationNotes(ctx, w)...)
}
