package gitops

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"
)

// setting is one value in a manifest, a patch, Helm's values or a configuration file. Each of these gives it a path
// that ends alike, so it can be found in Git without rendering anything.
type setting struct {
	object string // the name of what it belongs to; empty: it may apply to anything
	path   []string
	value  string
}

// configFile is the text of a file that becomes a ConfigMap. Without a key, each line is one.
type configFile struct{ key, text string }

const maxSettingDepth = 40

var (
	assignmentPattern = regexp.MustCompile(`^([\w.-]{1,100})\s*=(.*)$`)
	containerKeys     = []string{"", "value", "data", "literals", "envs", "files"} // they differ between a source and its result
)

func (s setting) below(keys ...string) setting {
	s.path = slices.Concat(s.path, slices.DeleteFunc(keys, func(key string) bool { return slices.Contains(containerKeys, key) }))
	return s
}

// key returns the last key of the path for 0, the one before for 1, and so on.
func (s setting) key(fromEnd int) string {
	if fromEnd >= len(s.path) {
		return ""
	}
	return s.path[len(s.path)-1-fromEnd]
}

// flatten returns the settings in a value that lies at s.
func (s setting) flatten(value any) (all []setting) {
	if len(s.path) > maxSettingDepth {
		return nil
	}
	switch value := value.(type) {
	case nil:
	case map[string]any:
		return s.flattenMap(value, "")
	case []any:
		for _, item := range value {
			if name := field[string](item, "name"); name != "" && len(field[map[string]any](item)) > 1 {
				all = append(all, s.flattenMap(field[map[string]any](item), name)...)
			} else {
				all = append(all, s.flatten(item)...)
			}
		}
	case configFile:
		return s.below(value.key).flatten(value.text)
	case string:
		return s.flattenText(strings.TrimSpace(value))
	default:
		return s.flattenText(toJSON(value))
	}
	return all
}

func (s setting) flattenMap(m map[string]any, nameInList string) (all []setting) {
	if strings.HasSuffix(s.key(0), "Generator") {
		s.object = nameInList
	} else if m["kind"] != kindKustomization && m["kind"] != "Component" {
		s.object = cmp.Or(s.object, field[string](m, "target", "name"), field[string](m, "metadata", "name"))
	}
	if m["op"] != nil && m["value"] != nil { // a JSON patch
		keys := slices.DeleteFunc(strings.Split(field[string](m, "path"), "/"), func(key string) bool { return strings.Trim(key, "-0123456789") == "" })
		return s.below(keys...).flatten([]any{m["value"]})
	}
	for key, child := range m {
		if key != "name" || nameInList == "" {
			all = append(all, s.below(nameInList, key).flatten(child)...)
		}
	}
	return all
}

func (s setting) flattenText(text string) (all []setting) {
	if strings.Contains(text, ": ") || strings.Contains(text, `":`) {
		if documents, err := parseYAML(text); err == nil && len(documents) > 0 {
			return s.flatten(documents)
		}
	}
	if strings.Contains(text, "\n") {
		for line := range strings.Lines(text) {
			if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
				all = append(all, s.flatten(line)...)
			}
		}
		return all
	}
	s.value = strings.Trim(text, `"'`)
	switch assignment := assignmentPattern.FindStringSubmatch(s.value); {
	case assignment != nil:
		return s.below(assignment[1]).flatten(assignment[2])
	case s.key(0) == "image" && strings.Contains(text, ":"): // Kustomize and Helm name the tag apart
		tag, i := s.below("tag"), strings.LastIndex(text, ":")
		s.value, tag.value = text[:i], text[i+1:]
		all = append(all, tag)
	case s.key(1) == "limits" || s.key(1) == "requests":
		if quantity, err := resource.ParseQuantity(text); err == nil {
			s.value = quantity.String()
		}
	}
	return append(all, s)
}

// settingsAbout leaves out those of other objects. An overlay may have added a prefix or a suffix to a name.
func settingsAbout(names []string, all []setting) []setting {
	isOwn := map[string]bool{"": true}
	for _, name := range names {
		var longest string
		for _, s := range all {
			if len(s.object) > len(longest) && strings.Contains(name, s.object) {
				longest = s.object
			}
		}
		isOwn[longest] = true
	}
	return slices.DeleteFunc(all, func(s setting) bool { return !isOwn[s.object] })
}
