package configs

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// workloadBlock is one [workloads.NAME].
type workloadBlock struct {
	Namespaces []string          `toml:"namespaces" doc:"Namespaces of the workloads. Default: all that the source follows."`
	Labels     map[string]string `toml:"labels" doc:"Labels that a workload must have."`
	Template   string            `toml:"template" doc:"The [template.NAME] of their plans. Without one, they only notify."`
	Templates  []string          `toml:"templates" doc:"Other templates that the annotation bakewatch.dev/template may choose."`
	OwnerLabel string            `toml:"owner_label" doc:"Label with the owner. If a workload lacks it, the owner is its namespace. In a team's namespace, the owner is that team."`
	Source     string            `toml:"source" doc:"An [events.NAME] with use = \"kubernetes\". Default: the only one."`
	Executor   string            `toml:"executor" doc:"The [executor.NAME] for that cluster. It replaces the templates' kubernetes executor. Default: the only one."`
	KeysToSet  []string          `toml:"may_set" doc:"Keys that a workload may set in its annotation bakewatch.dev/plan, such as \"bake\", \"rule.latency.max\" or \"rule.*.max\". A name includes all keys below it. Default: none."`

	name   string
	source *eventsource.Source
}

func workloadBlockDefaults() workloadBlock { return workloadBlock{OwnerLabel: "team"} }

// loadWorkloadSections puts the most specific block first.
func (d *DaemonConfig) loadWorkloadSections(root strict.Table, c ComponentCatalog) {
	tables := root.TablesByName("workloads")
	for _, name := range slices.Sorted(maps.Keys(tables)) {
		t, b := tables[name], workloadBlockDefaults()
		t.Decode(&b)
		b.name = name
		renameKeysToSet(b.KeysToSet)
		checkKeysToSet(t, b.KeysToSet)
		d.findClusterOfBlock(t, &b)
		for i, template := range b.Templates {
			d.tryTemplate(t, fmt.Sprint("templates.", i), template, b, c)
		}
		d.tryTemplate(t, "template", b.Template, b, c)
		for _, owner := range d.listTeams(func(t *team) bool { return t.Template != "" && len(t.Namespaces) > 0 }) {
			d.tryTemplate(d.teams[owner].section, "template", d.teams[owner].Template, b, c)
		}
		d.workloadBlocks = append(d.workloadBlocks, b)
	}
	slices.SortStableFunc(d.workloadBlocks, func(a, b workloadBlock) int {
		return cmp.Or(min(len(b.Namespaces), 1)-min(len(a.Namespaces), 1), len(b.Labels)-len(a.Labels), len(a.Namespaces)-len(b.Namespaces))
	})
}

func (d *DaemonConfig) findClusterOfBlock(t strict.Table, b *workloadBlock) {
	sources := map[string]*eventsource.Source{}
	for _, source := range d.Events.ClusterSources {
		sources[source.Name] = source
	}
	if len(d.workloadFinders) > 0 || b.Executor != "" {
		b.Executor = chooseClusterSection(t, "executor", "executor", d.workloadFinders)
	}
	b.Source = chooseClusterSection(t, "source", "events", sources)
	if b.source = sources[b.Source]; b.source == nil {
		return
	}
	if len(sources) > 1 && b.Executor != "" && !t.HasKey("executor") {
		t.AddError("executor", "executor is required, because there are several clusters", "name the one for [events."+b.Source+"]")
	}
	addErrorIfListEmpty(t, "namespaces")
	for i, namespace := range b.Namespaces {
		if key := fmt.Sprint("namespaces.", i); !namespacePattern.MatchString(namespace) {
			t.AddError(key, fmt.Sprintf("%q is not the name of a namespace", strict.ShortenText(namespace)), "for all namespaces, leave the key out")
		} else if !listMatcherCovers(b.source.Namespaces, []string{namespace}) {
			t.AddError(key, fmt.Sprintf("[events.%s] doesn't follow the namespace %q", b.Source, namespace), "add it to namespaces there")
		}
	}
}

func chooseClusterSection[T any](t strict.Table, key, section string, known map[string]T) string {
	name, names := t.StringOrEmpty(key), slices.Sorted(maps.Keys(known))
	if name == "" && len(names) == 1 {
		return names[0]
	}
	if !slices.Contains(names, name) {
		t.AddError(key, fmt.Sprintf(`%s must name an [%s.NAME] with use = "kubernetes"`, key, section), "the file has "+cmp.Or(rules.JoinAnd(names), "none, so add one"))
	}
	return name
}

