package configs

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/internal/planorigin"
)

// keysFixedForWorkloads give a workload its name, its metrics and its rollback, or bring it under policies.
var keysFixedForWorkloads = []string{"service", "owner", "aliases", "extends", "environments", "tier", "labels", "preset", "source", "select", "discover", "rollback"}

// checkKeysToSet refuses names that could never match.
func checkKeysToSet(t strict.Table, names []string) {
	known := slices.Sorted(maps.Keys(schemaProperties(strict.GenerateSchema(&planFileContent{}))))
	known = slices.DeleteFunc(known, func(key string) bool { return slices.Contains(keysFixedForWorkloads, key) })
	for i, name := range names {
		key, path := fmt.Sprint("may_set.", i), strings.Split(name, ".")
		switch {
		case slices.Contains(keysFixedForWorkloads, path[0]), readsLocalData(path[len(path)-1]):
			t.AddError(key, fmt.Sprintf("may_set: no workload may set %q", strict.ShortenText(name)), "remove it, and give such a workload another template or a plan file")
		case inPlan.hasKey(name), path[0] == "rule" && inRule.hasKey(path[len(path)-1]):
			t.AddNote(key, fmt.Sprintf("may_set: %s has no effect", strict.ShortenText(name)), "remove it")
		case !slices.Contains(known, path[0]):
			t.AddError(key, fmt.Sprintf("may_set: %q is not a key of a plan", strict.ShortenText(name)), cmp.Or(strict.DidYouMeanHint(path[0], known), `write it like "bake" or "rule.latency.max"`))
		}
	}
}

func readsLocalData(key string) bool {
	return key == "load_test" || strings.HasSuffix(key, "_file") || strings.HasSuffix(key, "_env")
}

// findLocalDataKey looks at any depth. It returns "" if there is none.
func findLocalDataKey(key string, value any) (found string) {
	if readsLocalData(key) {
		return key
	}
	switch value := value.(type) {
	case map[string]any:
		for name, below := range value {
			found = max(found, findLocalDataKey(name, below))
		}
	case []map[string]any:
		for _, item := range value {
			found = max(found, findLocalDataKey("", item))
		}
	case []any:
		for _, item := range value {
			found = max(found, findLocalDataKey("", item))
		}
	}
	return found
}

// maySet takes a name for all that is below it, and * for any one word.
func (b workloadBlock) maySet(path []string) bool {
	return slices.ContainsFunc(b.KeysToSet, func(name string) bool {
		allowed := strings.Split(name, ".")
		return len(allowed) <= len(path) && matchesKeyToSet(allowed, path[:len(allowed)])
	})
}

func matchesKeyToSet(allowed, path []string) bool {
	return slices.EqualFunc(allowed, path, func(want, word string) bool { return want == "*" || want == word })
}

// wildcardRuleKey is "rule.*" copied from may_set to the start of a line.
var wildcardRuleKey = regexp.MustCompile(`(?m)^[ \t\["']*rule\.["']?\*`)

// parseAnnotation returns the file that a derived plan begins with. It is empty without an annotation.
func parseAnnotation(path, text string) (file *strict.TOMLFile, ok bool) {
	if len(text) > planorigin.MaxAnnotationBytes {
		return &strict.TOMLFile{Problems: Problems{{
			File: path, Line: 1, Column: 1, Message: fmt.Sprintf("it is longer than %d KiB", planorigin.MaxAnnotationBytes>>10), Hint: "set only the keys that differ from the template",
		}}}, false
	}
	if at := wildcardRuleKey.FindStringIndex(text); at != nil {
		return &strict.TOMLFile{Problems: Problems{{
			File: path, Line: 1 + strings.Count(text[:at[0]], "\n"), Column: 1, Message: "* only works in may_set", Hint: `name the rule, as in rule.latency.max = "2s"`,
		}}}, false
	}
	file, ok = strict.ParseTOMLFileContent(path, []byte(text))
	updatePlanKeys(file.RootTable())
	file.RootTable().VisitTables("rule.*", inRule.dropKeys) // as in rule.NAME.KEY
	return file, ok
}

