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

func (d *DaemonConfig) loadReserveSections(root strict.Table) {
	d.reserved = reservations{reservedNames{}, reservedNames{}, reservedNames{}}
	executors := slices.Sorted(maps.Keys(d.Executors))
	for _, t := range root.TableArray("reserve") {
		var r reservation
		t.Decode(&r)
		if !t.HasKey("plans") || len(r.Services)+len(r.Executors)+len(r.Namespaces) == 0 {
			t.AddError("", "nothing is reserved", "set plans, and services, executors or namespaces")
		}
		files := d.newPlanSelector(t, r.PlanGlobs, r.Services).planGlobs
		checkNameGlobs(t, "namespaces", r.Namespaces)
		for i, glob := range r.Executors {
			if !slices.ContainsFunc(executors, func(name string) bool { return isEmptyOrAnyGlobMatches([]string{glob}, name) }) {
				t.AddError(fmt.Sprint("executors.", i), fmt.Sprintf("executors: there is no [executor.%s]", strict.ShortenText(glob)), strict.DidYouMeanHint(glob, executors))
			}
		}
		d.reserved.services.add(r.Services, files)
		d.reserved.executors.add(r.Executors, files)
		d.reserved.namespaces.add(r.Namespaces, files)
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
	const text = "%s %q is reserved for other plans"
	if !d.reserved.services.allows(p.Service, p.File) {
		return "service", fmt.Sprintf(text, "the service", p.Service)
	}
	for _, name := range listAliasedServices(p, slices.Sorted(maps.Keys(d.reserved.services))) {
		if !d.reserved.services.allows(name, p.File) {
			return "aliases", fmt.Sprintf("an alias matches %q, which is reserved for other plans", strict.ShortenText(name))
		}
	}
	for _, use := range d.listExecutorUses(p) {
		if !d.reserved.executors.allows(use.executor, p.File) {
			return use.key, fmt.Sprintf(text, "the executor", use.executor)
		}
		if use.workload != "" && !d.reserved.namespaces.allows(use.namespace, p.File) {
			return use.key, fmt.Sprintf(text, "the namespace", use.namespace)
		}
	}
	return "", ""
}
