// Package oldpod runs a control beside a Deployment: one pod of an earlier revision. It never changes the Deployment or its
// ReplicaSets.
//
// The revision owns a Job that is only a timer, the Job owns a ReplicaSet, and that owns the pod. So the pod ends with the
// timer, and with the Deployment. Start reading at Control.Start.
package oldpod

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/client-go/dynamic"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/internal/controlmark"
)

// maxGraceSeconds frees the pod's room within the 10s that a rollback waits. The kubelet adds 2s after a hook that overruns.
const maxGraceSeconds = 5

// The resources that a control consists of, or depends on.
var (
	Jobs        = schema.GroupVersionResource{Group: "batch", Version: "v1", Resource: "jobs"}
	ReplicaSets = workload.Deployment.RevisionResource
	Pods        = schema.GroupVersionResource{Version: "v1", Resource: "pods"}
	Services    = schema.GroupVersionResource{Version: "v1", Resource: "services"}
	Claims      = schema.GroupVersionResource{Version: "v1", Resource: "persistentvolumeclaims"}
)

// Control has all that a process needs to find the objects.
type Control struct {
	Client                     dynamic.Interface
	Namespace, Deployment, Key string
}

func (c Control) hash() string { return controlmark.Hash(c.Deployment, c.Key) }

func (c Control) timerName() string { return "bakewatch-control-" + c.hash() }

// Target is the revision that a control runs.
type Target struct {
	workload.Revision
	DeploymentLabels labels.Set
}

func newOwnerReference(owner *unstructured.Unstructured) metav1.OwnerReference {
	return metav1.OwnerReference{APIVersion: owner.GetAPIVersion(), Kind: owner.GetKind(), Name: owner.GetName(), UID: owner.GetUID()}
}

// newObject copies no annotation, because tools track their objects by those too.
func (c Control) newObject(kind schema.GroupVersionKind, name string, owner metav1.OwnerReference, ofWorkload labels.Set, spec map[string]any) *unstructured.Unstructured {
	object := &unstructured.Unstructured{Object: map[string]any{"spec": spec}}
	object.SetGroupVersionKind(kind)
	object.SetName(name)
	object.SetLabels(c.newObjectLabels(ofWorkload))
	object.SetOwnerReferences([]metav1.OwnerReference{owner})
	return object
}

// newTimer never runs a pod, so no Service can select one. It has the target's template because admission policies have accepted that.
func (c Control) newTimer(target Target, lifetime time.Duration) *unstructured.Unstructured {
	pod := unstructured.Unstructured{Object: runtime.DeepCopyJSON(target.Template)}
	pod.SetLabels(copyLabels(pod.GetLabels()))
	_ = unstructured.SetNestedField(pod.Object, "Never", "spec", "restartPolicy") // the API server has checked its shape
	ofWorkload := labels.Merge(pod.GetLabels(), target.DeploymentLabels)
	return c.newObject(Jobs.GroupVersion().WithKind("Job"), c.timerName(), newOwnerReference(target.Unstructured), ofWorkload, map[string]any{
		"parallelism":             int64(0),
		"completions":             int64(1),
		"activeDeadlineSeconds":   int64(lifetime.Seconds()),
		"ttlSecondsAfterFinished": int64(0),
		"template":                pod.Object,
	})
}

func (c Control) newReplicaSet(target Target, timer *unstructured.Unstructured) *unstructured.Unstructured {
	template := runtime.DeepCopyJSON(target.Template)
	own := map[string]any{"pod-template-hash": c.hash(), controlmark.Label: c.hash()}
	for name, value := range own {
		_ = unstructured.SetNestedField(template, value, "metadata", "labels", name) // the API server has checked its shape
	}
	shortenShutdown(template)

	owner := newOwnerReference(timer)
	owner.Controller = new(true) // or the Deployment would adopt it by its labels
	ofWorkload := labels.Merge(target.DeploymentLabels, decode[podTemplate](template).Metadata.Labels)
	prefix := c.Deployment[:min(len(c.Deployment), validation.DNS1123SubdomainMaxLength-len(c.hash())-1)]
	set := c.newObject(ReplicaSets.GroupVersion().WithKind("ReplicaSet"), prefix+"-"+c.hash(), owner, ofWorkload, map[string]any{
		"replicas": int64(1),
		"selector": map[string]any{"matchLabels": own},
		"template": template,
	})
	set.SetAnnotations(map[string]string{controlmark.DeploymentAnnotation: c.Deployment, controlmark.TemplateAnnotation: target.Template.Hash()})
	return set
}

// shortenShutdown also shortens hooks that sleep, because the API server refuses one that outlasts the grace period.
func shortenShutdown(template workload.Template) {
	pod, _ := template["spec"].(map[string]any)
	limitToGrace(pod, "terminationGracePeriodSeconds")
	for _, list := range []string{"initContainers", "containers"} {
		containers, _ := pod[list].([]any)
		for _, item := range containers {
			container, _ := item.(map[string]any)
			limitToGrace(container, "lifecycle", "preStop", "sleep", "seconds")
			limitToGrace(container, "lifecycle", "postStart", "sleep", "seconds")
		}
	}
}

func limitToGrace(object map[string]any, path ...string) {
	if seconds, _, _ := unstructured.NestedInt64(object, path...); seconds > maxGraceSeconds {
		_ = unstructured.SetNestedField(object, int64(maxGraceSeconds), path...) // it was just read
	}
}
