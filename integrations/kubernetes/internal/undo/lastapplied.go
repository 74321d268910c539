package undo

import (
	"fmt"
	"maps"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/util/json"
)

const (
	lastAppliedAnnotation = "kubectl.kubernetes.io/last-applied-configuration"
	maxAnnotationBytes    = 250 << 10 // of all together; the API server refuses 256 KiB
)

// UpdateLastApplied repeats a change of an object in the annotation of client-side `kubectl apply` and Argo CD.
// They only remove what it lists. What others have set stays out of it.
func UpdateLastApplied(annotations map[string]string, from, to map[string]any) {
	var applied map[string]any
	old := annotations[lastAppliedAnnotation]
	if json.Unmarshal([]byte(old), &applied) != nil || applied == nil {
		return
	}
	text, err := json.Marshal(repeatChange(applied, from, to))
	if err == nil && len(fmt.Sprint(annotations))-len(old)+len(text) < maxAnnotationBytes {
		annotations[lastAppliedAnnotation] = string(text) + "\n"
	}
}

// repeatChange takes and returns JSON values, with nil for none.
func repeatChange(applied, from, to any) any {
	if reflect.DeepEqual(from, to) {
		return applied
	}
	old, _ := splitValue(from)
	wanted, order := splitValue(to)
	switch {
	case applied == nil && from != nil && (old == nil || len(ListAdded(from, to)) == 0):
		return nil
	case old == nil || wanted == nil:
		return to
	}
	parts := map[string]any{}
	listed, _ := splitValue(applied)
	maps.Copy(parts, listed)
	maps.DeleteFunc(parts, func(name string, _ any) bool { return old[name] != nil && wanted[name] == nil })
	items := []any{}
	_, isList := to.([]any)
	for _, name := range order {
		if isList && parts[name] == nil && old[name] != nil {
			continue // another's item
		}
		if part := repeatChange(parts[name], old[name], wanted[name]); part != nil {
			parts[name], items = part, append(items, part)
		}
	}
	if isList {
		return items
	}
	return parts
}

// ListAdded returns the paths that only the second JSON value has.
func ListAdded(from, to any) (paths []string) {
	old, _ := splitValue(from)
	wanted, order := splitValue(to)
	for _, name := range order {
		below := ListAdded(old[name], wanted[name])
		if _, isList := wanted[name].([]any); old[name] == nil && wanted[name] != nil && (!isList || below == nil) {
			paths = append(paths, name)
			continue
		}
		for _, path := range below {
			paths = append(paths, name+"."+path)
		}
	}
	return paths
}

// mergeKeys identify the items of a pod template's lists. The first that an item has counts.
var mergeKeys = []string{"mountPath", "devicePath", "containerPort", "ip", "topologyKey", "name"}

// splitValue returns the parts of a map, or of a list whose items have keys. For other values it returns nil.
func splitValue(value any) (parts map[string]any, order []string) {
	items, isList := value.([]any)
	if !isList {
		parts, _ = value.(map[string]any)
		return parts, slices.Sorted(maps.Keys(parts))
	}
	parts = map[string]any{}
	for _, item := range items {
		fields, _ := item.(map[string]any)
		i := slices.IndexFunc(mergeKeys, func(key string) bool { return fields[key] != nil })
		if i < 0 {
			return nil, nil
		}
		name := fmt.Sprint(fields[mergeKeys[i]])
		for parts[name] != nil { // such as one port for TCP and UDP
			name += "'"
		}
		parts[name], order = item, append(order, name)
	}
	return parts, order
}
