package kubernetes

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/undo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

const (
	changeCauseAnnotation = "kubernetes.io/change-cause"
	maxConflicts          = 20 // a controller writes the status often during a rollout
	maxNamesInText        = 10
)

// handBack needs a write of its own, because the API server gives every changed field to its writer.
func handBack(ctx context.Context, objects dynamic.ResourceInterface, name string, before undo.Owners) error {
	for conflicts := 0; ; conflicts++ {
		object, err := objects.Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		owners := undo.HandBack(object.GetManagedFields(), before)
		if owners == nil {
			return nil
		}
		err = patchMetadata(ctx, objects, name, metav1.ObjectMeta{ResourceVersion: object.GetResourceVersion(), ManagedFields: owners})
		if !apierrors.IsConflict(err) || conflicts == maxConflicts {
			return err
		}
	}
}

func patchMetadata(ctx context.Context, objects dynamic.ResourceInterface, name string, metadata metav1.ObjectMeta) error {
	body, err := json.Marshal(metav1.PartialObjectMetadata{ObjectMeta: metadata})
	if err == nil {
		_, err = objects.Patch(ctx, name, types.MergePatchType, body, metav1.PatchOptions{FieldManager: workload.FieldManager})
	}
	return err
}

// completeWrite follows the write of the template. It never fails the rollback: the notes say what is left.
func (x *executor) completeWrite(ctx context.Context, w workload.Workload, key string) {
	if x.isWriteComplete || !x.isAnnotated(w, key) {
		return
	}
	err := handBack(ctx, x.Client.Resource(w.Kind.Resource).Namespace(x.namespace), w.GetName(), x.ownersBefore)
	if err == nil {
		err = x.setChangeCause(ctx, w)
	}
	if x.isWriteComplete = err == nil || apierrors.IsForbidden(err); err != nil {
		x.log.Warn("tidying up after the rollback failed", "watch", x.subject.WatchID, "err", classifyWriteError(err))
	}
}

// setChangeCause writes to the revision. On the workload, the cause would be copied to every later revision.
func (x *executor) setChangeCause(ctx context.Context, w workload.Workload) error {
	revisions, err := x.listRevisions(ctx, w)
	for _, r := range revisions {
		if r.Template.Hash() == w.Template().Hash() && (x.restoredRevision == "" || x.restoredRevision == r.GetName()) {
			cause := metav1.ObjectMeta{Annotations: map[string]string{changeCauseAnnotation: "Bakewatch: " + x.describeReason()}}
			return patchMetadata(ctx, x.Client.Resource(x.kind.RevisionResource).Namespace(x.namespace), r.GetName(), cause)
		}
	}
	return err
}

// describeTakenFields returns "" if no rollback owns a field.
func describeTakenFields(name string, owners undo.Owners) string {
	taken := undo.ListTaken(owners)
	if taken == nil {
		return ""
	}
	return fmt.Sprintf("A rollback still owns fields of %s, so an apply can't remove them and needs --force-conflicts to change them: %s.", name, joinNames(taken))
}

// describeHelmMerge is for Helm's client-side merge. That only removes what its last release had, which it keeps in a Secret.
func describeHelmMerge(w workload.Workload, putBack []string) string {
	annotations, harm := w.GetAnnotations(), "keeps what the rollback has put back: "+joinNames(putBack)
	release := annotations["meta.helm.sh/release-name"]
	switch {
	case release == "" || undo.IsAppliedOnServer(w.GetManagedFields()):
		return ""
	case w.Kind == workload.ArgoRollout && !w.IsAborted():
		harm = "only writes what differs from the bad release"
	case len(putBack) == 0:
		return ""
	}
	return fmt.Sprintf("Helm merges the release %s on the client, so its next upgrade %s. To avoid that, first roll back with `helm rollback`, or with a revert in Git.", release, harm)
}

func joinNames(names []string) string {
	if more := len(names) - maxNamesInText; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNamesInText], ", "), more)
	}
	return strings.Join(names, ", ")
}
