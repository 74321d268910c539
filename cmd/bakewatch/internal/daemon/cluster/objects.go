package cluster

import (
	"cmp"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/podstate"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/rollouts"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/internal/controlmark"
)

const (
	kindPod        = "Pod"
	kindNode       = "Node"
	kindReplicaSet = "ReplicaSet"

	maxWarningBytes = 500
)

type pod struct {
	state        podstate.Pod
	name         string
	revisionHash string // empty under a ReplicaSet
	createdAt    time.Time
	isControl    bool
}

// readPod leaves out the pods of Jobs, and those without an owner.
func readPod(object *unstructured.Unstructured) (workload.ID, *pod) {
	owner := workload.ControllerOf(object)
	if !makesPods(owner.Kind) {
		return workload.ID{}, nil
	}
	labels := object.GetLabels()
	return owner, &pod{podstate.Read(object), object.GetName(), labels["controller-revision-hash"], object.GetCreationTimestamp().Time, labels[controlmark.Label] != ""}
}

func followPod(p, before *pod) { p.state.Follow(before.state) }

func makesPods(kind string) bool {
	return kind == kindReplicaSet || kind == workload.StatefulSet.Name || kind == workload.DaemonSet.Name
}

// parentOfPods is the ReplicaSet itself, but the workload of a ControllerRevision.
func parentOfPods(r workload.RevisionID) workload.ID {
	if makesPods(r.Owner.Kind) {
		return r.Owner
	}
	return workload.ID{Kind: kindReplicaSet, Namespace: r.Owner.Namespace, Name: r.Name}
}

// isOf is for a pod of parentOfPods. A StatefulSet's has the name of its revision, a DaemonSet's only the end of it.
func (p pod) isOf(r workload.RevisionID) bool {
	return !makesPods(r.Owner.Kind) || p.revisionHash == r.Name || strings.HasSuffix(r.Name, "-"+p.revisionHash)
}

// findVersion takes that of the pod's revision. It differs only for a pod from before a restart by Argo Rollouts.
func (p pod) findVersion(f rollouts.Followed, r workload.RevisionID, ofRevision string) string {
	if r.Owner.Kind != workload.ArgoRollout.Name {
		return ofRevision
	}
	r.PodCreatedAt = p.createdAt
	return f.NameRevision(r)
}

func readRevision(object *unstructured.Unstructured) (workload.ID, *workload.RevisionID) {
	r := workload.IdentifyRevision(object)
	if marks := object.GetAnnotations(); marks[controlmark.DeploymentAnnotation] != "" {
		r.Owner = workload.ID{Kind: workload.Deployment.Name, Namespace: object.GetNamespace(), Name: marks[controlmark.DeploymentAnnotation]}
		r.Configuration = marks[controlmark.TemplateAnnotation]
		return parentOfControls(r.Owner), &r
	}
	return r.Owner, &r
}

// parentOfControls keeps their ReplicaSets apart from the workload's revisions.
func parentOfControls(w workload.ID) workload.ID {
	w.Kind = "control of " + w.Kind
	return w
}

func readNode(object *unstructured.Unstructured) (workload.ID, *podstate.Node) {
	var node podstate.Node
	node.IsCordoned, _, _ = unstructured.NestedBool(object.Object, "spec", "unschedulable")
	conditions, _, _ := unstructured.NestedSlice(object.Object, "status", "conditions")
	for _, c := range conditions {
		if condition, _ := c.(map[string]any); text(condition, "status") == "True" {
			node.IsReady = node.IsReady || text(condition, "type") == "Ready"
			node.IsUnderPressure = node.IsUnderPressure || strings.HasSuffix(text(condition, "type"), "Pressure")
		}
	}
	return workload.ID{Kind: kindNode, Name: object.GetName()}, &node
}

func readWarning(object *unstructured.Unstructured) (workload.ID, *podstate.Warning) {
	event := object.Object
	about := workload.ID{Kind: text(event, "involvedObject", "kind"), Namespace: object.GetNamespace(), Name: text(event, "involvedObject", "name")}
	if about.Kind != kindPod && !makesPods(about.Kind) {
		return workload.ID{}, nil
	}
	lastAt, _ := time.Parse(time.RFC3339, cmp.Or(text(event, "series", "lastObservedTime"), text(event, "lastTimestamp"), text(event, "metadata", "creationTimestamp")))
	message := text(event, "message")
	message = strings.Clone(strings.ToValidUTF8(message[:min(len(message), maxWarningBytes)], ""))
	return about, &podstate.Warning{Reason: text(event, "reason"), Message: message, LastAt: lastAt}
}

// readProbeKill leaves out the Event that every stopping pod has.
func readProbeKill(object *unstructured.Unstructured) (workload.ID, *podstate.Warning) {
	about, w := readWarning(object)
	if w == nil || !w.IsProbeKill() {
		return workload.ID{}, nil
	}
	return about, w
}

func text(object map[string]any, path ...string) string {
	value, _, _ := unstructured.NestedString(object, path...)
	return value
}
