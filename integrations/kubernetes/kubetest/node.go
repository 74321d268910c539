package kubetest

import (
	"context"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"
)

// NeverReadyLabel keeps a pod pending, like one whose image can't be pulled.
const NeverReadyLabel = "kubetest/never-ready"

// addNode gives DaemonSets a place for their pods.
func addNode(ctx context.Context, client dynamic.Interface) error {
	node := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "v1", "kind": "Node", "metadata": map[string]any{"name": "node"}}}
	_, err := client.Resource(schema.GroupVersionResource{Version: "v1", Resource: "nodes"}).Create(ctx, node, metav1.CreateOptions{})
	return err
}

// markPodsReady does the kubelet's part until ctx ends. What fails is tried again in the next round.
// Pods that name another scheduler are left to their test.
func markPodsReady(ctx context.Context, client dynamic.Interface) {
	const readySince = `{"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True", "lastTransitionTime": %q}]}}`
	pods := client.Resource(schema.GroupVersionResource{Version: "v1", Resource: "pods"})
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		pending, err := pods.List(ctx, metav1.ListOptions{FieldSelector: "status.phase=Pending,spec.schedulerName=default-scheduler", LabelSelector: "!" + NeverReadyLabel, ResourceVersion: "0"})
		if err != nil {
			return
		}
		ready := fmt.Appendf(nil, readySince, time.Now().UTC().Format(time.RFC3339))
		for _, pod := range pending.Items {
			_, _ = pods.Namespace(pod.GetNamespace()).Patch(ctx, pod.GetName(), types.MergePatchType, ready, metav1.PatchOptions{}, "status")
		}
	}, 100*time.Millisecond)
}
