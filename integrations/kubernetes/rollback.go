package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/edits"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

const (
	firstPollInterval = 50 * time.Millisecond
	maxPollInterval   = time.Second
)

// errNotLiveYet means that the rollback is on its way.
var errNotLiveYet = errors.New("isn't live yet")

// Rollback makes the target live. Like a controller, it reads the workload and takes the next step until none is left,
// so it can be interrupted and repeated at any point.
func (x *executor) Rollback(ctx context.Context, key string) error {
	if err := x.rollBackRelease(ctx, key); err != nil {
		return err
	}
	var progress error
	for interval := firstPollInterval; ; interval = min(2*interval, maxPollInterval) {
		err := x.takeNextStep(ctx, key)
		x.releaseUnusedHold(ctx, key, err)
		switch {
		case errors.Is(err, errNotLiveYet):
			if progress == nil || progress.Error() != err.Error() {
				x.log.Info("rolling back", "watch", x.subject.WatchID, "progress", err.Error())
			}
			progress = err
		case err != nil && progress != nil && ctx.Err() != nil: // the progress says more than the timeout
		case err != nil && progress != nil && !apierrors.IsConflict(err):
			return actions.MarkErrorOutcomeUnknown(err)
		case !apierrors.IsConflict(err):
			return err
		}
		select {
		case <-time.After(interval):
		case <-ctx.Done():
			return cmp.Or(progress, err)
		}
	}
}

// takeNextStep returns nil if the target is live.
func (x *executor) takeNextStep(ctx context.Context, key string) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	switch canary, err := x.readCanary(ctx); {
	case err != nil:
		return err
	case canary.Service != nil:
		return canary.takeStep(ctx, key)
	}
	return x.takeStepOnWorkload(ctx, key)
}

func (x *executor) takeStepOnWorkload(ctx context.Context, key string) error {
	w, err := x.getWorkload(ctx)
	if err != nil {
		return err
	}
	if err := x.checkStartsAreKnown(); err != nil {
		return err
	}
	switch {
	case x.awaitsReloader(w):
		return x.newProgressError(w, "its pods were restarted again")
	case w.IsAborted() && isRestartedByRollback(w):
		return x.newProgressError(w, restartingText)
	case w.IsAborted() && x.isAboutRestartOfStable(w):
		return x.undoRestartOfStable(ctx, w)
	}
	holder, err := x.getTemplateHolder(ctx, w)
	if err != nil {
		return err
	}
	x.completeWrite(ctx, holder, key)
	version, err := x.versionOf(w, w.Template())
	template := edits.Identify(w.Template())
	x.firstSeen = cmp.Or(x.firstSeen, template)
	isReloaded := x.hasPlannedWrites && template.Pods == x.firstSeen.Pods
	switch {
	case err != nil:
		return err
	case x.subject.TargetVersion == "":
		return actions.MarkErrorPermanent(errors.New("the executor kubernetes can't be a fallback: it needs a version to roll back to"))
	case version.Name == x.subject.TargetVersion:
		return x.finishRollout(ctx, w)
	case version.Name != x.subject.FromVersion:
		return actions.MarkErrorPermanent(fmt.Errorf("%s has %s now, not %s", w, version.Name, x.subject.FromVersion))
	case x.hasRestoredTemplate || x.isAnnotated(holder, key) || x.hasAborted && !w.IsAborted():
		return actions.ErrRollbackUndone
	case template.Configuration != x.firstSeen.Configuration && !isReloaded:
		return actions.MarkErrorPermanent(fmt.Errorf("%s got another configuration in the meantime", w))
	}
	return x.leaveBadVersion(ctx, w, holder, key)
}

// leaveBadVersion aborts the rollout if that leads to the target, and else restores the target's template.
func (x *executor) leaveBadVersion(ctx context.Context, w, holder workload.Workload, key string) error {
	if w.Kind == workload.ArgoRollout && !w.IsStatusCurrent() {
		return actions.MarkErrorSafeToRetry(fmt.Errorf("the controller of %s hasn't seen its last change", w))
	}
	target, err := x.findTargetRevision(ctx, w)
	if err == nil && w.IsStable(target) && !x.hasTriedConfigMaps {
		x.restoreStableConfigMaps(ctx, w, target)
	}
	switch {
	case err != nil:
	case w.IsStable(target) && w.IsAborted():
		if err := x.explainAbort(ctx, w); err != nil {
			return err
		}
		return cmp.Or(x.restartIfEditHasSpread(ctx, w), x.checkTargetIsLive(ctx, w))
	case w.IsStable(target):
		err = x.patchArgoStatus(ctx, w, map[string]any{"abort": true, "promoteFull": nil}) // a full promotion would clear the abort
		x.hasAborted = err == nil
	default:
		err = x.restoreRevision(ctx, w, holder, target, key)
		x.hasRestoredTemplate = err == nil
	}
	return cmp.Or(err, x.newProgressError(w, fmt.Sprintf("rolling back to revision %d", target.Number)))
}

func (x *executor) restoreRevision(ctx context.Context, w, holder workload.Workload, target workload.Revision, key string) error {
	if err := x.checkCanRollOut(ctx, w); err != nil {
		return err
	}
	writes, err := x.planConfigMaps(ctx, w, target)
	if err := cmp.Or(checkHoldsTemplate(holder), x.checkImageIsPinned(w, target.Template), err); err != nil {
		return err
	}
	x.hasPlannedWrites = len(writes) > 0 || x.undoesRestart(w, target)
	if !x.isRestart(w) || !x.isOnlyData() { // Git knows nothing of a plain restart's mark
		if err := x.holdGitOps(ctx, holder, target, writes, key); err != nil {
			return err
		}
	}
	if len(writes) > 0 { // if the template is refused, the bad version must not be left with the target's ConfigMaps
		if err := x.writeTemplate(ctx, holder, target, key, metav1.DryRunAll); err != nil {
			return err
		}
	}
	if err := x.writeConfigMaps(ctx, writes); err != nil {
		return err
	}
	return x.writeTemplate(ctx, holder, target, key)
}

// finishRollout is for a workload that has the target's template. It helps where the controller would wait forever.
func (x *executor) finishRollout(ctx context.Context, w workload.Workload) error {
	progress := x.checkTargetIsLive(ctx, w)
	switch err := w.CheckCanRollOut(); {
	case progress == nil:
	case err != nil:
		return actions.MarkErrorPermanent(err)
	case w.IsStatusCurrent() && w.AwaitsPromotion() && !w.SkipsSteps() && !w.IsAborted():
		return cmp.Or(x.patchArgoStatus(ctx, w, map[string]any{"promoteFull": true}), progress)
	case w.IsBlockedByUnreadyPods():
		return cmp.Or(x.deleteUnreadyBadPod(ctx, w), progress)
	}
	return progress
}

func (x *executor) checkTargetIsLive(ctx context.Context, w workload.Workload) error {
	if live, err := x.liveVersionOf(ctx, w); err == nil && live == x.subject.TargetVersion {
		return nil
	}
	state, progress := w.Rollout()
	if state == workload.RolloutComplete {
		progress = podsStoppingText
	}
	return x.newProgressError(w, progress)
}

func (x *executor) newProgressError(w workload.Workload, progress string) error {
	return actions.MarkErrorOutcomeUnknown(fmt.Errorf("%s %w in %s: %s", x.subject.TargetVersion, errNotLiveYet, w, progress))
}
