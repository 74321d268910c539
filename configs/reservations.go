package configs

import (
	"fmt"
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
)

// reservation is one [[reserve]].
type reservation struct {
	PlanGlobs  []string `toml:"plans" doc:"Globs of the plans' files. Required."`
	Services   []string `toml:"services" doc:"Names that only they may have as service or alias, or globs such as \"pay-*\"."`
	Executors  []string `toml:"executors" doc:"Executors that only they may use, or globs."`
	Namespaces []string `toml:"namespaces" doc:"Namespaces in which only they may use a kubernetes executor, or globs."`
}

// reservedNames has the globs of plan files, by the glob of the names that are reserved for them.
type reservedNames map[string][]string

type reservations struct{ services, executors, namespaces reservedNames }

func newReservations() reservations {
	return reservations{reservedNames{}, reservedNames{}, reservedNames{}}
}

func (d *DaemonConfig) loadReserveSections(root strict.Table) {
	d.reserved = newReservations()
	for _, t := range root.TableArray("reserve") {
		var r reservation
		t.Decode(&r)
		if !t.HasKey("plans") || len(r.Services)+len(r.Executors)+len(r.Namespaces) == 0 {
			t.AddError("", "nothing is reserved", "set plans, and services, executors or namespaces")
		}
		files := d.newPlanSelector(t, r.PlanGlobs, r.Services).planGlobs
		checkNameGlobs(t, "namespaces", r.Namespaces)
		d.checkExecutorGlobs(t, r.Executors)
		d.reserved.services.add(r.Services, files)
		d.reserved.executors.add(r.Executors, files)
		d.reserved.namespaces.add(r.Namespaces, files)
	}
}

func (d *DaemonConfig) checkExecutorGlobs(t strict.Table, globs []string) {
	executors := slices.Sorted(maps.Keys(d.Executors))
	for i, glob := range globs {
		if !slices.ContainsFunc(executors, func(name string) bool { return isEmptyOrAnyGlobMatches([]string{glob}, name) }) {
			t.AddError(fmt.Sprint("executors.", i), fmt.Sprintf("executors: there is no [executor.%s]", strict.ShortenText(glob)), strict.DidYouMeanHint(glob, executors))
		}
	}
}

func (r reservedNames) add(names, files []string) {
	for _, name := range names {
		r[name] = append(r[name], files...)
	}
}

func (r reservedNames) allows(name, file string) bool {
	var allowed []string
	for glob, files := range r {
		if isEmptyOrAnyGlobMatches([]string{glob}, name) {
			allowed = append(allowed, files...)
		}
	}
	return isEmptyOrAnyGlobMatches(allowed, file)
}

// findReservedUse looks at the resolved plan, so it doesn't matter where a key came from. The reason is "" if all is allowed.
func (d *DaemonConfig) findReservedUse(p rules.Plan) (key, reason string) {
	return d.findUseOf(d.reserved, p, p.File, "other plans")
}

// findUseOf takes what the reservations are held by: the plan's file, or its team.
func (d *DaemonConfig) findUseOf(reserved reservations, p rules.Plan, holder, others string) (key, reason string) {
	text := "%s %q is reserved for " + others
	if !reserved.services.allows(p.Service, holder) {
		return "service", fmt.Sprintf(text, "the service", p.Service)
	}
	for _, name := range listAliasedServices(p, slices.Sorted(maps.Keys(reserved.services))) {
		if !reserved.services.allows(name, holder) {
			return "aliases", fmt.Sprintf("an alias matches %q, which is reserved for %s", strict.ShortenText(name), others)
		}
	}
	for _, use := range d.listExecutorUses(p) {
		if !reserved.executors.allows(use.executor, holder) {
			return use.key, fmt.Sprintf(text, "the executor", use.executor)
		}
		if use.workload != "" && !reserved.namespaces.allows(use.namespace, holder) {
			return use.key, fmt.Sprintf(text, "the namespace", use.namespace)
		}
	}
	return "", ""
}
