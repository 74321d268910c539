package kubernetes

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

var accessReviewResource = schema.GroupVersionResource{Group: "authorization.k8s.io", Version: "v1", Resource: "selfsubjectaccessreviews"}

// CheckRollback reports what would stop a rollback. It changes nothing.
func (x *executor) CheckRollback(ctx context.Context) error {
	w, err := x.getWorkload(ctx)
	if err != nil {
		return err
	}
	if err := x.checkGitOps(ctx, w); err != nil { // first, because it is the plan that must change
		return err
	}
	if err := x.checkCanRollOut(ctx, w); err != nil {
		return err
	}
	if limit, isSet, _ := unstructured.NestedInt64(w.Object, "spec", "revisionHistoryLimit"); isSet && limit == 0 {
		return actions.MarkErrorPermanent(fmt.Errorf("%s keeps no revision to roll back to: raise its revisionHistoryLimit", w))
	}
	return cmp.Or(x.checkImageIsPinned(w, w.Template()), x.checkRights(ctx, neededRights(w)))
}

type right struct {
	verb              string
	resource          schema.GroupVersionResource
	subresource, name string
}

// neededRights leaves out the right to get the workload.
func neededRights(w workload.Workload) []right {
	rights := []right{{verb: "patch", resource: w.Kind.Resource, name: w.GetName()}, {verb: "list", resource: w.Kind.RevisionResource}}
	for name := range w.Template().ConfigMaps() {
		rights = append(rights, right{verb: "get", resource: configMapResource, name: name})
	}
	switch w.Kind {
	case workload.StatefulSet:
		rights = append(rights, right{verb: "list", resource: podResource}, right{verb: "delete", resource: podResource})
	case workload.ArgoRollout:
		rights = append(rights, right{verb: "patch", resource: w.Kind.Resource, subresource: "status", name: w.GetName()})
	}
	return rights
}

// checkRights names all that are missing. Every account may ask for its own rights.
func (x *executor) checkRights(ctx context.Context, rights []right) error {
	var missing []string
	for _, r := range rights {
		review, err := x.Client.Resource(accessReviewResource).Create(ctx, &unstructured.Unstructured{Object: map[string]any{
			"apiVersion": accessReviewResource.GroupVersion().String(), "kind": "SelfSubjectAccessReview",
			"spec": map[string]any{"resourceAttributes": map[string]any{
				"verb": r.verb, "group": r.resource.Group, "resource": r.resource.Resource, "subresource": r.subresource, "namespace": x.namespace, "name": r.name,
			}},
		}}, metav1.CreateOptions{})
		if err != nil {
			return classifyReadError(err)
		}
		if isAllowed, _, _ := unstructured.NestedBool(review.Object, "status", "allowed"); !isAllowed {
			missing = append(missing, r.verb+" "+path.Join(r.resource.Resource, r.subresource))
		}
	}
	if len(missing) > 0 {
		return actions.MarkErrorPermanent(fmt.Errorf("rights are missing in the namespace %s: %s. Add them to Bakewatch's Role", x.namespace, strings.Join(slices.Compact(missing), ", ")))
	}
	return nil
}
