package workload

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/bakewatch/bakewatch/internal/controlmark"
)

// Revision is a ReplicaSet or a ControllerRevision.
type Revision struct {
	*unstructured.Unstructured
	Number   int64    // changes when the revision is restored
	Template Template // as it was in the workload
}

// Revisions returns the workload's own among objects of its RevisionResource, newest first.
func (w Workload) Revisions(objects []unstructured.Unstructured) (revisions []Revision) {
	for _, object := range objects {
		isControl := object.GetLabels()[controlmark.Label] != "" // the Deployment adopts a control that has lost its Job
		if metav1.IsControlledBy(&object, w) && !isControl {
			revisions = append(revisions, readRevision(object.DeepCopy()))
		}
	}
	slices.SortFunc(revisions, func(a, b Revision) int { return cmp.Compare(b.Number, a.Number) })
	return revisions
}

func readRevision(object *unstructured.Unstructured) Revision {
	if template := field[map[string]any](object.Object, "data", "spec", "template"); template != nil {
		delete(template, "$patch")
		unstructured.RemoveNestedField(template, "spec", "nodeSelector", FlaggerStopSelector)
		return Revision{object, field[int64](object.Object, "revision"), template}
	}
	annotations, template := object.GetAnnotations(), field[map[string]any](object.Object, "spec", "template")
	number, _ := strconv.ParseInt(cmp.Or(annotations["rollout.argoproj.io/revision"], annotations["deployment.kubernetes.io/revision"]), 10, 64)
	unstructured.RemoveNestedField(template, "metadata", "labels", "pod-template-hash")
	removeArgoAdditions(template, annotations)
	return Revision{object, number, template}
}

// AvailablePods is 0 for a ControllerRevision, which doesn't count them.
func (r Revision) AvailablePods() int64 { return field[int64](r.Object, "status", "availableReplicas") }

// LabelSelector selects the workload's pods and revisions, and maybe those of others.
func (w Workload) LabelSelector() string {
	matchLabels, _, _ := unstructured.NestedStringMap(w.Object, "spec", "selector", "matchLabels")
	return labels.Set(matchLabels).String()
}

// RevisionID is enough of a revision to find its version and its pods.
type RevisionID struct {
	Owner         ID
	Name          string
	Configuration string // as in Version
	RestartedAt   string // the mark of `kubectl rollout restart`
	// PodCreatedAt narrows it to one pod. Argo Rollouts restarts within a revision, so its pods may be of two versions.
	PodCreatedAt time.Time
}

// IdentifyRevision reads a ReplicaSet or a ControllerRevision, and may change it.
func IdentifyRevision(object *unstructured.Unstructured) RevisionID {
	t := readRevision(object).Template
	return RevisionID{Owner: ControllerOf(object), Name: object.GetName(), Configuration: t.hash(), RestartedAt: t.metadata("annotations", "kubectl.kubernetes.io/restartedAt")}
}

// ControllerOf returns the zero ID for an object without a controller.
func ControllerOf(object *unstructured.Unstructured) ID {
	owner := metav1.GetControllerOf(object)
	if owner == nil {
		return ID{}
	}
	return ID{owner.Kind, object.GetNamespace(), owner.Name}
}
