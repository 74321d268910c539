package manifests

import (
	"fmt"

	"go.yaml.in/yaml/v3"
)

// valueDecoder replaces Node.Decode, which compares each key of a map with all others. It holds the anchors that it is inside of.
type valueDecoder map[*yaml.Node]bool

func (d valueDecoder) decode(node *yaml.Node) (value any, err error) {
	node = findNode(node)
	if d[node] {
		return nil, fmt.Errorf("line %d: the anchor %.128s contains itself", node.Line, node.Anchor)
	}
	if node.Anchor != "" {
		d[node] = true
		defer delete(d, node)
	}
	switch {
	case node.Kind == yaml.MappingNode:
		return d.decodeMap(node)
	case node.Kind == yaml.SequenceNode:
		return d.decodeList(node)
	case node.Tag == "!!str":
		return node.Value, nil
	}
	if err := node.Decode(&value); err != nil {
		return nil, fmt.Errorf("line %d: %w", node.Line, err)
	}
	return value, nil
}

func (d valueDecoder) decodeList(node *yaml.Node) (list []any, err error) {
	list = make([]any, len(node.Content))
	for i, item := range node.Content {
		list[i], err = d.decode(item)
		if err != nil {
			return nil, err
		}
	}
	return list, nil
}

func (d valueDecoder) decodeMap(node *yaml.Node) (map[string]any, error) {
	values := make(map[string]any, len(node.Content)/2)
	mergeLine := 0
	for i := 0; i+1 < len(node.Content); i += 2 {
		key, line := findNode(node.Content[i]), node.Content[i].Line
		if key.Kind != yaml.ScalarNode {
			return nil, fmt.Errorf("line %d: a key can't be a map or a list", line)
		}
		if _, isSet := values[key.Value]; isSet {
			return nil, fmt.Errorf("line %d: the key %.128q is already defined", line, key.Value)
		}
		if key.Tag == "!!merge" && key.Value == mergeKey {
			mergeLine = line
		}
		value, err := d.decode(node.Content[i+1])
		if err != nil {
			return nil, err
		}
		values[key.Value] = value
	}
	if mergeLine == 0 {
		return values, nil
	}
	return values, applyMergeKey(values, mergeLine)
}

const mergeKey = "<<"

// applyMergeKey replaces that key by the entries of its maps. The own keys win, and then those of the first map.
func applyMergeKey(values map[string]any, line int) error {
	sources, isList := values[mergeKey].([]any)
	if !isList {
		sources = []any{values[mergeKey]}
	}
	delete(values, mergeKey)
	for _, source := range sources {
		entries, isMap := source.(map[string]any)
		if !isMap {
			return fmt.Errorf("line %d: %s needs a map, or a list of maps", line, mergeKey)
		}
		for key, value := range entries {
			if _, isSet := values[key]; !isSet {
				values[key] = value
			}
		}
	}
	return nil
}
