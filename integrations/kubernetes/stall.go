package kubernetes

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/stall"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/internal/release"
)

var eventResource = schema.GroupVersionResource{Version: "v1", Resource: "events"}

var _ release.StallFinder = (*executor)(nil)

// FindStall implements release.StallFinder.
func (x *executor) FindStall(ctx context.Context) release.Stall {
	w, err := x.getServingWorkload(ctx)
	if err != nil {
		return release.Stall{}
	}
	state, progress := w.Rollout()
	done := fmt.Sprintf("The pod template of %s is back", w)
	switch {
	case w.IsAborted():
		done = fmt.Sprintf("%s is aborted", w)
	case state == workload.RolloutComplete, !x.hasVersion(w, w.Template(), x.subject.TargetVersion):
		return release.Stall{}
	}
	good, errGood := x.listRevisionsOfVersion(ctx, w, x.subject.TargetVersion)
	bad, errBad := x.listRevisionsOfVersion(ctx, w, x.subject.FromVersion)
	pods, errPods := x.listVisible(ctx, podResource, w.LabelSelector())
	if cmp.Or(errGood, errBad, errPods) != nil {
		return release.Stall{}
	}
	text := fmt.Sprintf("%s, but %s isn't live yet: %s.", done, x.subject.TargetVersion, progress)
	if serving, _ := splitPodsOf(bad, pods); len(serving) > 0 {
		text += fmt.Sprintf(" Pods of %s that still serve: %d.", x.subject.FromVersion, len(serving))
	}
	cause, hasLasted := x.stalls.Observe(x.listStallCauses(ctx, w, good, pods), time.Now())
	return release.Stall{Text: strings.TrimSpace(text + " " + cause.Text), IsStuck: hasLasted}
}

// getServingWorkload returns the primary under Flagger.
func (x *executor) getServingWorkload(ctx context.Context) (workload.Workload, error) {
	switch canary, err := x.readCanary(ctx); {
	case err != nil:
		return workload.Workload{}, err
	case canary.Service != nil:
		return canary.Primary, nil
	}
	return x.getWorkload(ctx)
}

// splitPodsOf leaves out the pods of other revisions, and those that are stopping or were evicted.
func splitPodsOf(revisions []workload.Revision, pods []unstructured.Unstructured) (ready, unready []*unstructured.Unstructured) {
	for _, pod := range pods {
		hash := revisionHashOf(pod)
		isOwn := hash != "" && slices.ContainsFunc(revisions, func(r workload.Revision) bool { return strings.HasSuffix(r.GetName(), hash) })
		switch {
		case !isOwn, pod.GetDeletionTimestamp() != nil, phaseOf(&pod) == "Failed":
		case workload.IsPodReady(&pod):
			ready = append(ready, &pod)
		default:
			unready = append(unready, &pod)
		}
	}
	return ready, unready
}

func phaseOf(pod *unstructured.Unstructured) string {
	phase, _, _ := unstructured.NestedString(pod.Object, "status", "phase")
	return phase
}

// listStallCauses reads the events of one object at most, because the API server has no index for them.
func (x *executor) listStallCauses(ctx context.Context, w workload.Workload, target []workload.Revision, pods []unstructured.Unstructured) (causes []stall.Cause) {
	var unexplained *unstructured.Unstructured
	_, unready := splitPodsOf(target, pods)
	for _, pod := range unready {
		cause := stall.OfPod(pod)
		if cause.Text == "" && phaseOf(pod) == "Pending" {
			unexplained = cmp.Or(unexplained, pod)
		}
		causes = append(causes, cause)
	}
	switch {
	case len(unready) > 0: // under a tight quota, a pod that is starting makes room for the next
	case w.Kind == workload.StatefulSet, w.Kind == workload.DaemonSet:
		unexplained = w.Unstructured
	case len(target) > 0:
		causes = append(causes, stall.OfReplicaSet(target[0].Unstructured))
	}
	if unexplained == nil {
		return causes
	}
	events, err := x.Client.Resource(eventResource).Namespace(x.namespace).List(ctx, metav1.ListOptions{FieldSelector: "involvedObject.uid=" + string(unexplained.GetUID())})
	if err != nil {
		return causes
	}
	return append(causes, stall.OfEvents(events.Items))
}
