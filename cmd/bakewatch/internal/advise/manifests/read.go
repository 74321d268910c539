package manifests

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

var workloadKinds = []workload.Kind{workload.Deployment, workload.StatefulSet, workload.DaemonSet, workload.ArgoRollout}

// manifest is a workload, with the positions of its keys.
type manifest struct {
	kind   workload.Kind
	object *unstructured.Unstructured
	node   *yaml.Node
}

func isWorkloadKind(name string) bool {
	return slices.ContainsFunc(workloadKinds, func(kind workload.Kind) bool { return kind.Name == name })
}

// readWorkloads hands over one workload at a time. It skips other objects, and looks into lists such as those of kubectl get.
func (f File) readWorkloads(use func(manifest)) error {
	decoder := yaml.NewDecoder(applyCuts(f.text, f.cuts))
	for {
		var document yaml.Node
		err := decoder.Decode(&document)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		objects := document.Content
		if len(objects) == 1 && strings.HasSuffix(findNode(objects[0], "kind").Value, "List") {
			objects = findNode(objects[0], "items").Content
		}
		for _, node := range objects {
			if err := useIfWorkload(node, use); err != nil {
				return err
			}
		}
	}
}

func useIfWorkload(node *yaml.Node, use func(manifest)) error {
	for _, kind := range workloadKinds {
		if findNode(node, "kind").Value != kind.Name || !strings.HasPrefix(findNode(node, "apiVersion").Value, kind.Resource.Group+"/") {
			continue
		}
		values, err := valueDecoder{}.decode(node)
		if err != nil {
			return err
		}
		object := &unstructured.Unstructured{}
		text, err := json.Marshal(values) // so that numbers get the types that the API server's have
		if err == nil {
			err = object.UnmarshalJSON(text)
		}
		if err != nil {
			return fmt.Errorf("line %d: %w", node.Line, err)
		}
		use(manifest{kind, object, node})
	}
	return nil
}

// describeError gives an error of readWorkloads its line in the file. The parser has no field for that.
func (f File) describeError(err error) string {
	text := strings.TrimPrefix(err.Error(), "yaml: ")
	var line int
	if _, err := fmt.Sscanf(text, "line %d:", &line); err != nil {
		return text
	}
	line, _ = findOriginalPosition(f.cuts, line, 0)
	_, cause, _ := strings.Cut(text, ":")
	return fmt.Sprintf("line %d:%s", line, cause)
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
