package configs

import (
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
)

// A settled key is one that the manual of 0.6.0 shows, and that has one value left. A file loses it as soon as it is parsed.
// The table never grows: a better default replaces the old one.
type settledKey struct {
	places []settledPlace
	name   string
	value  any // as TOML decodes it
	// gone says what any other value asked for, and instead what to write for it.
	gone, instead string
}

// settledPlace is a kind of table.
type settledPlace int

const (
	inPlan settledPlace = iota // also a template, [defaults], an annotation and --set
	inRule
	inConfigFile
	inHTTP
	inSource
	inChannel
)

var settledKeys = []settledKey{
	{
		[]settledPlace{inConfigFile, inPlan},
		"edition", "2027",
		"there is only one set of defaults", "to keep a former one, write its key, as the changelog of 0.7.0 says",
	},
	{
		[]settledPlace{inConfigFile},
		"new_rules", "enforce",
		"no rule is held back as new", `to try a rule first, give it mode = "notify" in a template`,
	},
	{
		[]settledPlace{inPlan},
		"merge_rules", true,
		"a plan always keeps the default rules", `to let only some roll back, name them in rules = […] beside decide = "auto". To drop one, give it enabled = false`,
	},
	{
		[]settledPlace{inPlan},
		"max_decides", true,
		"a version that stays below max passes", `to act on a smaller regression too, add worse_by = "1.25x" to the rule`,
	},
	{
		[]settledPlace{inPlan},
		"wait_for_instances", true,
		"an early event always waits for its rollout", "to be paged sooner, set a shorter roll_out",
	},
	{
		[]settledPlace{inRule},
		"ask_without_old_scan", true,
		"all findings count if the previous version has no scan", "to count them always, set new_only = false",
	},
	{
		[]settledPlace{inSource},
		"watch_from_start", true,
		"a deployment job is watched from its start", "to choose which events count, give the source its own status",
	},
	{
		[]settledPlace{inHTTP},
		"guard_ready", true,
		"ready needs a secret if /events has one", `give the pipeline a token whose may has "read"`,
	},
	{
		[]settledPlace{inChannel},
		"name_by_severity", true,
		"each severity has its own alertname", `match alertname=~"BakewatchRollback.*" in routes and silences`,
	},
	{
		[]settledPlace{inChannel},
		"keep_outage_critical", true,
		"a major outage stays critical during its rollback", "nothing replaces it",
	},
}

func listSettledKeys(place settledPlace) []settledKey {
	return slices.DeleteFunc(slices.Clone(settledKeys), func(k settledKey) bool { return !slices.Contains(k.places, place) })
}

func (place settledPlace) hasKey(name string) bool {
	return slices.ContainsFunc(listSettledKeys(place), func(k settledKey) bool { return k.name == name })
}

// dropKeys notes a key that has its one value, and refuses any other value.
func (place settledPlace) dropKeys(t strict.Table) {
	for _, key := range listSettledKeys(place) {
		written, isSet := t.Values()[key.name]
		switch {
		case !isSet:
			continue
		case fmt.Sprint(written) == fmt.Sprint(key.value): // --set reads a year as a number
			t.AddNote(key.name, key.name+" has no effect, because "+key.gone, "remove the line")
		default:
			message := fmt.Sprintf("%s = %s is no longer possible, because %s", key.name, strict.ShortenText(formatOptionValue(written)), key.gone)
			t.AddError(key.name, message, "remove the line; "+key.instead)
		}
		delete(t.Values(), key.name)
	}
}

func dropSettledPlanKeys(plan strict.Table) {
	inPlan.dropKeys(plan)
	plan.VisitTables("rule", inRule.dropKeys)
}

func dropSettledDaemonKeys(root strict.Table) {
	inConfigFile.dropKeys(root)
	root.VisitTables("http", inHTTP.dropKeys)
	root.VisitTables("events.*", inSource.dropKeys)
	root.VisitTables("channel.*", inChannel.dropKeys)
	root.VisitTables("defaults", dropSettledPlanKeys)
	root.VisitTables("template.*", dropSettledPlanKeys)
}

// addToSchema lets the table's schema accept the one value of each key.
func (place settledPlace) addToSchema(table strict.JSONSchemaMap) strict.JSONSchemaMap {
	for _, key := range listSettledKeys(place) {
		kind := "string"
		if _, isBool := key.value.(bool); isBool {
			kind = "boolean"
		}
		schemaProperties(table)[key.name] = strict.JSONSchemaMap{"type": kind, "enum": []any{key.value}, "deprecated": true, "description": "No effect. Remove it."}
	}
	return table
}
