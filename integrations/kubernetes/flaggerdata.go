package kubernetes

import (
	"context"
	"fmt"
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/edits"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/flagger"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/undo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// hasBadData reports whether the Canary's status is about the version to leave. One of the two names may lack its data.
func (c canaryRollback) hasBadData() bool {
	template := flagger.WithoutData(c.subject.FromVersion)
	name := flagger.WithData(template, c.Data())
	return name == c.subject.FromVersion || template == c.subject.FromVersion && name != c.subject.TargetVersion
}

// undoData leaves a canary to Flagger's rollback hook. After promotion, the old data is only in Bakewatch's copies.
func (c canaryRollback) undoData(ctx context.Context) error {
	present, err := getConfigMaps(ctx, c.Client, c.Target)
	untracked := edits.ListUntracked(c.Service)
	present = slices.DeleteFunc(present, func(live *undo.ConfigMap) bool { return slices.Contains(untracked, live.Name) })
	problem := "Flagger has promoted it"
	switch {
	case err != nil && c.with.RestoreConfigMaps:
		return err
	case c.hasRestoredPrimary():
		return nil
	case !c.HasOneTemplate(), !c.hasBadData() && !slices.ContainsFunc(present, c.hasWritten):
		problem = "there is another change since"
	case slices.ContainsFunc(present, c.hasWritten):
		return c.restorePrimary(ctx)
	case c.IsPromoted() && !c.with.RestoreConfigMaps:
		problem += " (restore_configmaps is off)"
	case c.IsPromoted():
		if writes := c.planData(ctx, present); len(writes) > 0 && len(c.refusals) == 0 && !c.isSyncedFromGit(ctx) {
			if err := c.restoreBesideTracked(ctx); err != nil {
				return err
			}
			return c.writeConfigMaps(ctx, writes)
		}
	case c.IsAnalyzing() && !c.HasRollbackHook():
		problem = "the Canary lacks Bakewatch's rollback hook"
	default:
		return c.restoreBesideTracked(ctx)
	}
	return actions.MarkErrorPermanent(fmt.Errorf("%s only changed a ConfigMap or Secret of %s, and %s: revert that change yourself", c.subject.FromVersion, c.Target, problem))
}

// isSyncedFromGit is true in doubt. Git would bring the edit back, and a hold ends only when the template changes.
func (c canaryRollback) isSyncedFromGit(ctx context.Context) bool {
	owner, err := c.gitOps.FindOwnerToHold(ctx, c.Target.Unstructured, c.with.Hold)
	return err != nil || owner.Name != ""
}

// planData returns nothing unless all edits may be undone. A name without data stands for the template's first.
func (c canaryRollback) planData(ctx context.Context, present []*undo.ConfigMap) (writes []configMapWrite) {
	template, name := c.Target.Template(), flagger.WithoutData(c.subject.TargetVersion)
	history, _ := c.loadHistory(ctx, c.Target, template)
	for _, live := range present {
		wanted := history.Find(live.Name, template, template).First
		if name != c.subject.TargetVersion {
			wanted = nil
			for _, earlier := range history.Copies {
				if earlier.Name == live.Name && flagger.WithData(name, c.DataWith(live.Name, earlier.Data)) == c.subject.TargetVersion {
					wanted = earlier
				}
			}
		}
		switch {
		case wanted == nil, maps.Equal(wanted.Data, live.Data):
		case c.DataWith(live.Name, live.Data) != c.Data(), c.findObstacle(ctx, c.Target, live) != "":
			return nil
		default:
			writes = append(writes, configMapWrite{live: live, wanted: wanted})
		}
	}
	return writes
}

// copyRestoredConfigMaps gives the primary's copies what this rollback has restored for the target.
func (c canaryRollback) copyRestoredConfigMaps(ctx context.Context) error {
	for name := range c.Target.Template().ConfigMaps() {
		restored, err := getConfigMap(ctx, c.configMaps(), name)
		if err == nil && c.hasWritten(restored) {
			var copied *unstructured.Unstructured
			copied, err = c.configMaps().Get(ctx, name+flagger.PrimarySuffix, metav1.GetOptions{})
			if err = classifyReadError(err); err == nil && workload.ControllerOf(copied).Kind == flagger.Kind.Name {
				if err := replaceFields(ctx, c.configMaps(), copied, map[string]any{"/data": restored.Data}); err != nil {
					return err
				}
			}
		}
		if err != nil && actions.ClassifyError(err) != actions.ErrorClassPermanent {
			return err
		}
	}
	return nil
}
