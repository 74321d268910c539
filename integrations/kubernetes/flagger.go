package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/flagger"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// canaryRollback is one step for the target of a Canary. It restores the target's template, so that Flagger can't promote
// the bad one, and then the primary's, so that users needn't wait for another analysis.
type canaryRollback struct {
	*executor
	*flagger.Service
}

// readCanary has no Service for other workloads.
func (x *executor) readCanary(ctx context.Context) (canaryRollback, error) {
	service, err := flagger.Read(ctx, x.Client, workload.ID{Kind: x.kind.Name, Namespace: x.namespace, Name: x.name})
	return canaryRollback{x, service}, classifyReadError(err)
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

// isOnlyData reports whether the two versions differ only in ConfigMaps or Secrets.
func (c canaryRollback) isOnlyData() bool {
	from, to := c.subject.FromVersion, c.subject.TargetVersion
	return from != to && flagger.WithoutData(from) == flagger.WithoutData(to)
}

// hasBadData reports whether the Canary's status is about the version to leave. One of the two names may lack its data.
func (c canaryRollback) hasBadData() bool {
	template := flagger.WithoutData(c.subject.FromVersion)
	name := flagger.WithData(template, c.Data())
	return name == c.subject.FromVersion || template == c.subject.FromVersion && name != c.subject.TargetVersion
}

func (c canaryRollback) namePrimary() (string, error) {
	version, err := c.versionOf(c.Target, c.Origin)
	switch {
	case !c.isOnlyData() || flagger.WithoutData(version.Name) != flagger.WithoutData(c.subject.FromVersion):
		return version.Name, err
	case c.IsPromoted() && c.hasBadData():
		return c.subject.FromVersion, nil
	case c.IsPromoted(), c.Status.Phase == "Failed" && c.hasBadData():
		return c.subject.TargetVersion, nil
	}
	return "", errors.New("waiting for Flagger to end its analysis")
}

// findLiveVersion says what users are still waiting for, if there is none.
func (c canaryRollback) findLiveVersion(ctx context.Context) (string, error) {
	targetState, _ := c.Target.Rollout()
	switch state, progress := c.Primary.Rollout(); {
	case state != workload.RolloutComplete:
		return "", fmt.Errorf("%s: %s", c.Primary.GetName(), progress)
	case c.hasStoppingPodOfOtherRevision(ctx, c.Primary):
		return "", errors.New(podsStoppingText)
	case targetState != workload.RolloutScaledToZero && (!c.HasOneTemplate() || c.Target.HasOutdatedPods()):
		return "", errors.New("the canary still has pods of another revision")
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
	waiting := c.newProgressError(c.Target, cmp.Or(progress, errors.New("going back")).Error())
	if c.isOnlyData() {
		return cmp.Or(c.checkFlaggerAborts(), waiting)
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

func (c canaryRollback) checkFlaggerAborts() error {
	problem := "Flagger has promoted it"
	switch {
	case !c.hasBadData():
		problem = "there is another change since"
	case c.IsPromoted():
	case c.IsAnalyzing() && !c.HasRollbackHook():
		problem = "the Canary lacks Bakewatch's rollback hook"
	default:
		return nil
	}
	return actions.MarkErrorPermanent(fmt.Errorf("%s only changed a ConfigMap or Secret of %s, and %s: revert that change yourself", c.subject.FromVersion, c.Target, problem))
}

func (c canaryRollback) restorePrimary(ctx context.Context) error {
	if c.HasOneTemplate() {
		return nil
	}
	revisions, err := c.listRevisions(ctx, c.Primary)
	i := slices.IndexFunc(revisions, func(r workload.Revision) bool { return flagger.IsCopy(r.Template, c.Target.Template()) })
	if i < 0 {
		return cmp.Or(err, c.newProgressError(c.Primary, "it has no such revision, so Flagger must promote it again"))
	}
	if err := c.copyRestoredConfigMaps(ctx); err != nil {
		return err
	}
	return replaceFields(ctx, c.Client.Resource(c.kind.Resource).Namespace(c.namespace), c.Primary, map[string]any{"/spec/template": revisions[i].Template})
}

// copyRestoredConfigMaps gives the primary's copies what this rollback has restored for the target.
func (c canaryRollback) copyRestoredConfigMaps(ctx context.Context) error {
	for name := range c.Target.Template().ConfigMaps() {
		restored, err := getConfigMap(ctx, c.configMaps(), name)
		if err == nil && c.hasWritten(restored) {
			var copied *unstructured.Unstructured
			copied, err = c.configMaps().Get(ctx, name+flagger.PrimarySuffix, metav1.GetOptions{})
			if err = classifyReadError(err); err == nil && workload.ControllerOf(copied) == workload.ControllerOf(c.Primary.Unstructured) {
				err = replaceFields(ctx, c.configMaps(), copied, map[string]any{"/data": restored.Data})
			}
		}
		if err != nil && actions.ClassifyError(err) != actions.ErrorClassPermanent {
			return err
		}
	}
	return nil
}
