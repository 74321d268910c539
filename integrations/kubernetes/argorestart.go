package kubernetes

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/argo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/edits"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/flagger"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// A rollback replaces pods by a change of the template. An aborted Rollout has the pods of another template, so only Argo's
// own restart can replace them.

const restartingText = "restarting the stable pods"

// restartInPlace returns the rollback's progress, unless it fails.
func (x *executor) restartInPlace(ctx context.Context, w workload.Workload) error {
	at := time.Now().Add(time.Second) // Argo spares the pods of that very second
	patch := fmt.Appendf(nil, `{"spec": {"restartAt": %q}}`, at.UTC().Format(time.RFC3339))
	_, err := x.Client.Resource(x.kind.Resource).Namespace(x.namespace).Patch(ctx, x.name, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: argo.RollbackManager})
	return cmp.Or(classifyWriteError(err), x.newProgressError(w, restartingText))
}

// isRestartedByRollback is true until Argo has evicted the last pod for restartInPlace.
func isRestartedByRollback(w workload.Workload) bool {
	restart := argo.ReadRestart(w)
	return restart.Manager == argo.RollbackManager && !restart.IsDone
}

// restartIfEditHasSpread is for an abort that has undone an edit. A restart in place had given that to the stable pods too.
func (x *executor) restartIfEditHasSpread(ctx context.Context, w workload.Workload) error {
	last, _ := x.starts().Find(edits.Identify(w.Template()))
	if !last.IsInPlace() || last.Waiting == nil || argo.ReadRestart(w).Manager == argo.RollbackManager {
		return nil
	}
	present, _ := getConfigMaps(ctx, x.Client, w) // the notes name one that can't be read
	if !slices.ContainsFunc(present, x.hasWritten) {
		return nil
	}
	return x.restartInPlace(ctx, w)
}

// isAboutRestartOfStable reports whether the bad release is a restart that came after the abort.
func (x *executor) isAboutRestartOfStable(w workload.Workload) bool {
	return x.isOnlyData() && x.starts().Last().IsInPlace() && !x.starts().EndsWith(edits.Identify(w.Template()))
}

// undoRestartOfStable returns nil if the target is live. The Rollout stays aborted.
func (x *executor) undoRestartOfStable(ctx context.Context, w workload.Workload) error {
	revisions, err := x.listRevisions(ctx, w)
	i := slices.IndexFunc(revisions, w.IsStable)
	if i < 0 {
		return cmp.Or(err, actions.MarkErrorPermanent(fmt.Errorf("%s has no stable revision", w)))
	}
	stable := edits.WithTemplate(w, revisions[i].Template)
	version, err := x.versionOf(stable, stable.Template())
	switch {
	case err != nil:
		return err
	case version.Name == x.subject.TargetVersion:
		return x.checkTargetIsLive(ctx, w)
	case version.Name != x.subject.FromVersion:
		return actions.MarkErrorPermanent(fmt.Errorf("%s has %s now, not %s", w, version.Name, x.subject.FromVersion))
	case argo.ReadRestart(w).Manager == argo.RollbackManager: // the follower of rollouts hasn't seen that yet
		return x.newProgressError(w, restartingText)
	}
	writes, err := x.planRestart(ctx, stable, x.starts().Last().Release)
	if err != nil {
		return err
	}
	if err := x.writeConfigMaps(ctx, writes); err != nil {
		return err
	}
	return x.restartInPlace(ctx, w)
}

// findBadRestart returns the release that undoRestartOfStable has left.
func (x *executor) findBadRestart() edits.Release {
	for _, s := range slices.Backward(x.starts()) {
		if s.IsInPlace() && flagger.WithData(flagger.WithoutData(x.subject.FromVersion), s.Release.Data) == x.subject.FromVersion {
			return s.Release
		}
	}
	return edits.Release{}
}
