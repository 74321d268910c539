package manifests

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"go.yaml.in/yaml/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/internal/userfile"
)

// MaxBytes is the limit of one file. Large charts render a few megabytes.
const MaxBytes = 32 << 20

var workloadKinds = []workload.Kind{workload.Deployment, workload.StatefulSet, workload.DaemonSet, workload.ArgoRollout}

// manifest is a workload, with the positions of its keys.
type manifest struct {
	kind   workload.Kind
	object *unstructured.Unstructured
	node   *yaml.Node
}

// readWorkloads skips other objects, and looks into lists such as those of kubectl get.
func readWorkloads(text []byte) (all []manifest, err error) {
	decoder := yaml.NewDecoder(bytes.NewReader(userfile.Decode(text)))
	for {
		var document yaml.Node
		err := decoder.Decode(&document)
		if errors.Is(err, io.EOF) {
			return all, nil
		}
		if err != nil {
			return nil, err
		}
		objects := document.Content
		if len(objects) == 1 && strings.HasSuffix(findNode(objects[0], "kind").Value, "List") {
			objects = findNode(objects[0], "items").Content
		}
		for _, node := range objects {
			all, err = appendIfWorkload(all, node)
			if err != nil {
				return nil, fmt.Errorf("line %d: %w", node.Line, err)
			}
		}
	}
}

func appendIfWorkload(all []manifest, node *yaml.Node) ([]manifest, error) {
	for _, kind := range workloadKinds {
		if findNode(node, "kind").Value != kind.Name || !strings.HasPrefix(findNode(node, "apiVersion").Value, kind.Resource.Group+"/") {
			continue
		}
		var values map[string]any
		if err := node.Decode(&values); err != nil {
			return nil, err
		}
		text, err := json.Marshal(values) // so that numbers get the types that the API server's have
		if err != nil {
			return nil, err
		}
		object := &unstructured.Unstructured{}
		return append(all, manifest{kind, object, node}), object.UnmarshalJSON(text)
	}
	return all, nil
}

// findNode returns an empty node if a key is missing.
func findNode(node *yaml.Node, path ...string) *yaml.Node {
	if node.Alias != nil {
		node = node.Alias
	}
	if len(path) == 0 {
		return node
	}
	for i := 0; node.Kind == yaml.MappingNode && i+1 < len(node.Content); i += 2 {
		if node.Content[i].Value == path[0] {
			return findNode(node.Content[i+1], path[1:]...)
		}
	}
	return &yaml.Node{}
}

// listAnnotations returns the mappings of the workload and of its pods.
func (m manifest) listAnnotations() []*yaml.Node {
	return []*yaml.Node{findNode(m.node, "metadata", "annotations"), findNode(m.node, "spec", "template", "metadata", "annotations")}
}

// findAnnotation returns an empty node if there is none.
func (m manifest) findAnnotation(name string) *yaml.Node {
	for _, annotations := range m.listAnnotations() {
		if value := findNode(annotations, name); value.Line > 0 {
			return value
		}
	}
	return &yaml.Node{}
}

// lister lets the code that reads a cluster read one manifest. It can only list.
type lister struct {
	dynamic.NamespaceableResourceInterface
	manifest  manifest
	resource  schema.GroupVersionResource
	namespace string
}

func (l lister) Resource(resource schema.GroupVersionResource) dynamic.NamespaceableResourceInterface {
	l.resource = resource
	return l
}

func (l lister) Namespace(namespace string) dynamic.ResourceInterface {
	l.namespace = namespace
	return l
}

func (l lister) List(context.Context, metav1.ListOptions) (*unstructured.UnstructuredList, error) {
	list := &unstructured.UnstructuredList{}
	isInNamespace := l.namespace == "" || l.namespace == l.manifest.object.GetNamespace()
	if isInNamespace && l.resource == l.manifest.kind.Resource {
		list.Items = append(list.Items, *l.manifest.object)
	}
	return list, nil
}
