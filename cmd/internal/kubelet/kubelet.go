// Package kubelet stands in for the scheduler and the kubelets of a test's cluster. It runs no container. It writes
// what Kubernetes 1.34 would write about each pod, and serves the pod's metrics.
//
// The end of an image's tag says what its container does, as in shop:2.0.0-crash:
//
//	crash    exits with 1 after 2s
//	oom      is OOMKilled after 2m
//	unlive   fails its liveness probe, and is stopped after 14s
//	unready  never passes its readiness probe
//	missing  can't be pulled
//	nomount  waits for a ConfigMap
//	huge     fits on no node
//	errors   fails 20% of its requests
//
// All others are healthy. Each container behaves as if it had a readiness probe. Package realnode runs the real kubelet.
package kubelet

import (
	"context"
	"encoding/json"
	"fmt"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"
)

const nodeCount = 3

type object = map[string]any

// Kubelet runs the pods of a namespace, or all pods if Namespace is empty.
type Kubelet struct {
	Client    dynamic.Interface
	Namespace string

	scheduled int
	written   map[types.UID]string // the latest status
	counts    map[string]int       // of Events, by name
	pods      atomic.Pointer[[]pod]
}

type pod struct {
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct {
		NodeName   string      `json:"nodeName"`
		Containers []container `json:"containers"`
	} `json:"spec"`
}

// Run adds the nodes, and updates the pods until ctx ends. An update that fails is tried again in the next round.
func (k *Kubelet) Run(ctx context.Context) error {
	for i := range nodeCount {
		node := newObject("Node", fmt.Sprint("node-", i), object{"status": object{"conditions": []object{condition("Ready", time.Now(), "", "")}}})
		if _, err := k.resource("nodes", "").Create(ctx, node, metav1.CreateOptions{}); err != nil && !apierrors.IsAlreadyExists(err) {
			return err
		}
	}
	k.written, k.counts = map[types.UID]string{}, map[string]int{}
	wait.UntilWithContext(ctx, k.syncPods, time.Second)
	return nil
}

func (k *Kubelet) syncPods(ctx context.Context) {
	list, err := k.resource("pods", k.Namespace).List(ctx, metav1.ListOptions{ResourceVersion: "0"})
	if err != nil {
		return
	}
	pods := make([]pod, len(list.Items))
	for i, item := range list.Items {
		if runtime.DefaultUnstructuredConverter.FromUnstructured(item.Object, &pods[i]) == nil {
			_ = k.syncPod(ctx, pods[i])
		}
	}
	k.pods.Store(&pods)
}

func (k *Kubelet) syncPod(ctx context.Context, p pod) error {
	pods := k.resource("pods", p.Namespace)
	if p.Spec.NodeName == "" && p.fits() {
		k.scheduled++
		binding := newObject("Binding", p.Name, object{"target": object{"name": fmt.Sprint("node-", k.scheduled%nodeCount)}})
		if _, err := pods.Create(ctx, binding, metav1.CreateOptions{}, "binding"); err != nil {
			return err
		}
	}
	now := time.Now()
	if err := k.writeStatus(ctx, p, now); err != nil || !p.hasStopped(now) {
		return err
	}
	return pods.Delete(ctx, p.Name, metav1.DeleteOptions{GracePeriodSeconds: new(int64), Preconditions: &metav1.Preconditions{UID: &p.UID}})
}

func (k *Kubelet) writeStatus(ctx context.Context, p pod, now time.Time) error {
	status, events := p.statusAt(now)
	patch, err := json.Marshal(object{"status": status})
	if err != nil || k.written[p.UID] == string(patch) {
		return err
	}
	if _, err := k.resource("pods", p.Namespace).Patch(ctx, p.Name, types.MergePatchType, patch, metav1.PatchOptions{}, "status"); err != nil {
		return err
	}
	k.written[p.UID] = string(patch)
	return k.recordEvents(ctx, p, events)
}

func (k *Kubelet) resource(name, namespace string) dynamic.ResourceInterface {
	return k.Client.Resource(schema.GroupVersionResource{Version: "v1", Resource: name}).Namespace(namespace)
}

func newObject(kind, name string, fields object) *unstructured.Unstructured {
	fields["apiVersion"], fields["kind"], fields["metadata"] = "v1", kind, object{"name": name}
	return &unstructured.Unstructured{Object: fields}
}
