// Package argo reads how far an Argo Rollout has come, and finds the template that it refers to. It never writes.
package argo

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// WorkloadRef returns the object that holds a Rollout's template. Its name is empty if the workload has its own.
func WorkloadRef(w workload.Workload) workload.ID {
	return workload.ID{Kind: text(w, "spec", "workloadRef", "kind"), Namespace: w.GetNamespace(), Name: text(w, "spec", "workloadRef", "name")}
}

// ResolveTemplate copies the template of the workloadRef into w, as Argo's controller does. Other workloads stay as they are.
func ResolveTemplate(ctx context.Context, client dynamic.Interface, w workload.Workload) error {
	_, err := Resolve(ctx, client, w)
	return err
}

// Resolve is ResolveTemplate, and also returns the object that holds the template.
func Resolve(ctx context.Context, client dynamic.Interface, w workload.Workload) (*unstructured.Unstructured, error) {
	ref := WorkloadRef(w)
	if ref.Name == "" {
		return w.Unstructured, nil
	}
	group, _ := schema.ParseGroupVersion(text(w, "spec", "workloadRef", "apiVersion")) // nonsense isn't found
	object, err := client.Resource(group.WithResource(strings.ToLower(ref.Kind)+"s")).Namespace(ref.Namespace).Get(ctx, ref.Name, metav1.GetOptions{})
	if err != nil {
		return nil, fmt.Errorf("reading the workloadRef of %s: %w", w, err)
	}
	from, hasSpec := object.Object["spec"].(map[string]any)
	if !hasSpec { // a PodTemplate
		from = object.Object
	}
	spec, _ := w.Object["spec"].(map[string]any)
	if spec["template"] = from["template"]; spec["selector"] == nil {
		spec["selector"] = from["selector"]
	}
	if generation := object.GetGeneration(); generation > 0 && text(w, "status", "workloadObservedGeneration") != strconv.FormatInt(generation, 10) {
		unstructured.RemoveNestedField(w.Object, "status", "observedGeneration") // the status is about an earlier template
	}
	return object, nil
}

func text(w workload.Workload, path ...string) string {
	value, _, _ := unstructured.NestedString(w.Object, path...)
	return value
}
