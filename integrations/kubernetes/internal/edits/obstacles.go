package edits

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/dynamic"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/argo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/flagger"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/undo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// gitOpsMarks are the field managers, labels and annotations by which a tool shows that it keeps an object as Git has it.
var gitOpsMarks = []struct {
	tool  string
	names []string
}{
	{"Argo CD", []string{"argocd-controller", "argocd-application-controller", "argocd.argoproj.io/tracking-id", "argocd.argoproj.io/instance"}},
	{"Flux", []string{"kustomize-controller", "helm-controller", "kustomize.toolkit.fluxcd.io/name", "helm.toolkit.fluxcd.io/name"}},
	{"Fleet", []string{"fleetagent", "objectset.rio.cattle.io/id"}},
	{"Config Sync", []string{"configmanagement.gke.io/managed"}},
}

// FindObstacle says why a restart's edit can't be undone, or returns "". live is nil if the ConfigMap was deleted.
func FindObstacle(ctx context.Context, client dynamic.Interface, w workload.Workload, e Edit, live *undo.ConfigMap, history undo.History) string {
	old := history.Copies[e.From]
	owner := cmp.Or(findOwner(live), findOwner(old))
	switch {
	case owner != "":
		return owner + " owns it"
	case e.From == "":
		return "it didn't exist before"
	case e.From == unknownHash:
		return "it hasn't seen that write, which may only have changed labels"
	case old == nil:
		return "it has no copy of the old content"
	case live == nil:
		return ""
	}
	return FindObstacleInPlace(ctx, client, w, live)
}

// findOwner names the GitOps tool or the operator that would bring an edit back. It takes nil.
func findOwner(c *undo.ConfigMap) string {
	if c == nil {
		return ""
	}
	isMarked := func(name string) bool {
		isManager := slices.ContainsFunc(c.ManagedFields, func(m metav1.ManagedFieldsEntry) bool { return m.Manager == name })
		return isManager || c.Labels[name] != "" || c.Annotations[name] != ""
	}
	for _, marks := range gitOpsMarks {
		if slices.ContainsFunc(marks.names, isMarked) {
			return marks.tool
		}
	}
	if controller := metav1.GetControllerOf(c); controller != nil {
		return "the " + controller.Kind + " " + controller.Name
	}
	return ""
}

// FindObstacleInPlace says why no rollback of the workload may change the ConfigMap, or returns "".
func FindObstacleInPlace(ctx context.Context, client dynamic.Interface, w workload.Workload, live *undo.ConfigMap) string {
	if live.Immutable {
		return "it is immutable"
	}
	switch user, err := findOtherUser(ctx, client, w, live.Name); {
	case err != nil:
		return fmt.Sprintf("Bakewatch can't see what else uses it: %v", err)
	case user != "":
		return user + " uses it too"
	}
	return ""
}

// findOtherUser looks at pods too, which stand for Jobs, and for the kinds that Bakewatch may not list.
func findOtherUser(ctx context.Context, client dynamic.Interface, w workload.Workload, configMap string) (string, error) {
	own := []workload.Workload{w}
	for _, kind := range []workload.Kind{workload.Deployment, workload.StatefulSet, workload.DaemonSet, workload.ArgoRollout, podKind} {
		isPod := kind == podKind
		list, err := client.Resource(kind.Resource).Namespace(w.GetNamespace()).List(ctx, metav1.ListOptions{})
		isHidden := apierrors.IsNotFound(err) || apierrors.IsForbidden(err)
		if isHidden && !isPod {
			continue
		}
		if err != nil {
			return "", err
		}
		for _, object := range list.Items {
			other := workload.Workload{Kind: kind, Unstructured: &object}
			if flagger.TargetOf(other) == w.ID() {
				own = append(own, other)
				continue
			}
			template, isOwn := other.Template(), other.ID() == w.ID() || other.ID() == argo.WorkloadRef(w)
			if isPod {
				template, isOwn = object.Object, isSelectedByAny(own, object.GetLabels())
			}
			if _, isUser := template.ConfigMaps()[configMap]; isUser && !isOwn {
				return other.String(), nil
			}
		}
	}
	return "", nil
}

func isSelectedByAny(all []workload.Workload, podLabels labels.Set) bool {
	return slices.ContainsFunc(all, func(w workload.Workload) bool {
		wanted, _ := labels.ConvertSelectorToLabelsMap(w.LabelSelector())
		return wanted.AsSelector().Matches(podLabels)
	})
}
