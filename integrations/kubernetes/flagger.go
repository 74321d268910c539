package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/edits"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/flagger"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/internal/release"
)

var errIsAnalyzing error = release.ProgressError{Text: "waiting for Flagger to end its analysis"}

// canaryRollback is one step for the target of a Canary. It restores the target's template, so that Flagger can't promote
// the bad one, and then the primary's, so that users needn't wait for another analysis.
type canaryRollback struct {
	*executor
	*flagger.Service
	restarts edits.Starts // only read if the two versions have one template
}

// readCanary has no Service for other workloads.
func (x *executor) readCanary(ctx context.Context) (canaryRollback, error) {
	service, err := flagger.Read(ctx, x.Client, workload.ID{Kind: x.kind.Name, Namespace: x.namespace, Name: x.name})
	c := canaryRollback{executor: x, Service: service}
	if err == nil && service != nil && x.isOnlyData() {
		c.restarts = x.readStarts(ctx, service.Primary)
	}
	return c, classifyReadError(err)
}

// checkCanRollOut looks at the primary of a Canary's target, which itself is mostly scaled to zero.
func (x *executor) checkCanRollOut(ctx context.Context, w workload.Workload) error {
	canary, err := x.readCanary(ctx)
	if err != nil {
		return err
	}
	if canary.Service != nil {
		w = canary.Primary
	}
	if err := w.CheckCanRollOut(); err != nil {
		return actions.MarkErrorPermanent(err)
	}
	return nil
}

func (c canaryRollback) namePrimary() (string, error) {
	version, err := c.versionOf(c.Target, c.Origin)
	switch {
	case !c.isOnlyData() || flagger.WithoutData(version.Name) != flagger.WithoutData(c.subject.FromVersion):
		return version.Name, err
	case c.isOfRestart():
		return c.nameRestartedPrimary()
	case c.hasRestoredPrimary():
		return c.subject.TargetVersion, nil
	case c.IsPromoted() && c.hasBadData():
		return c.subject.FromVersion, nil
	case c.IsPromoted(), c.Status.Phase == "Failed" && c.hasBadData():
		return c.subject.TargetVersion, nil
	}
	return "", errIsAnalyzing
}

// findLiveVersion says what users are still waiting for, if there is none.
func (c canaryRollback) findLiveVersion(ctx context.Context) (string, error) {
	targetState, _ := c.Target.Rollout()
	switch state, progress := c.Primary.Rollout(); {
	case state == workload.RolloutFailed:
		return "", fmt.Errorf("%s: %s", c.Primary.GetName(), progress)
	case state != workload.RolloutComplete:
		return "", release.ProgressError{Text: c.Primary.GetName() + ": " + progress}
	case c.hasStoppingPodOfOtherRevision(ctx, c.Primary):
		return "", release.ProgressError{Text: podsStoppingText}
	case targetState != workload.RolloutScaledToZero && (!c.HasOneTemplate() || c.Target.HasOutdatedPods()):
		return "", release.ProgressError{Text: "the canary still has pods of another revision"}
	}
	return c.namePrimary()
}

func (c canaryRollback) liveVersion(ctx context.Context) (string, error) {
	live, err := c.findLiveVersion(ctx)
	if err != nil {
		return "", fmt.Errorf("%w: %s: %w", actions.ErrLiveVersionUnknowable, c.Target, err)
	}
	return live, nil
}

func (c canaryRollback) takeStep(ctx context.Context, key string) error {
	c.completeWrite(ctx, c.Target, key)
	live, progress := c.findLiveVersion(ctx)
	if progress == nil && live == c.subject.TargetVersion {
		return nil
	}
	waiting := c.newProgressError(c.Target, cmp.Or(progress, errors.New("rolling back")).Error())
	switch {
	case c.isOfRestart():
		return cmp.Or(c.undoRestart(ctx), waiting)
	case c.isOnlyData():
		return cmp.Or(c.undoData(ctx), waiting)
	}
	version, err := c.versionOf(c.Target, c.Target.Template())
	if err == nil && version.Name == c.subject.TargetVersion {
		return cmp.Or(c.restorePrimary(ctx), waiting)
	}
	stable, _ := c.namePrimary()
	isHookEnough := version.Name == c.subject.FromVersion && stable == c.subject.TargetVersion && c.IsAnalyzing() && c.HasRollbackHook()
	if err = c.takeStepOnWorkload(ctx, key); err != nil && isHookEnough && (actions.ClassifyError(err) == actions.ErrorClassPermanent || errors.Is(err, actions.ErrRollbackUndone)) {
		return c.newProgressError(c.Target, fmt.Sprintf("waiting for Flagger's rollback hook, because %v", err))
	}
	return cmp.Or(err, waiting)
}

func (c canaryRollback) restorePrimary(ctx context.Context) error {
	if c.HasOneTemplate() && !c.isOnlyData() {
		return nil
	}
	revisions, err := c.listRevisions(ctx, c.Primary)
	i := slices.IndexFunc(revisions, func(r workload.Revision) bool {
		return flagger.IsCopy(r.Template, c.Target.Template()) && r.Template.Hash() != c.Primary.Template().Hash()
	})
	if i < 0 {
		return cmp.Or(err, c.newProgressError(c.Primary, "it has no such revision, so Flagger must promote it again"))
	}
	if err := c.copyRestoredConfigMaps(ctx); err != nil {
		return err
	}
	fields := map[string]any{"/spec/template": revisions[i].Template, "/metadata/annotations": labels.Merge(c.Primary.GetAnnotations(), labels.Set{restoredAnnotation: c.nameRestore()})}
	return replaceFields(ctx, c.Client.Resource(c.kind.Resource).Namespace(c.namespace), c.Primary, fields)
}

// hasRestoredPrimary is true until Flagger's next promotion, which replaces the annotations.
func (c canaryRollback) hasRestoredPrimary() bool {
	return c.Primary.GetAnnotations()[restoredAnnotation] == c.nameRestore()
}
