package kubernetes

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/internal/controlmark"
)

// maxPodStopWait keeps a lost node, or a worker that drains for an hour, from turning a rollback into a page.
const maxPodStopWait = time.Minute

// hasStoppingPodOfOtherRevision is for a complete rollout. Its status leaves out the pods that are shutting down, although
// they may still serve. If the pods can't be read, the status counts.
func (x *executor) hasStoppingPodOfOtherRevision(ctx context.Context, w workload.Workload) bool {
	if w.LabelSelector() == "" {
		return false
	}
	pods, err := x.Client.Resource(podResource).Namespace(x.namespace).List(ctx, metav1.ListOptions{LabelSelector: selectOwnPods(w)})
	if err != nil {
		return false
	}
	isRunning := map[string]bool{"": true} // by revision; a Job's pod may share the labels
	for _, pod := range pods.Items {
		if pod.GetDeletionTimestamp() == nil {
			isRunning[revisionHashOf(pod)] = true
		}
	}
	return slices.ContainsFunc(pods.Items, func(pod unstructured.Unstructured) bool {
		graceSeconds, _, _ := unstructured.NestedInt64(pod.Object, "metadata", "deletionGracePeriodSeconds") // the timestamp is at their end
		return !isRunning[revisionHashOf(pod)] && time.Since(pod.GetDeletionTimestamp().Time)+time.Duration(graceSeconds)*time.Second < maxPodStopWait
	})
}

// selectOwnPods leaves out a control, which has the workload's labels too.
func selectOwnPods(w workload.Workload) string {
	return strings.TrimPrefix(w.LabelSelector()+",!"+controlmark.Label, ",")
}

func revisionHashOf(pod unstructured.Unstructured) string {
	labels := pod.GetLabels()
	return cmp.Or(labels["pod-template-hash"], labels["controller-revision-hash"], labels["rollouts-pod-template-hash"])
}
