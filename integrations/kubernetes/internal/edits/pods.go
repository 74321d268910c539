package edits

import (
	"cmp"
	"context"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/internal/controlmark"
)

var podKind = workload.Kind{Name: "Pod", Resource: schema.GroupVersionResource{Version: "v1", Resource: "pods"}}

func listPods(ctx context.Context, client dynamic.Interface, w workload.Workload) ([]unstructured.Unstructured, error) {
	pods, err := client.Resource(podKind.Resource).Namespace(w.GetNamespace()).List(ctx, metav1.ListOptions{LabelSelector: w.LabelSelector()})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(pods.Items, func(pod unstructured.Unstructured) bool { return !isPodOf(&pod, w) }), nil
}

// isPodOf leaves out a control, and the pods of other workloads that have the same labels.
func isPodOf(pod *unstructured.Unstructured, w workload.Workload) bool {
	labels := pod.GetLabels()
	hash := cmp.Or(labels["rollouts-pod-template-hash"], labels["pod-template-hash"])
	isOfReplicaSet := workload.ControllerOf(pod).Name == w.GetName()+"-"+hash
	return labels[controlmark.Label] == "" && (isOfReplicaSet || metav1.IsControlledBy(pod, w))
}

// listOldStarts returns when each container last started before the rollout. A node's clock may be behind, so none is
// older than its pod.
func listOldStarts(ctx context.Context, client dynamic.Interface, w workload.Workload, rolledOutAt time.Time) (starts []time.Time, _ error) {
	pods, err := listPods(ctx, client, w)
	if err != nil {
		return nil, err
	}
	for _, pod := range pods {
		createdAt := pod.GetCreationTimestamp().UTC()
		phase, _, _ := unstructured.NestedString(pod.Object, "status", "phase")
		if phase != "Running" || !createdAt.Before(rolledOutAt) {
			continue
		}
		statuses := listObjects(pod.Object, "status", "containerStatuses")
		if len(statuses) == 0 {
			starts = append(starts, createdAt)
		}
		for _, status := range statuses {
			text, _, _ := unstructured.NestedString(status, "state", "running", "startedAt")
			if text == "" {
				text, _, _ = unstructured.NestedString(status, "lastState", "terminated", "startedAt")
			}
			startedAt, _ := time.Parse(time.RFC3339, text)
			starts = append(starts, slices.MaxFunc([]time.Time{createdAt, startedAt}, time.Time.Compare))
		}
	}
	return starts, nil
}

// HasReplacedPods reports whether as many pods are ready as the workload wants, of those that were created since.
func HasReplacedPods(ctx context.Context, client dynamic.Interface, w workload.Workload, since time.Time) (bool, error) {
	pods, err := listPods(ctx, client, w)
	pods = slices.DeleteFunc(pods, func(pod unstructured.Unstructured) bool {
		return pod.GetCreationTimestamp().UTC().Before(since) || pod.GetDeletionTimestamp() != nil || !workload.IsPodReady(&pod)
	})
	wanted, _, _ := unstructured.NestedInt64(w.Object, "spec", "replicas")
	return int64(len(pods)) >= max(1, wanted), err
}
