package kubernetes

import (
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/argo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// maxPollsForAbort limits how long a rollback waits to show its reason.
const maxPollsForAbort = 12

func (x *executor) patchArgoStatus(ctx context.Context, w workload.Workload, status map[string]any) error {
	patch := map[string]any{"metadata": map[string]any{"resourceVersion": w.GetResourceVersion()}, "status": status}
	err := x.patchWorkload(ctx, types.MergePatchType, patch, "status")
	if apierrors.IsNotFound(err) { // older definitions of Rollout have no subresource
		err = x.patchWorkload(ctx, types.MergePatchType, patch)
	}
	return classifyWriteError(err)
}

// explainAbort adds the reason to Argo's condition, which becomes the Rollout's message. Argo must write that condition
// itself, or it sends no notification. The only error is that the rollback should look again.
func (x *executor) explainAbort(ctx context.Context, w workload.Workload) error {
	conditions, _, _ := unstructured.NestedSlice(w.Object, "status", "conditions")
	if x.pollsForAbort++; len(conditions) == 0 || x.pollsForAbort > maxPollsForAbort {
		return nil
	}
	var aborted map[string]any
	if slices.ContainsFunc(conditions, func(c any) bool { aborted, _ = c.(map[string]any); return aborted["reason"] == "RolloutAborted" }) {
		message, _, _ := strings.Cut(fmt.Sprint(aborted["message"]), ". Bakewatch: ")
		if message += ". Bakewatch: " + x.describeReason(); message == aborted["message"] {
			return nil
		}
		aborted["message"] = message
		if !apierrors.IsConflict(x.patchArgoStatus(ctx, w, map[string]any{"conditions": conditions})) {
			return nil
		}
	}
	return x.newProgressError(w, "aborting")
}

// getTemplateHolder returns the object to write a template to: w, or the Deployment of its workloadRef.
func (x *executor) getTemplateHolder(ctx context.Context, w workload.Workload) (workload.Workload, error) {
	ref := argo.WorkloadRef(w)
	if ref.Name == "" || ref.Kind != workload.Deployment.Name {
		return w, nil
	}
	object, err := x.Client.Resource(workload.Deployment.Resource).Namespace(x.namespace).Get(ctx, ref.Name, metav1.GetOptions{})
	holder := workload.Workload{Kind: workload.Deployment, Unstructured: object}
	if err == nil && holder.Template().Hash() != w.Template().Hash() {
		err = apierrors.NewConflict(holder.Kind.Resource.GroupResource(), ref.Name, fmt.Errorf("%s has just changed", ref))
	}
	return holder, classifyReadError(err)
}

func checkHoldsTemplate(w workload.Workload) error {
	if ref := argo.WorkloadRef(w); ref.Name != "" {
		return actions.MarkErrorPermanent(fmt.Errorf("%s is promoted, and Bakewatch can't restore the template in %s: do that yourself", w, ref))
	}
	return nil
}

// ReadWorkload lets the gate check a Rollout that no source follows.
func (x *executor) ReadWorkload(ctx context.Context) (workload.Workload, error) {
	return x.getWorkload(ctx)
}
