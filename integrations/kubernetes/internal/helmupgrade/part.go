package helmupgrade

import (
	"cmp"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/internal/release"
)

// maxControllerLag is how long a busy controller may take to make a revision of a new template.
const maxControllerLag = time.Minute

// Part is a workload with its revisions, newest first.
type Part struct {
	workload.Workload
	History []workload.Revision
}

// Describe names the workload, with its version and the one before. A workload that was just added has none before.
func (p Part) Describe() release.Workload {
	own := p.GetAnnotations()[workload.ReversibleAnnotation]
	ofPods, _, _ := unstructured.NestedString(p.Template(), "metadata", "annotations", workload.ReversibleAnnotation)
	version, _ := p.Version("") // a workload without a version is still a part
	described := release.Workload{
		Kind: p.Kind.Name, Namespace: p.GetNamespace(), Name: p.GetName(), From: version.Name,
		IsIrreversible: cmp.Or(own, ofPods, "true") != "true",
	}
	if _, earlier := p.splitHistory(); len(earlier) > 0 {
		before, _ := p.VersionOf(earlier[0].Template, "")
		described.To = before.Name
	}
	return described
}

// splitHistory returns the revisions with the present template, of which each restart adds one, and the others.
func (p Part) splitHistory() (current, earlier []workload.Revision) {
	hash := p.Template().Hash()
	i := slices.IndexFunc(p.History, func(r workload.Revision) bool { return r.Template.Hash() != hash && !p.IsCurrent(r) })
	if i < 0 {
		return p.History, nil
	}
	return p.History[:i], p.History[i:]
}

// CameFromHelm reports whether Helm wrote the present template, or the one that Bakewatch has just rolled back.
func (p Part) CameFromHelm() bool { return !p.templateChange().IsZero() }

// templateChange corrects TemplateWrite, whose time moves on when an upgrade only scales or labels the workload.
func (p Part) templateChange() Write {
	write := TemplateWrite(p.Workload)
	written, earlier := p.splitHistory()
	if manager, _ := p.LastTemplateChange(); manager == workload.FieldManager && len(earlier) > 0 {
		write, written = LastWrite(p), earlier[:1]
		if earlier[0].GetCreationTimestamp().Sub(write.At) > maxControllerLag {
			return Write{}
		}
	}
	for _, r := range written {
		if at := currentSince(r); at.Before(write.At) {
			write.At = at
		}
	}
	return write
}

// currentSince returns the latest time at which the revision can have become the current one.
func currentSince(r workload.Revision) time.Time {
	annotations, createdAt := r.GetAnnotations(), r.GetCreationTimestamp().UTC()
	isReused := cmp.Or(annotations["deployment.kubernetes.io/revision-history"], annotations["rollout.argoproj.io/revision-history"]) != ""
	if r.GetKind() == "ReplicaSet" && !isReused {
		return createdAt
	}
	return cmp.Or(LastWriteBy(r, func(manager string) bool { return manager != workload.FieldManager }), createdAt)
}

// IsServedByOldPods reports whether no new pod gets requests, and more than half of the replicas are ready old pods.
// Only a Deployment's pods stand in for each other: a StatefulSet or a DaemonSet lacks a member or a node by then.
func (p Part) IsServedByOldPods() bool {
	current, earlier := p.splitHistory()
	replicas, _, _ := unstructured.NestedInt64(p.Object, "spec", "replicas")
	return p.Kind == workload.Deployment && countReadyPods(current) == 0 && 2*countReadyPods(earlier) > replicas
}

// countReadyPods leaves out the pods that are about to be stopped.
func countReadyPods(replicaSets []workload.Revision) (count int64) {
	for _, r := range replicaSets {
		ready, _, _ := unstructured.NestedInt64(r.Object, "status", "readyReplicas")
		wanted, _, _ := unstructured.NestedInt64(r.Object, "spec", "replicas")
		count += min(ready, wanted)
	}
	return count
}

// HasFailingNewPod reports whether one of the pods has the present template, and has crashed or can't start.
func (p Part) HasFailingNewPod(pods []unstructured.Unstructured) bool {
	current, _ := p.splitHistory()
	return slices.ContainsFunc(pods, func(pod unstructured.Unstructured) bool {
		isOwner := func(r workload.Revision) bool { return r.GetName() == workload.ControllerOf(&pod).Name }
		return slices.ContainsFunc(current, isOwner) && isFailing(pod)
	})
}

func isFailing(pod unstructured.Unstructured) bool {
	for _, list := range []string{"initContainerStatuses", "containerStatuses"} {
		statuses, _, _ := unstructured.NestedSlice(pod.Object, "status", list)
		for _, status := range statuses {
			fields, _ := status.(map[string]any)
			restarts, _, _ := unstructured.NestedInt64(fields, "restartCount")
			waitsFor, _, _ := unstructured.NestedString(fields, "state", "waiting", "reason")
			if restarts > 0 || !slices.Contains([]string{"", "ContainerCreating", "PodInitializing"}, waitsFor) {
				return true
			}
		}
	}
	return false
}
