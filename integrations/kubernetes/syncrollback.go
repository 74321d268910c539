package kubernetes

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/gitops"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/argocd"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/helmupgrade"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/undo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// endSync comes before any write to the workload. Restored pods look healthy, so the sync would go on to its next wave.
func (x *executor) endSync(ctx context.Context, owner gitops.Ref) error {
	if x.with.Hold != gitops.ArgoCD {
		return nil
	}
	return classifyGitOpsError(x.newArgoClient(owner).EndSync(ctx, x.createdAt))
}

func (x *executor) newSyncStep(step argocd.Step) toolStep {
	return toolStep{
		tool: "Argo CD", release: step.Name,

		advice: fmt.Sprintf("Check `argocd app diff`, then finish with `%s`.", step.Command()),
		take:   func(ctx context.Context, w workload.Workload) error { return x.takeSyncStep(ctx, w, step) },
	}
}

// takeSyncStep syncs what still differs from the good entry, so it can be repeated.
func (x *executor) takeSyncStep(ctx context.Context, w workload.Workload, step argocd.Step) error {
	s, err := x.readBadSync(ctx, w)
	if err != nil {
		return err
	}
	if err := x.checkSyncCanGoBack(s); err != nil {
		return err
	}
	if s.good.ID != step.EntryID {
		return fmt.Errorf("ID %d is no longer the last one with %s", step.EntryID, x.subject.TargetVersion)
	}
	plan, err := x.planSync(ctx, s, step)
	if err != nil {
		return err
	}
	changes, risks := plan.Safe, s.listRisks()
	if step.TakesRest {
		changes, risks = append(changes, plan.Risky...), append(risks, plan.Risks...)
	}
	if len(changes) == 0 {
		return nil
	}
	if err := x.checkRisksAreAccepted(risks, step.WithRisks(risks) == step); err != nil {
		return err
	}
	if err := s.client.Sync(ctx, s.good.Source, changes); err != nil {
		return partialError{err}
	}
	names := make([]string, len(changes))
	for i, change := range changes {
		names[i] = change.String()
	}
	x.stepOutcome.note("Argo CD has synced these back to ID %d of its history: %s.", step.EntryID, joinNames(names))
	return nil
}

// planSync asks Argo CD what differs from the good entry.
func (x *executor) planSync(ctx context.Context, s badSync, step argocd.Step) (plan argocd.Plan, _ error) {
	differences, err := s.client.Compare(ctx, s.good.Source)
	if err != nil {
		return plan, err
	}
	hasTarget := s.subject.isUnchangedSince(s.good)
	for _, r := range differences {
		if r.Resource == s.subject.resource() {
			hasTarget = hasImages(s.target.Template, r.Images)
		}
		harm, err := x.findHarmOfSync(ctx, s, step, r)
		if err != nil {
			return plan, err
		}
		plan.Add(r, harm)
	}
	if !hasTarget {
		return plan, fmt.Errorf("ID %d of its history doesn't have %s. Revert the release in Git", s.good.ID, x.subject.TargetVersion)
	}
	return plan, nil
}

const changesUnreadable = "change the %s, which Bakewatch may not read"

// findHarmOfSync returns what only the live objects show: a format for the name, or "".
func (x *executor) findHarmOfSync(ctx context.Context, s badSync, step argocd.Step, r argocd.Result) (string, error) {
	other := x.executorFor(r.Resource)
	switch r.GroupKind() {
	case undo.ConfigMapKind:
		live, err := getConfigMap(ctx, other.configMaps(), r.Name)
		switch {
		case apierrors.IsForbidden(err):
			return changesUnreadable, nil
		case apierrors.IsNotFound(err):
			return "", nil
		case err != nil:
			return "", err
		}
		return cmp.Or(findHarmToSettings(live), s.findUserThatStays(step, r)), nil
	case undo.CronJobKind:
		all, err := other.listVisible(ctx, cronJobResource, "")
		if i := slices.IndexFunc(all, func(o unstructured.Unstructured) bool { return o.GetName() == r.Name }); i >= 0 {
			return findHarmToSettings(&all[i]), nil
		}
		return "", err
	}
	return s.findHarmToWorkload(step, r), nil
}

