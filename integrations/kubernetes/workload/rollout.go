package workload

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// RolloutState says how far a workload's pods follow its template.
type RolloutState uint8

// The states.
const (
	RolloutInProgress   RolloutState = iota // also while pods are added or unavailable
	RolloutComplete                         // all pods have the template, and are available
	RolloutFailed                           // past its progress deadline, or aborted
	RolloutScaledToZero                     // no pod should run
)

// Rollout returns the state, and describes the progress.
func (w Workload) Rollout() (state RolloutState, progress string) {
	pods := w.countPods()
	progress = fmt.Sprintf("%d of %d pods updated, %d available, %d of other revisions", pods.updated, pods.desired, pods.available, max(0, pods.total-pods.updated))
	switch {
	case !w.IsStatusCurrent():
		return RolloutInProgress, "its controller hasn't seen the last change yet"
	case pods.desired == 0:
		return RolloutScaledToZero, "scaled to 0"
	case w.IsAborted():
		return RolloutFailed, "aborted, " + progress
	case pods.updated >= pods.desired && pods.total == pods.updated && pods.available >= pods.updated && !w.AwaitsPromotion():
		return RolloutComplete, progress
	case w.hasCondition("ProgressDeadlineExceeded"):
		return RolloutFailed, "past its progress deadline, " + progress
	}
	return RolloutInProgress, progress
}

type podCounts struct{ desired, total, updated, available int64 }

func (w Workload) countPods() podCounts {
	status := func(name string) int64 { return field[int64](w.Object, "status", name) }
	if w.Kind == DaemonSet {
		return podCounts{status("desiredNumberScheduled"), status("currentNumberScheduled") + status("numberMisscheduled"), status("updatedNumberScheduled"), status("numberAvailable")}
	}
	desired, isSet := field[any](w.Object, "spec", "replicas").(int64)
	if !isSet {
		desired = 1
	}
	if w.routesOnlyTo(field[string](w.Object, "status", "currentPodHash")) { // the other pods are idle
		return podCounts{desired, status("updatedReplicas"), status("updatedReplicas"), status("availableReplicas")}
	}
	return podCounts{desired, status("replicas"), status("updatedReplicas"), status("availableReplicas")}
}

// IsStatusCurrent reports whether the controller has seen the last change. Argo Rollouts writes the generation as text,
// and also if it rejects the change.
func (w Workload) IsStatusCurrent() bool {
	return fmt.Sprint(field[any](w.Object, "status", "observedGeneration")) == fmt.Sprint(w.GetGeneration()) && !w.hasCondition("InvalidSpec")
}

func (w Workload) hasCondition(reason string) bool {
	return slices.ContainsFunc(field[[]any](w.Object, "status", "conditions"), func(condition any) bool {
		return field[string](condition, "reason") == reason
	})
}

// IsPaused reports whether a changed template wouldn't be rolled out.
func (w Workload) IsPaused() bool { return field[bool](w.Object, "spec", "paused") }

// CheckCanRollOut says why pods wouldn't follow a changed template.
func (w Workload) CheckCanRollOut() error {
	switch {
	case w.GetDeletionTimestamp() != nil:
		return fmt.Errorf("%s is being deleted", w)
	case w.countPods().desired == 0:
		return fmt.Errorf("%s is scaled to 0: change its version before you scale it up", w)
	case w.IsPaused():
		return fmt.Errorf("%s is paused: resume it first", w)
	case field[string](w.Object, "spec", "updateStrategy", "type") == "OnDelete":
		return fmt.Errorf("%s doesn't replace its pods by itself: set its updateStrategy to RollingUpdate", w)
	}
	return nil
}

// IsBlockedByUnreadyPods reports whether the workload is a StatefulSet whose rollout may wait for a pod that isn't ready.
func (w Workload) IsBlockedByUnreadyPods() bool {
	pods := w.countPods()
	return w.Kind == StatefulSet && w.IsStatusCurrent() && pods.updated < pods.total && field[int64](w.Object, "status", "readyReplicas") < pods.total
}

// IsPodReady reports whether a pod has the condition Ready.
func IsPodReady(pod *unstructured.Unstructured) bool {
	return slices.ContainsFunc(field[[]any](pod.Object, "status", "conditions"), func(condition any) bool {
		return field[string](condition, "type") == "Ready" && field[string](condition, "status") == "True"
	})
}
