package kubernetes

import (
	"context"
	"slices"
)

// RollbackNotes implements actions.RollbackNoter. It reads the cluster, so the notes are the same after a restart.
func (x *executor) RollbackNotes(ctx context.Context) []string {
	w, err := x.getWorkload(ctx)
	if err != nil {
		return x.stepOutcome.notes
	}
	if x.stepOutcome.isDone { // the tool knows of the rollback, so only a hold is left to tell
		return append(x.stepOutcome.notes, x.gitOps.Notes(ctx, w.Unstructured, x.subject.FromVersion, x.heldOwner.Name != "")...)
	}
	canary, _ := x.readCanary(ctx)
	if canary.isOfRestart() {
		return x.describeEdits(ctx, canary.badRestart())
	}
	if w.IsAborted() && x.isAboutRestartOfStable(w) {
		return x.describeEdits(ctx, x.findBadRestart())
	}
	if x.isOnlyData() && x.starts() == nil { // a canary of Flagger
		return append(x.describeEdits(ctx, canary.badRestart()), "Only a ConfigMap or Secret changed. Revert it in your source too, or the next canary runs with it.")
	}
	return slices.Concat(x.stepOutcome.notes, x.gitOpsNotes(ctx, w), x.configurationNotes(ctx, w))
}
