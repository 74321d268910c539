package edits

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// MaxDifferences bounds an event. A message names fewer.
const MaxDifferences = 20

// ListDifferences names the keys, variables, arguments and resources that a release changes. It returns no value, because any
// may be a secret. The old template is nil if it is unknown.
func ListDifferences(before, after workload.Template, edits []Edit) (all []string) {
	for _, e := range edits {
		if len(e.Keys) == 0 {
			all = append(all, "the ConfigMap "+e.Name)
		}
		for _, key := range e.Keys {
			all = append(all, "the key "+key+" of the ConfigMap "+e.Name)
		}
	}
	old := listContainers(before)
	for _, container := range listContainers(after) {
		i := slices.IndexFunc(old, func(c map[string]any) bool { return nameOf(c) == nameOf(container) })
		if i < 0 {
			continue
		}
		for _, name := range listChanged(listSettings(old[i]), listSettings(container)) {
			if !slices.Contains(all, name) {
				all = append(all, name)
			}
		}
	}
	return all[:min(len(all), MaxDifferences)]
}

// settings has a text that stands for each value, by the words for the setting.
type settings map[string]string

func listChanged(before, after settings) []string {
	both := maps.Clone(before)
	maps.Copy(both, after)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(both)), func(name string) bool { return before[name] == after[name] })
}

func listSettings(container map[string]any) settings {
	all := settings{}
	for _, variable := range listObjects(container, "env") {
		if name := nameOf(variable); !strings.HasPrefix(name, reloaderPrefix) {
			all[fmt.Sprintf("the variable %.64s", name)] += hashValue(variable)
		}
	}
	for _, source := range listObjects(container, "envFrom") {
		all["the sources of variables"] += hashValue(source)
	}
	for _, bound := range []string{"limit", "request"} {
		value, _, _ := unstructured.NestedFieldNoCopy(container, "resources", bound+"s")
		amounts, _ := value.(map[string]any)
		for resource, amount := range amounts {
			all[fmt.Sprintf("the %.64s %s", resource, bound)] = hashValue(map[string]any{"resources": map[string]any{resource: amount}})
		}
	}
	for _, probe := range []string{"liveness", "readiness", "startup"} {
		if value, isSet := container[probe+"Probe"].(map[string]any); isSet {
			all["the "+probe+" probe"] = hashValue(value)
		}
	}
	command, _, _ := unstructured.NestedStringSlice(container, "command")
	arguments, _, _ := unstructured.NestedStringSlice(container, "args")
	all.addArguments(slices.Concat(command, arguments))
	return all
}

// hashValue is blind to the defaults that the API server fills in, and to the spelling of amounts.
func hashValue(value map[string]any) string { return workload.Template(value).Hash() }

// optionName matches --name, --name=, -n, and -Dname=. In -pSECRET, nothing shows where the name ends.
var optionName = regexp.MustCompile(`^(?:(--[a-z][a-zA-Z0-9._-]{0,47})(?:=|$)|(-[a-zA-Z])$|(-D?[a-z][a-z._-]{0,47})=[^=])`)

// addArguments counts a word as the value of an option without one that it follows. All other words are only "the arguments".
func (s settings) addArguments(words []string) {
	const positional = "the arguments"
	owner := positional
	mayBeOption := true
	for _, word := range words {
		match := optionName.FindStringSubmatch(word)
		isValue := match == nil || !mayBeOption
		mayBeOption = mayBeOption && word != "--"
		if isValue {
			s[owner] += fmt.Sprintf("%q", word)
			owner = positional
			continue
		}
		name := match[1] + match[2] + match[3]
		s["the argument "+name] += fmt.Sprintf("%q", word)
		owner = positional
		if name == word {
			owner = "the argument " + name
		}
	}
}
