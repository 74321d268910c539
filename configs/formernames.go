package configs

import (
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
)

// Some keys have two names. A file gets the current one as soon as it is parsed, so that templates, defaults and overrides
// meet it under either. Their fields have the tag `renamed`.

// renamedPlanKeys have the path of their table in a plan.
var renamedPlanKeys = []struct{ table, former, current string }{
	{"", "later_looks", "follow_up_checks"},
	{"", "own_signs", "error_counters"},
	{"", "weather", "reference_services"},
	{"authority", "silence", "on_timeout"},
}

func renamePlanKeys(plan strict.Table) {
	for _, key := range renamedPlanKeys {
		plan.VisitTables(key.table, func(t strict.Table) { t.RenameKey(key.former, key.current) })
	}
	plan.VisitTables("rule", renameThroughputKind)
	plan.VisitTables("ready", noteFormerGroupNames)
}

func renameDaemonKeys(root strict.Table) {
	root.VisitTables("budget", func(t strict.Table) { t.RenameKey("lane", "per_service") })
	root.VisitTables("defaults", renamePlanKeys)
	root.VisitTables("template.*", renamePlanKeys)
}

// updatePlanKeys changes a plan that has just been parsed, or a part of one.
func updatePlanKeys(plan strict.Table) {
	renamePlanKeys(plan)
	dropSettledPlanKeys(plan)
}

// NoteOutdatedKeys returns the lines of the config file that have a former name, or no effect.
func (d *DaemonConfig) NoteOutdatedKeys() Problems { return d.source.Notes.SortedWithoutDuplicates() }

// NoteOutdatedKeysOfPlan does the same for the plan's file, which it reads again.
func (d *DaemonConfig) NoteOutdatedKeysOfPlan(plan rules.Plan) Problems {
	file, _ := strict.ReadTOMLFile(d.resolvePath(plan.File))
	updatePlanKeys(file.RootTable())
	return file.Notes.SortedWithoutDuplicates()
}

// renameKeysToSet is for may_set.
func renameKeysToSet(names []string) {
	for i, name := range names {
		for _, key := range renamedPlanKeys {
			if name == strings.TrimPrefix(key.table+"."+key.former, ".") {
				names[i] = strings.TrimSuffix(name, key.former) + key.current
			}
		}
	}
}

// renameThroughputKind goes the other way, because journals and JSON have that kind as "work".
func renameThroughputKind(rule strict.Table) {
	if rule.StringOrEmpty("kind") == rules.KindWork {
		rule.AddNote("kind", rules.KindWork+" is now called "+phrase.Throughput, "write that name")
	}
	if rule.StringOrEmpty("kind") != phrase.Throughput {
		return
	}
	rule.Values()["kind"] = rules.KindWork
	if rule.StringOrEmpty("name") == phrase.Throughput {
		rule.Values()["name"] = rules.KindWork
	}
}

func noteFormerGroupNames(ready strict.Table) {
	for _, key := range []string{"block", "warn"} {
		names, _ := ready.Values()[key].([]any)
		for i, name := range names {
			if current := currentGroupNames[fmt.Sprint(name)]; current != "" {
				ready.AddNote(fmt.Sprint(key, ".", i), fmt.Sprint(name, " is now called ", current), "write that name")
			}
		}
	}
}

// withThroughputAsWork is for rules that are merged by name. An inherited rule of another kind keeps the name throughput.
func withThroughputAsWork(own, inherited []strict.Table) []strict.Table {
	isThroughput := func(t strict.Table) bool { return nameOfRuleTable(t) == phrase.Throughput }
	if slices.ContainsFunc(inherited, isThroughput) {
		return own
	}
	for i, t := range own {
		if isThroughput(t) && !t.HasKey("kind") {
			own[i] = t.WithDefaultAtKey("name", rules.KindWork, "name")
		}
	}
	return own
}

// resolveRuleNames returns the names under which the plan has these rules.
func (l *planLoader) resolveRuleNames(names []string) []string {
	names = slices.Clone(names)
	for i, name := range names {
		if !l.fileHasRuleEvenIfInvalid(name) {
			names[i] = phrase.ResolveRule(&l.resolvedPlan, name)
		}
	}
	return names
}
