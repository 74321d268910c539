package helm

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/undo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// revisionTemplate prints YAML. `helm status` has JSON, but also fetches every object with its pods.
const revisionTemplate = `manifest: {{printf "%+q" .Release.Manifest}}
hooks:{{range .Release.Hooks}}
- manifest: {{printf "%+q" .Manifest}}
  phase: {{printf "%q" .LastRun.Phase}}
  events: [{{range .Events}}{{printf "%q" .}}, {{end}}]{{end}}`

// Revision is what Helm has rendered once. It has the values of Secrets.
type Revision struct {
	Number  int
	objects []object
	hooks   []hook
}

type hook struct {
	object
	events []string
	hasRun bool
}

func (h hook) runsOn(action string) bool {
	return slices.Contains(h.events, "pre-"+action) || slices.Contains(h.events, "post-"+action)
}

func parseRevision(number int, namespace string, output []byte) (Revision, error) {
	var printed struct {
		Manifest string
		Hooks    []struct {
			Manifest, Phase string
			Events          []string
		}
	}
	errPrinted := yaml.Unmarshal(output, &printed)
	objects, err := parseManifest(printed.Manifest, namespace)
	r := Revision{Number: number, objects: objects}
	for _, h := range printed.Hooks {
		objects, errHook := parseManifest(h.Manifest, namespace)
		err = cmp.Or(err, errHook)
		for _, o := range objects {
			r.hooks = append(r.hooks, hook{o, h.Events, h.Phase != ""})
		}
	}
	if errPrinted != nil || err != nil { // they would quote the manifest
		return Revision{}, fmt.Errorf("the manifest of revision %d isn't a list of Kubernetes objects", number)
	}
	return r, nil
}

func parseManifest(manifest, namespace string) (objects []object, _ error) {
	add := func(parsed runtime.Object) error {
		o := object{parsed.(*unstructured.Unstructured)}
		o.SetNamespace(cmp.Or(o.GetNamespace(), namespace))
		objects = append(objects, o)
		return nil
	}
	documents := yaml.NewYAMLToJSONDecoder(strings.NewReader(manifest))
	for {
		var document json.RawMessage
		switch err := documents.Decode(&document); {
		case errors.Is(err, io.EOF):
			return objects, nil
		case err != nil:
			return nil, err
		case len(document) == 0 || string(document) == "null":
			continue
		}
		parsed, err := runtime.Decode(unstructured.UnstructuredJSONScheme, document)
		if list, isList := parsed.(*unstructured.UnstructuredList); err == nil && isList {
			err = list.EachListItem(add)
		} else if err == nil {
			err = add(parsed)
		}
		if err != nil {
			return nil, err
		}
	}
}

// Template returns a workload's pod template, or nil.
func (r Revision) Template(id workload.ID) workload.Template {
	for _, o := range r.objects {
		if w, ok := o.asWorkload(); ok && w.ID() == id {
			return w.Template()
		}
	}
	return nil
}

// object is a document of a manifest, or its live counterpart. The zero object doesn't exist.
type object struct{ *unstructured.Unstructured }

func (o object) exists() bool { return o.Unstructured != nil }

func (o object) String() string { return o.GetKind() + " " + cmp.Or(o.GetName(), o.GetGenerateName()) }

func (o object) groupKind() string { return o.GroupVersionKind().GroupKind().String() }

func (o object) key() string { return o.groupKind() + " " + o.GetNamespace() + "/" + o.GetName() }

func (o object) isCronJob() bool { return o.groupKind() == "CronJob.batch" }

// mayChange reports whether a rollback may change an object of this kind without a person.
func (o object) mayChange() bool {
	return undo.Change{Kind: o.GroupVersionKind().GroupKind()}.Harm() == ""
}

func (o object) asWorkload() (workload.Workload, bool) {
	if !o.exists() {
		return workload.Workload{}, false
	}
	kind, ok := undo.FindWorkloadKind(o.GroupVersionKind().GroupKind())
	return workload.Workload{Kind: kind, Unstructured: o.Unstructured}, ok
}

func (o object) replicas() (count int64, isSet bool) {
	count, isSet, _ = unstructured.NestedInt64(o.Object, "spec", "replicas")
	return count, isSet
}

func (o object) hasSameSpecField(other object, name string) bool {
	own, _, _ := unstructured.NestedFieldNoCopy(o.Object, "spec", name)
	others, _, _ := unstructured.NestedFieldNoCopy(other.Object, "spec", name)
	return reflect.DeepEqual(own, others)
}

// equals leaves aside labels, where charts write their version, and what the cluster writes.
func (o object) equals(other object) bool {
	return o.exists() && other.exists() && reflect.DeepEqual(o.substance(), other.substance())
}

func (o object) substance() map[string]any {
	fields := o.DeepCopy().Object
	delete(fields, "status")
	for _, name := range []string{"labels", "managedFields", "resourceVersion", "generation"} {
		unstructured.RemoveNestedField(fields, "metadata", name)
	}
	if annotations, _, _ := unstructured.NestedMap(fields, "metadata", "annotations"); len(annotations) == 0 {
		unstructured.RemoveNestedField(fields, "metadata", "annotations")
	}
	return fields
}
