package edits

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

const restartAnnotation = "kubectl.kubernetes.io/restartedAt"

// reloaderPrefix begins the variables by which Stakater's Reloader restarts pods. Other reloaders set an annotation.
const reloaderPrefix = "STAKATER_"

// Template identifies a pod template, also among its restarts.
type Template struct {
	Configuration string `json:"configuration"` // as in workload.Version
	RestartedAt   string `json:"restarted_at,omitempty"`
	// Pods is the same for templates that differ only in what makes pods restart.
	Pods string `json:"pods,omitempty"`
}

// Identify reads a pod template.
func Identify(t workload.Template) Template {
	restartedAt, _, _ := unstructured.NestedString(t, "metadata", "annotations", restartAnnotation)
	bare := workload.Template(runtime.DeepCopyJSON(t))
	unstructured.RemoveNestedField(bare, "metadata", "annotations")
	for _, container := range listContainers(bare) {
		variables, _ := container["env"].([]any)
		container["env"] = slices.DeleteFunc(variables, func(v any) bool { return strings.HasPrefix(nameOf(v), reloaderPrefix) })
	}
	return Template{Configuration: t.Hash(), RestartedAt: cutMark(restartedAt), Pods: bare.Hash()}
}

// IdentifyRevision returns enough to look a revision up.
func IdentifyRevision(r workload.RevisionID) Template {
	return Template{Configuration: r.Configuration, RestartedAt: cutMark(r.RestartedAt)}
}

// MarkRestarted returns the template as `kubectl rollout restart` would leave it.
func MarkRestarted(t workload.Template, at time.Time) workload.Template {
	marked := runtime.DeepCopyJSON(t)
	_ = unstructured.SetNestedField(marked, at.UTC().Format(time.RFC3339), "metadata", "annotations", restartAnnotation) // the API server has checked the types
	return marked
}

// WithTemplate returns a copy of the workload, as if it had this template.
func WithTemplate(w workload.Workload, t workload.Template) workload.Workload {
	w.Unstructured = w.DeepCopy()
	_ = unstructured.SetNestedMap(w.Object, t, "spec", "template") // the API server has checked the types
	return w
}

// cutMark bounds what is stored. kubectl writes a time, but scripts write anything.
func cutMark(restartedAt string) string { return fmt.Sprintf("%.64s", restartedAt) }

func (t Template) isOf(other Template) bool {
	return t.Configuration == other.Configuration && t.RestartedAt == other.RestartedAt
}

// listContainers returns those of the template itself, and no copies. Init containers come last.
func listContainers(t workload.Template) []map[string]any {
	return slices.Concat(listObjects(t, "spec", "containers"), listObjects(t, "spec", "initContainers"))
}

// listObjects skips whatever has another type.
func listObjects(parent map[string]any, path ...string) (objects []map[string]any) {
	value, _, _ := unstructured.NestedFieldNoCopy(parent, path...)
	items, _ := value.([]any)
	for _, item := range items {
		if object, isObject := item.(map[string]any); isObject {
			objects = append(objects, object)
		}
	}
	return objects
}

func nameOf(item any) string {
	object, _ := item.(map[string]any)
	name, _ := object["name"].(string)
	return name
}

// updatesFiles reports whether the kubelet writes a ConfigMap's edits into running pods. It doesn't with a subPath.
func updatesFiles(t workload.Template, configMap string) bool {
	for _, volume := range listObjects(t, "spec", "volumes") {
		if _, hasIt := (workload.Template{"spec": volume}).ConfigMaps()[configMap]; !hasIt {
			continue
		}
		for _, container := range listContainers(t) {
			for _, mount := range listObjects(container, "volumeMounts") {
				if nameOf(mount) == nameOf(volume) && mount["subPath"] == nil && mount["subPathExpr"] == nil {
					return true
				}
			}
		}
	}
	return false
}