// findHarmToSettings protects what people do during an incident, such as suspending a CronJob.
func findHarmToSettings(live metav1.Object) string {
	editedAt := helmupgrade.LastWriteBy(live, func(manager string) bool { return !argocd.IsFieldManager(manager) && manager != workload.FieldManager })
	switch {
	case undo.IsIrreversible(live):
		return undo.ChangesIrreversible
	case editedAt.After(helmupgrade.LastWriteBy(live, argocd.IsFieldManager)):
		return "overwrite the %s, which was edited outside Argo CD"
	}
	return ""
}

// findUserThatStays is for a ConfigMap. A workload that keeps the bad release's template may need its new content.
func (s badSync) findUserThatStays(step argocd.Step, configMap argocd.Result) string {
	for _, p := range s.others {
		_, isUser := p.Template().ConfigMaps()[configMap.Name]
		goesBack := p.canGoBackTo(s.good) && p.timeline.Last().At.Unix() <= step.PartsUntil
		if isUser && p.GetNamespace() == configMap.Namespace && !p.isUnchangedSince(s.good) && !goesBack {
			return "change the %s, which the new " + p.resource().String() + " uses"
		}
	}
	return ""
}

// findHarmToWorkload is careful with replicas, which a dry run doesn't show. A part that the sync leaves out for their sake
// still gets its old template, by its own rollback.
func (s badSync) findHarmToWorkload(step argocd.Step, r argocd.Result) string {
	parts := append([]syncedPart{s.subject}, s.others...)
	i := slices.IndexFunc(parts, func(p syncedPart) bool { return p.resource() == r.Resource })
	if i < 0 {
		return changesUnreadable
	}
	p := parts[i]
	isUnchanged := p.isUnchangedSince(s.good)
	isDecided := r.Resource == s.subject.resource() || p.timeline.Last().At.Unix() <= step.PartsUntil
	switch before := p.timeline.At(s.good.SettledAt()); {
	case !isUnchanged && !p.cameFromArgoCD():
		return "overwrite the %s, which was deployed outside Argo CD"
	case (isUnchanged || before == nil) && p.Describe().IsIrreversible:
		return undo.ChangesIrreversible
	case before == nil, !hasImages(before, r.Images), !isUnchanged && !isDecided:
		return "give the %s another version"
	case p.Kind == workload.StatefulSet:
		return "change the %s, whose pods may hold data"
	case wasScaledByOthers(p.Workload):
		return "reset the replicas of the %s, which was scaled outside Argo CD"
	}
	return ""
}

// hasImages leaves out registries, which webhooks replace with mirrors.
func hasImages(t workload.Template, images []string) bool {
	text, _ := json.Marshal(t) // it was read from JSON
	return !slices.ContainsFunc(images, func(image string) bool {
		name := path.Base(image)
		return !strings.Contains(string(text), name+`"`) && !strings.Contains(string(text), name+"@")
	})
}

// wasScaledByOthers is false if the manifest is known to leave the replicas to others.
func wasScaledByOthers(w workload.Workload) bool {
	var applied struct{ Spec struct{ Replicas *int64 } }
	err := json.Unmarshal([]byte(w.GetAnnotations()["kubectl.kubernetes.io/last-applied-configuration"]), &applied)
	if err != nil { // it is applied on the server
		return slices.ContainsFunc(w.GetManagedFields(), func(write metav1.ManagedFieldsEntry) bool { return write.Subresource == "scale" })
	}
	live, _, _ := unstructured.NestedInt64(w.Object, "spec", "replicas")
	return applied.Spec.Replicas != nil && *applied.Spec.Replicas != live
}