// withRulesAsList reads rule.NAME.KEY, as may_set spells it, and a single [rule] as [[rule]]. Other values stay as they are.
func (l *workloadLoader) withRulesAsList(annotation, template strict.Table) strict.Table {
	values, _ := annotation.Values()["rule"].(map[string]any)
	if len(values) == 0 {
		return annotation
	}
	all := annotation.Subtable("rule")
	if nameOfRuleTable(all) != "" {
		return annotation.WithTableArray("rule", []strict.Table{all})
	}
	var list []strict.Table
	for _, name := range all.Keys() {
		if _, isTable := values[name].(map[string]any); !isTable {
			annotation.AddError("rule", fmt.Sprintf("rule.%s must be a rule's name with one of its keys", strict.ShortenText(name)), ruleSpellingHint)
			return annotation.WithoutKeys("rule")
		}
		rule := all.Subtable(name)
		named := rule.WithDefaultAtKey("name", name, "")
		_, isKind := findKind(l.componentCatalog.RuleKinds, name)
		isInherited := slices.ContainsFunc(template.TableArray("rule"), func(t strict.Table) bool { return nameOfRuleTable(t) == name })
		if isKind && !isInherited {
			named = named.WithDefaultAtKey("kind", name, "")
		}
		list = append(list, rule.Extending(named))
	}
	return annotation.WithTableArray("rule", list)
}

const ruleSpellingHint = `write it like rule.latency.max = "2s", or as [[rule]] with kind = "latency" and max = "2s"`

// checkAnnotationKeys comes before anything is decoded. It returns what the annotation sets, as one line.
func (l *workloadLoader) checkAnnotationKeys(annotation, template strict.Table) string {
	var changes []string
	for _, v := range listPlanValues(annotation) {
		switch local := findLocalDataKey(v.path[len(v.path)-1], v.value); {
		case onlyNamesRule(v, template):
		case local != "":
			v.table.AddError(v.key, fmt.Sprintf("%s would read a file or an environment variable", strict.ShortenText(local)), "remove it")
		case slices.Contains(keysFixedForWorkloads, v.path[0]):
			v.table.AddError(v.key, v.path[0]+" can't be set by a workload", "remove it, or write a plan file")
		case !l.block.maySet(v.path):
			v.table.AddError(v.key, strict.ShortenText(v.String())+" is not among the keys that a workload may set", l.block.explainRefusal(v))
		default:
			changes = append(changes, v.String()+" = "+formatOptionValue(v.value))
		}
	}
	for _, rule := range annotation.TableArray("rule") {
		if len(rule.WithoutKeys("name", "kind").Keys()) == 0 && !l.block.maySet([]string{"rule", nameOfRuleTable(rule), "kind"}) {
			rule.AddError("", "the rule sets no key", "remove it")
		}
	}
	return fmt.Sprintf("%.*s", maxChangesLength, strings.Join(changes, ", "))
}

// maxChangesLength keeps the sentence about the changes within a line of a page.
const maxChangesLength = 150

// onlyNamesRule is false for a kind that would put another rule in the place of the template's.
func onlyNamesRule(v planValue, template strict.Table) bool {
	if v.path[0] != "rule" || v.key != "kind" {
		return false
	}
	kind := v.path[1]
	for _, inherited := range template.TableArray("rule") {
		if nameOfRuleTable(inherited) == v.path[1] {
			kind = inherited.StringOrEmpty("kind")
		}
	}
	return v.value == kind
}

// explainRefusal says what to write if may_set seems to allow the key, and else lists what it allows.
func (b workloadBlock) explainRefusal(v planValue) string {
	key := v.String()
	part := slices.IndexFunc(b.KeysToSet, func(name string) bool {
		words := strings.Split(name, ".")
		return len(words) > len(v.path) && matchesKeyToSet(words[:len(v.path)], v.path)
	})
	switch {
	case b.maySet(strings.Split(key, ".")):
		return "write it without quotes: " + strict.ShortenText(key+" = "+formatOptionValue(v.value))
	case part < 0, slices.Contains(tablesMergedByKey, key):
		return b.describeKeysToSet()
	case key == "rule":
		return ruleSpellingHint
	}
	return fmt.Sprintf("it can only be set as a whole, so may_set in [workloads.%s] needs %q instead of %q", b.name, strict.ShortenText(key), b.KeysToSet[part])
}

func (b workloadBlock) describeKeysToSet() string {
	if len(b.KeysToSet) == 0 {
		return fmt.Sprintf("none are, until may_set in [workloads.%s] lists them", b.name)
	}
	return fmt.Sprintf("may_set in [workloads.%s] has %s", b.name, strings.Join(b.KeysToSet, ", "))
}
