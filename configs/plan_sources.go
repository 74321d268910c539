package configs

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/internal/planorigin"
)

// planValue is the smallest part of a plan that one file or section can decide, such as the max of one rule.
type planValue struct {
	path []string // a rule's begins with "rule" and its name
	// table and key lead to its position.
	table strict.Table
	key   string
	value any // as TOML decodes it
}

func (v planValue) String() string { return strings.Join(v.path, ".") }

// listPlanValues splits a table as mergePlanWithTemplate does. It reports no problems.
func listPlanValues(t strict.Table) (values []planValue) {
	for _, key := range t.Keys() {
		below, isTable := t.Values()[key].(map[string]any)
		switch {
		case key == "rule" && isListOfTables(t.Values()[key]):
			for _, rule := range t.TableArray(key) {
				values = append(values, listRuleValues(rule)...)
			}
		case isTable && slices.Contains(tablesMergedByKey, key):
			for _, name := range slices.Sorted(maps.Keys(below)) {
				values = append(values, planValue{[]string{key, name}, t, key + "." + name, below[name]})
			}
		default:
			values = append(values, planValue{[]string{key}, t, key, t.Values()[key]})
		}
	}
	return values
}

func isListOfTables(value any) bool {
	if list, isList := value.([]any); isList {
		return len(list) > 0 && !slices.ContainsFunc(list, func(item any) bool {
			_, isTable := item.(map[string]any)
			return !isTable
		})
	}
	_, isTables := value.([]map[string]any)
	return isTables
}

// listRuleValues leaves out the name, which is in the path.
func listRuleValues(rule strict.Table) (values []planValue) {
	for _, key := range rule.WithoutKeys("name").Keys() {
		values = append(values, planValue{[]string{"rule", nameOfRuleTable(rule), key}, rule, key, rule.Values()[key]})
	}
	return values
}

// planLayer is a table that a plan is merged from.
type planLayer struct {
	name  string
	table strict.Table
}

// addLayer is called for the strongest first.
func (l *planLoader) addLayer(name string, t strict.Table) {
	l.layers = append(l.layers, planLayer{name, t})
}

// listSources gives each value to the first layer that has it. merged is the plan before its preset has added rules.
func (l *planLoader) listSources(merged strict.Table) (sources []planorigin.Source) {
	if !l.componentCatalog.KeepsSources {
		return nil
	}
	isOpen := map[string]bool{}
	for _, v := range listPlanValues(merged) {
		isOpen[v.String()] = true
	}
	layers := l.layers
	if d := l.daemonConfig; d != nil && d.source != nil {
		root := d.source.RootTable()
		company := strict.Table{}.WithSubtable("notify", root.Subtable("notify"))
		layers = append(slices.Clip(layers), planLayer{"[defaults]", root.Subtable("defaults")}, planLayer{"[notify]", company})
	}
	isTaken := map[string]bool{}
	for i, layer := range layers {
		source := planorigin.Source{Name: layer.name}
		for _, v := range listPlanValues(layer.table) {
			key, isFallback := v.String(), i >= len(l.layers)
			isFallbackInForce := isFallback && l.usesFallback(v, merged)
			if !isTaken[key] && (isOpen[key] || isFallbackInForce) {
				source.Keys, isTaken[key] = append(source.Keys, key), true
			}
		}
		if len(source.Keys) > 0 {
			sources = append(sources, source)
		}
	}
	return sources
}

// usesFallback reports whether a value of [defaults] or [notify] is in force.
func (l *planLoader) usesFallback(v planValue, merged strict.Table) bool {
	n := l.resolvedPlan.NotificationChannels
	switch v.path[0] {
	case "notify":
		return len(map[string][]string{"page": n.PagingChannels, "chat": n.ChatChannels, "stakeholders": n.StakeholderChannels}[cmp.Or(v.path[1:]...)]) > 0
	case "select":
		isReplaced := slices.Contains(versionSelectionKeys, cmp.Or(v.path[1:]...)) && l.definesVersionSelection()
		return !isReplaced
	}
	return !merged.HasKey(v.path[0])
}
