package kubernetes

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/undo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// Every write names the resourceVersion that was read, so it never overwrites what Bakewatch hasn't seen.

const maxReasonLength = 500

var podResource = schema.GroupVersionResource{Version: "v1", Resource: "pods"}

func (x *executor) describeReason() string {
	reason := actions.TruncateText(actions.ToPrintableSingleLine(x.subject.Reason), maxReasonLength)
	return fmt.Sprintf("Rolled back from %s to %s. %s", x.subject.FromVersion, x.subject.TargetVersion, reason)
}

// isAnnotated reports whether this rollback has written the workload before. A new journal may repeat a key.
func (x *executor) isAnnotated(w workload.Workload, key string) bool {
	annotations := w.GetAnnotations()
	return annotations[workload.RollbackKeyAnnotation] == key && annotations[workload.RollbackReasonAnnotation] == x.describeReason()
}

// writeTemplate replaces the whole template. A merge would keep what the bad version added.
func (x *executor) writeTemplate(ctx context.Context, w workload.Workload, target workload.Revision, key string, dryRun ...string) error {
	annotations := map[string]string{}
	maps.Copy(annotations, w.GetAnnotations())
	annotations[workload.RollbackKeyAnnotation], annotations[workload.RollbackReasonAnnotation] = key, x.describeReason()
	annotations[workload.RollbackHashAnnotation] = target.Template.Hash()
	// The controller would copy the bad release's cause to the target. If Git has one cause for both, it must stay in sync.
	if x.heldOwner.Name == "" || annotations[changeCauseAnnotation] != target.GetAnnotations()[changeCauseAnnotation] {
		delete(annotations, changeCauseAnnotation)
	}
	inSpec := func(t map[string]any) map[string]any { return map[string]any{"spec": map[string]any{"template": t}} }
	undo.UpdateLastApplied(annotations, inSpec(w.Template()), inSpec(target.Template))
	x.ownersBefore, x.restoredRevision = w.GetManagedFields(), target.GetName()
	fields := map[string]any{"/metadata/annotations": annotations, "/spec/template": target.Template}
	if maps.Copy(annotations, x.targetAnnotations); len(x.targetLabels) > 0 {
		fields["/metadata/labels"] = labels.Merge(w.GetLabels(), x.targetLabels)
	}
	return replaceFields(ctx, x.Client.Resource(w.Kind.Resource).Namespace(x.namespace), w, fields, dryRun...)
}

func replaceFields(ctx context.Context, objects dynamic.ResourceInterface, read metav1.Object, valuesByPath map[string]any, dryRun ...string) error {
	patch := []map[string]any{{"op": "add", "path": "/metadata/resourceVersion", "value": read.GetResourceVersion()}}
	for _, path := range slices.Sorted(maps.Keys(valuesByPath)) {
		patch = append(patch, map[string]any{"op": "add", "path": path, "value": valuesByPath[path]})
	}
	body, err := json.Marshal(patch)
	if err == nil {
		_, err = objects.Patch(ctx, read.GetName(), types.JSONPatchType, body, metav1.PatchOptions{FieldManager: workload.FieldManager, DryRun: dryRun})
	}
	return classifyWriteError(err)
}

func (x *executor) patchWorkload(ctx context.Context, format types.PatchType, patch any, subresource ...string) error {
	body, err := json.Marshal(patch)
	if err == nil {
		_, err = x.Client.Resource(x.kind.Resource).Namespace(x.namespace).Patch(ctx, x.name, format, body, metav1.PatchOptions{FieldManager: workload.FieldManager}, subresource...)
	}
	return err
}

// deleteUnreadyBadPod does what the docs of Kubernetes call a forced rollback: a StatefulSet waits for a broken pod
// to become ready before it replaces it. Pods stop one at a time, with their grace period.
func (x *executor) deleteUnreadyBadPod(ctx context.Context, w workload.Workload) error {
	badRevisions, err := x.listRevisionsOfVersion(ctx, w, x.subject.FromVersion)
	if err != nil {
		return err
	}
	client := x.Client.Resource(podResource).Namespace(x.namespace)
	pods, err := client.List(ctx, metav1.ListOptions{LabelSelector: w.LabelSelector()})
	if err != nil {
		return classifyReadError(err)
	}
	for _, pod := range pods.Items {
		isBad := slices.ContainsFunc(badRevisions, func(r workload.Revision) bool { return r.GetName() == pod.GetLabels()["controller-revision-hash"] })
		if !isBad || !metav1.IsControlledBy(&pod, w) || workload.IsPodReady(&pod) {
			continue
		}
		if pod.GetDeletionTimestamp() != nil || slices.Contains(x.deletedPods, pod.GetName()) { // below a partition it comes back unchanged
			return nil
		}
		if err := client.Delete(ctx, pod.GetName(), *metav1.NewRVDeletionPrecondition(pod.GetResourceVersion())); err != nil && !apierrors.IsNotFound(err) {
			return classifyWriteError(err)
		}
		x.deletedPods = append(x.deletedPods, pod.GetName())
		x.log.Info("deleted an unready pod of the bad version", "watch", x.subject.WatchID, "pod", pod.GetName())
		return nil
	}
	return nil
}