// tryTemplate finds the mistakes that every workload's plan would have, so that they reject the file instead.
func (d *DaemonConfig) tryTemplate(t strict.Table, key, name string, b workloadBlock, c ComponentCatalog) {
	if _, known := d.templates[name]; !known && name != "" {
		t.AddError(key, fmt.Sprintf("there is no [template.%s]", strict.ShortenText(name)), strict.DidYouMeanHint(name, slices.Sorted(maps.Keys(d.templates))))
	}
	if t.FileErrorCount() > 0 {
		return
	}
	trial, w := *d, Workload{Kind: "Deployment", Namespace: "default", Name: "example", Template: name}
	trial.reserved, trial.Events.ClusterSources = reservations{}, []*eventsource.Source{{}} // these may not allow its name
	trial.teams, b.Templates = nil, []string{name}
	var problems Problems
	for _, owner := range append(slices.Sorted(maps.Keys(d.VoterGroups)), "") { // it may be the group that is asked
		w.Labels = map[string]string{b.OwnerLabel: owner}
		if _, problems = trial.loadWorkloadPlan(b, w, c); !problems.HasErrors() {
			return
		}
	}
	for _, p := range problems.WithoutWarnings() {
		t.AddError(key, "the workloads' plans would be invalid: "+p.Message, p.Hint)
	}
}

// DerivesPlans reports whether a [workloads.NAME] is about the source of events, or about any if it is "".
func (d *DaemonConfig) DerivesPlans(source string) bool {
	return slices.ContainsFunc(d.workloadBlocks, func(b workloadBlock) bool { return source == "" || b.Source == source })
}

// SelectWorkload returns the lane of a workload, and the Prometheus to ask about it, if any. The lane is zero if no
// block selects the workload.
func (d *DaemonConfig) SelectWorkload(w Workload) (lane rules.LaneID, prometheus string) {
	b, isSelected := d.findBlock(w)
	if !isSelected {
		return lane, ""
	}
	for name := range d.PrometheusServers {
		prometheus = name // with several, the loader requires a source
	}
	return d.laneOfWorkload(b, w), cmp.Or(d.templates[d.templateOfWorkload(b, w)].StringOrEmpty("source"), d.PlanDefaults.PrometheusName, prometheus)
}

func (d *DaemonConfig) findBlock(w Workload) (workloadBlock, bool) {
	for _, b := range d.workloadBlocks {
		selects := b.Source == w.Source && isEmptyOrAnyGlobMatches(b.Namespaces, w.Namespace) && isEmptyOrAnyGlobMatches(b.source.Namespaces, w.Namespace)
		for name, wanted := range b.Labels {
			value, isSet := w.Labels[name]
			selects = selects && isSet && value == wanted
		}
		if selects {
			return b, true
		}
	}
	return workloadBlock{}, false
}

func (d *DaemonConfig) templateOfWorkload(b workloadBlock, w Workload) string {
	if w.Template != "" && slices.Contains(b.Templates, w.Template) {
		return w.Template
	}
	return d.usualTemplateOfWorkload(b, w)
}

func (d *DaemonConfig) usualTemplateOfWorkload(b workloadBlock, w Workload) string {
	owner, _ := d.chooseOwnerOfWorkload(b, w)
	if t := d.teams[owner]; t != nil {
		return cmp.Or(t.Template, b.Template)
	}
	return b.Template
}

// laneOfWorkload reads no label or annotation and looks at no other workload. So none of them can take a name or leave a policy.
func (d *DaemonConfig) laneOfWorkload(b workloadBlock, w Workload) rules.LaneID {
	lane := rules.LaneID{Service: w.Name + "." + w.Namespace, Environment: d.guessEnvironmentOfNamespace(w.Namespace)}
	switch stated, _ := d.templates[b.Template].Values()["environments"].([]any); {
	case len(stated) == 1:
		lane.Environment = fmt.Sprint(stated[0])
	case len(b.source.Environments) == 1 && rules.IsValidName(b.source.Environments[0]):
		lane.Environment = b.source.Environments[0]
	case slices.Contains(d.KnownEnvironments, w.Namespace):
		lane.Environment = w.Namespace
	}
	return lane
}

// derivedFolder begins the File of derived plans, which is workloads/SOURCE/NAMESPACE/NAME.
const derivedFolder = "workloads/"

// guessDerivedFile keeps a workload under its policies where its plan isn't known. It returns "" for other services.
func (d *DaemonConfig) guessDerivedFile(service string) string {
	for _, b := range d.workloadBlocks {
		if dot := strings.LastIndex(service, "."); dot > 0 && isEmptyOrAnyGlobMatches(b.Namespaces, service[dot+1:]) {
			return derivedFolder + b.Source + "/" + service[dot+1:] + "/" + service[:dot]
		}
	}
	return ""
}

// WorkloadNameOf returns "" unless the plan is derived.
func WorkloadNameOf(p rules.Plan) string {
	if rest, ok := strings.CutPrefix(p.File, derivedFolder); ok {
		if parts := strings.Split(rest, "/"); len(parts) > 2 && p.Service == parts[len(parts)-1]+"."+parts[len(parts)-2] {
			return parts[len(parts)-1]
		}
	}
	return ""
}

// WithDerivedPlans returns a copy that has these plans too. One that was fitted to its workload replaces that of its file.
func (s LoadedConfig) WithDerivedPlans(plans []rules.Plan) LoadedConfig {
	if len(plans) > 0 {
		replaced := mapFilesToPlanHashes(plans)
		kept := slices.DeleteFunc(slices.Clone(s.PlansInForce), func(p rules.Plan) bool { return replaced[p.File] != "" })
		s.PlansInForce = append(kept, plans...)
		s.indexPlans()
	}
	return s
}
