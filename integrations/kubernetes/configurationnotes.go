package kubernetes

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/edits"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/undo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// maxApplyDuration is how much later than its workload one deployment may create a ConfigMap.
const maxApplyDuration = time.Minute

// configurationNotes says where the target may run with another configuration than it passed with.
func (x *executor) configurationNotes(ctx context.Context, w workload.Workload) (notes []string) {
	revisions, err := x.listRevisionsOfVersion(ctx, w, x.subject.TargetVersion)
	if err != nil || len(revisions) == 0 {
		return nil
	}
	target := revisions[max(0, slices.IndexFunc(revisions, w.IsStable))]
	if w.IsAborted() && w.IsStable(target) {
		notes = append(notes, fmt.Sprintf("%s is aborted, and stays degraded until you deploy another version than %s.", w, x.subject.FromVersion))
	} else if current, _ := x.versionOf(w, w.Template()); current.Name != x.subject.TargetVersion {
		return x.listConfigMapsLeftRestored(ctx, w)
	}
	restored, _ := x.versionOf(w, target.Template)
	if slices.ContainsFunc(revisions, func(r workload.Revision) bool { other, _ := x.versionOf(w, r.Template); return other != restored }) {
		notes = append(notes, fmt.Sprintf("%s was deployed with several configurations. Check that %s %s has the right one.", restored.Name, target.GetKind(), target.GetName()))
	}
	return append(notes, x.describeLeftovers(ctx, w, target)...)
}

// describeLeftovers says what has become of the ConfigMaps, and what may harm the next release. It names keys, never values.
func (x *executor) describeLeftovers(ctx context.Context, w workload.Workload, target workload.Revision) (notes []string) {
	bad := target.Template
	if revisions, _ := x.listRevisionsOfVersion(ctx, w, x.subject.FromVersion); len(revisions) > 0 {
		bad = revisions[0].Template
	}
	var putBack []string
	if !w.IsAborted() {
		putBack = undo.ListAdded(map[string]any(bad), map[string]any(target.Template))
	}
	history, _ := x.loadHistory(ctx, w, target.Template)
	release := x.starts().ReleaseOf(edits.Identify(bad))
	for _, name := range slices.Sorted(maps.Keys(target.Template.ConfigMaps())) {
		applied, isApplied := edits.FindEdit(release.Edits, name)
		switch live, err := getConfigMap(ctx, x.configMaps(), name); {
		case apierrors.IsNotFound(err) && target.Template.ConfigMaps()[name]:
			notes = append(notes, fmt.Sprintf("The ConfigMap %s/%s is gone, so new pods of %s can't start. Deploy it again.", x.namespace, name, x.subject.TargetVersion))
		case apierrors.IsNotFound(err):
		case err != nil:
			notes = append(notes, fmt.Sprintf("Check whether the ConfigMap %s was edited. Bakewatch can't read it: %v.", name, err))
		case release.IsRestart && isApplied && edits.Identify(bad).Pods == edits.Identify(target.Template).Pods:
			notes = append(notes, x.describeEdit(applied, live.Hash()), describeTakenFields("the ConfigMap "+name, live.ManagedFields))
		default:
			past := x.findPast(history, name, target.Template, bad)
			notes = append(notes, x.describeConfigMap(ctx, w, target, live, past), describeTakenFields("the ConfigMap "+name, live.ManagedFields))
			if brought := history.Copies[past.Brought]; brought != nil && x.hasWritten(live) {
				putBack = append(putBack, undo.ListAdded(map[string]any{name: brought.Content()}, map[string]any{name: live.Content()})...)
			}
		}
	}
	if holder, err := x.getTemplateHolder(ctx, w); err == nil {
		notes = append(notes, describeHelmMerge(holder, putBack), describeTakenFields(holder.String(), holder.GetManagedFields()))
	}
	return slices.DeleteFunc(notes, func(note string) bool { return note == "" })
}

func (x *executor) describeConfigMap(ctx context.Context, w workload.Workload, target workload.Revision, live *undo.ConfigMap, past undo.Past) string {
	const advice = "If the edit is the cause, revert it and restart the pods."
	subject, version := "The ConfigMap "+x.namespace+"/"+live.Name, x.subject.TargetVersion
	switch {
	case past.Last == nil && wasEditedAfter(live, target.GetCreationTimestamp().Time):
		return fmt.Sprintf("%s was edited in place after %s was first deployed. Bakewatch has no copy, so the rollback doesn't undo that. %s", subject, version, advice)
	case past.Last == nil:
	case past.Last.Hash() != live.Hash():
		why := cmp.Or(x.whyNotRestored(ctx, w, live, past), x.refusals[live.Name], "the release's content is there again, or was never replaced")
		return fmt.Sprintf("%s was edited in place. Keys that differ from what %s ran with: %s. It isn't restored, because %s. %s", subject, version, joinNames(live.ListChangedKeys(past.Last)), why, advice)
	case x.hasWritten(live) && past.Brought != "":
		return fmt.Sprintf("%s is restored to what %s ran with.", subject, version)
	case x.hasWritten(live):
		return fmt.Sprintf("%s was deleted, so Bakewatch created it again. Your deployer may not prune it a second time.", subject)
	case past.First != nil && past.First.Hash() != live.Hash():
		return fmt.Sprintf("%s was edited in place while %s was live. Keys that differ: %s. It isn't restored, because the edit didn't come with this release. %s", subject, version, joinNames(live.ListChangedKeys(past.First)), advice)
	}
	return ""
}

// listConfigMapsLeftRestored is for a rollback that ended between the ConfigMaps and the template.
func (x *executor) listConfigMapsLeftRestored(ctx context.Context, w workload.Workload) (notes []string) {
	present, _ := getConfigMaps(ctx, x.Client, w)
	for _, live := range present {
		if x.hasWritten(live) {
			notes = append(notes, fmt.Sprintf("Bakewatch had already restored the ConfigMap %s/%s for %s. Check that it fits the version that runs now.", x.namespace, live.Name, x.subject.TargetVersion))
		}
	}
	return notes
}

// wasEditedAfter is also true for a ConfigMap that was deleted and created again.
func wasEditedAfter(configMap *undo.ConfigMap, deployedAt time.Time) bool {
	createdAt := configMap.GetCreationTimestamp().Time
	return createdAt.Sub(deployedAt) > maxApplyDuration || slices.ContainsFunc(configMap.GetManagedFields(), func(write metav1.ManagedFieldsEntry) bool {
		fields := fmt.Sprint(write.FieldsV1)
		hasData := strings.Contains(fields, `"f:data"`) || strings.Contains(fields, `"f:binaryData"`)
		return hasData && write.Time != nil && write.Time.After(deployedAt) && write.Time.After(createdAt)
	})
}
