package kubernetes

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/edits"
	"github.com/bakewatch/bakewatch/internal/release"
)

// This file is about a restart that applies an edit of a ConfigMap which Flagger doesn't track.

// isOfRestart reports whether the two versions differ in nothing that Flagger tracks.
func (c canaryRollback) isOfRestart() bool {
	bad, hasBad := c.restarts.FindCanary(c.subject.FromVersion)
	good, hasGood := c.restarts.FindCanary(c.subject.TargetVersion)
	return hasBad && hasGood && bad.Configuration == good.Configuration
}

func (c canaryRollback) badRestart() edits.Release {
	bad, _ := c.restarts.FindCanary(c.subject.FromVersion)
	return bad
}

// isOnTrial reports whether Flagger still analyzes the bad restart.
func (c canaryRollback) isOnTrial() bool {
	return c.IsAnalyzing() && c.restarts.Last().Release.NameCanary() == c.subject.FromVersion
}

func (c canaryRollback) identifyPrimary() edits.Template {
	return edits.IdentifyCanary(c.badRestart().Configuration, edits.Identify(c.Primary.Template()).RestartedAt)
}

func (c canaryRollback) nameRestartedPrimary() (string, error) {
	switch {
	case c.isOnTrial():
		return "", errIsAnalyzing
	case !c.restarts.Has(c.identifyPrimary()):
		return "", release.ProgressError{Text: "the primary was restarted again"}
	}
	return c.restarts.ReleaseOf(c.identifyPrimary()).NameCanary(), nil
}

// undoRestart restores the ConfigMaps also during the analysis, because a new pod of the primary would read them.
func (c canaryRollback) undoRestart(ctx context.Context) error {
	bad := c.badRestart()
	if c.restarts.Last().Configuration != bad.Configuration {
		return actions.MarkErrorPermanent(fmt.Errorf("%s has %s now, not %s", c.Target, c.restarts.Last().Release.NameCanary(), c.subject.FromVersion))
	}
	if err := c.restoreOnce(ctx, bad); err != nil {
		return err
	}
	isInPrimary := c.restarts.ReleaseOf(c.identifyPrimary()).NameCanary() == c.subject.FromVersion
	switch {
	case isInPrimary && !c.hasRestoredPrimary():
		annotations := labels.Merge(c.Primary.GetAnnotations(), labels.Set{restoredAnnotation: c.nameRestore()})
		fields := map[string]any{"/spec/template": edits.MarkRestarted(c.Primary.Template(), c.createdAt), "/metadata/annotations": annotations}
		return replaceFields(ctx, c.Client.Resource(c.kind.Resource).Namespace(c.namespace), c.Primary, fields)
	case c.isOnTrial() && !c.HasRollbackHook():
		return actions.MarkErrorPermanent(fmt.Errorf("the canary of %s still runs with the edit, and the Canary lacks Bakewatch's rollback hook: restart %[1]s", c.Target))
	}
	return nil
}

// restoreBesideTracked is for pods that an edit of a tracked ConfigMap has restarted. No one was asked about the other
// edits that they have read, so one with a doubt stays. The notes name it.
func (c canaryRollback) restoreBesideTracked(ctx context.Context) error {
	bad := c.badRestart()
	bad.Edits = slices.DeleteFunc(slices.Clone(bad.Edits), func(e edits.Edit) bool { return e.Doubt != "" })
	err := c.restoreOnce(ctx, bad)
	if actions.ClassifyError(err) == actions.ErrorClassPermanent {
		c.hasTriedConfigMaps = true
		return nil
	}
	return err
}

// restoreOnce keeps the later steps from listing the namespace again.
func (c canaryRollback) restoreOnce(ctx context.Context, bad edits.Release) error {
	if c.hasTriedConfigMaps {
		return nil
	}
	writes, err := c.planRestart(ctx, c.Target, bad)
	if err == nil {
		err = c.writeConfigMaps(ctx, writes)
	}
	c.hasTriedConfigMaps = err == nil
	return err
}
