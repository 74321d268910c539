package configs

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/internal/planorigin"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// Workload is what a plan is derived from.
type Workload struct {
	Source, Kind, Namespace, Name string
	Labels                        map[string]string
	// These are the annotations bakewatch.dev/…, as they are written.
	Watch, Template, Reversible, Release string
	Annotations                          planorigin.Annotations
	Metrics                              WorkloadMetrics
	// AbsenceQuery is set while it is unknown whether there are metrics. It returns 1 if there are none, and else nothing.
	AbsenceQuery string
}

// WorkloadMetrics says where a workload's requests are counted. It is zero if they aren't.
type WorkloadMetrics struct {
	Preset         string         `json:"preset"`
	Errors         string         `json:"errors,omitempty"` // if the preset's selector doesn't fit
	NamespaceLabel string         `json:"namespace_label"`
	PodLabel       string         `json:"pod_label"`
	Job            string         `json:"job,omitempty"` // if several scrape the same pods
	ScrapeInterval rules.Duration `json:"scrape_interval,omitempty"`
	// Without a preset, these and Errors are guessed by their shape.
	Requests  string `json:"requests,omitempty"`
	Histogram string `json:"histogram,omitempty"`
	// RequestsExcludeErrors is the option of the rule error-rate.
	RequestsExcludeErrors bool `json:"requests_exclude_errors,omitempty"`
}

// DerivePlan loads the plan of a workload. Errors say why it has none. Warnings are about its annotations.
func (d *DaemonConfig) DerivePlan(w Workload, c ComponentCatalog) (rules.Plan, Problems) {
	b, isSelected := d.findBlock(w)
	if !isSelected {
		return rules.Plan{}, Problems{{Message: "no [workloads.NAME] selects it"}}
	}
	if w.Watch == "false" {
		return rules.Plan{}, Problems{{Message: `it has the annotation bakewatch.dev/watch: "false"`}}
	}
	if lane := d.laneOfWorkload(b, w); !b.source.MayAnnounce(rules.Deployment{Service: lane.Service, Environment: lane.Environment}) {
		return rules.Plan{}, Problems{{Message: fmt.Sprintf("[events.%s] may not announce %s in %s", b.Source, lane.Service, lane.Environment)}}
	}
	return d.loadWorkloadPlan(b, w, c)
}

// workloadLoader writes the keys that the workload's plan file would have.
type workloadLoader struct {
	planLoader
	Workload
	block workloadBlock
}

func (d *DaemonConfig) newWorkloadLoader(b workloadBlock, w Workload, c ComponentCatalog) *workloadLoader {
	c.DryRunRollback = nil
	return &workloadLoader{planLoader{daemonConfig: d, componentCatalog: c, instrumentationPresets: d.instrumentationPresets, planFolders: d.planFolders()}, w, b}
}

// loadWorkloadPlan leaves out an annotation that has a mistake, so that the workload is still watched.
func (d *DaemonConfig) loadWorkloadPlan(b workloadBlock, w Workload, c ComponentCatalog) (rules.Plan, Problems) {
	path := derivedFolder + w.Source + "/" + w.Namespace + "/" + w.Name
	l := d.newWorkloadLoader(b, w, c)
	errs := l.load(path, w.Annotations.Plan)
	var mistakes Problems
	if len(errs) > 0 && w.Annotations.Plan != "" {
		mistakes, l = blameAnnotation(path, errs), d.newWorkloadLoader(b, w, c)
		errs = l.load(path, "")
	}
	if len(errs) > 0 {
		return l.resolvedPlan, errs
	}
	mistakes = slices.Concat(mistakes, l.checkAnnotations(), listUnknownAnnotations(w))
	if _, mistake := d.chooseOwnerOfWorkload(b, w); mistake.Message != "" {
		mistakes = append(mistakes, mistake)
	}
	plan, warnings := withMistakes(l.resolvedPlan, mistakes)
	return d.plansWithShadowModeIfSet([]rules.Plan{plan})[0], warnings
}

// load returns only errors.
func (l *workloadLoader) load(path, annotation string) Problems {
	file, ok := parseAnnotation(path, annotation)
	if !ok {
		return file.Problems
	}
	template := l.daemonConfig.templates[l.daemonConfig.templateOfWorkload(l.block, l.Workload)]
	l.rootTable = l.withRulesAsList(file.RootTable(), template)
	l.changes = l.checkAnnotationKeys(l.rootTable, template)
	if file.Problems.HasErrors() {
		return file.Problems.WithoutWarnings()
	}
	l.addLayer("the annotation "+planorigin.Annotation, l.rootTable)
	l.extendTemplate()
	l.dropUnwantedGuess()
	l.selectSeries()
	l.dropRulesWithoutMetrics()
	l.aimRollbacks()
	l.chooseRelease()
	l.decodeAndBuildPlan(l.daemonConfig.resolvePath(path))
	l.awaitMetrics()
	l.addGuessedRules()
	l.addQuestion()
	l.normalizeAndHashPlanWithinLimit(file)
	return file.Problems.WithoutWarnings()
}

func (l *workloadLoader) set(key string, value any) {
	l.rootTable = l.rootTable.WithDefaultAtKey(key, value, key)
}

func (l *workloadLoader) extendTemplate() {
	d := l.daemonConfig
	lane := d.laneOfWorkload(l.block, l.Workload)
	l.set("service", lane.Service)
	l.set("environments", []any{lane.Environment})
	owner, _ := d.chooseOwnerOfWorkload(l.block, l.Workload)
	l.set("owner", owner)
	l.addLayer("the workload", l.rootTable)
	for _, key := range []string{"tier", "labels"} { // policies match them, so another template must not change them
		if value, isSet := d.templates[l.block.Template].Values()[key]; isSet {
			l.set(key, value)
		}
	}
	name := d.templateOfWorkload(l.block, l.Workload)
	if name != "" {
		l.set("extends", name)
	}
	l.applyTeam()
	l.applyTemplate()
}

// selectSeries replaces the matchers that name the service, such as job = "$service", by the namespace and the pods.
func (l *workloadLoader) selectSeries() {
	m, defaults, selection := l.Metrics, l.daemonConfig.PlanDefaults, l.rootTable.Subtable("select")
	name := cmp.Or(l.rootTable.StringOrEmpty("preset"), m.Preset)
	found := strict.Table{}
	if !l.rootTable.HasKey("preset") && m.Preset != "" {
		found = found.WithDefaultAtKey("preset", name, "")
	}
	l.set("preset", name)
	preset, match := l.instrumentationPresets[name], map[string]any{}
	if m.Errors != "" && name == m.Preset && name != "" {
		l.instrumentationPresets, preset.RuleSelectors = maps.Clone(l.instrumentationPresets), maps.Clone(preset.RuleSelectors)
		setMapEntry(&preset.RuleSelectors, "error-rate", map[string]any{"errors": m.Errors, "requests": preset.errorRateKey("requests")})
		l.instrumentationPresets[name] = preset
	}
	for _, matchers := range []map[string]string{preset.SeriesSelection.LabelMatchers, {"job": m.Job}, defaults.SeriesSelection.LabelMatchers} {
		for label, value := range matchers {
			if value != "" && !strings.Contains(value, "$service") {
				match[label] = value
			}
		}
	}
	maps.Copy(match, selection.Subtable("match").Values())
	maps.DeleteFunc(match, func(_ string, value any) bool { return strings.Contains(fmt.Sprint(value), "$service") })
	pods := cmp.Or(m.PodLabel, selection.StringOrEmpty("pods"), "pod")
	usual := promql.NamespaceLabelOf(pods)
	match[usual] = "" // select.pods would require it
	match[cmp.Or(m.NamespaceLabel, usual)] = l.Namespace
	selection = selection.WithoutKeys(versionSelectionKeys...).WithDefaultAtKey("match", match, "match").WithDefaultAtKey("pods", pods, "pods")
	l.rootTable = l.rootTable.WithSubtable("select", selection).WithoutKeys("discover")
	found = found.WithDefaultAtKey("select", map[string]any{"match": match, "pods": pods}, "")
	l.layers = slices.Insert(l.layers, 0, planLayer{"the workload's series", found})
	if m.ScrapeInterval > defaults.EvaluationInterval && !l.rootTable.HasKey("interval") && !l.rootTable.HasKey("window") {
		l.set("interval", min(m.ScrapeInterval, defaults.QueryWindow).String())
	}
}

// dropRulesWithoutMetrics lets one template serve workloads with and without request metrics.
func (l *workloadLoader) dropRulesWithoutMetrics() {
	selectors := l.instrumentationPresets[l.rootTable.StringOrEmpty("preset")].RuleSelectors
	needs := map[string]string{"error-rate": "error-rate", "latency": "latency", rules.KindWork: "error-rate", rules.KindInstances: "error-rate", rules.KindResources: "error-rate"}
	l.optionalRules = slices.Collect(maps.Keys(needs))
	kept := slices.DeleteFunc(l.rootTable.TableArray("rule"), func(t strict.Table) bool {
		l.optionalRules = append(l.optionalRules, nameOfRuleTable(t))
		needed := needs[cmp.Or(t.StringOrEmpty("kind"), nameOfRuleTable(t))]
		return needed != "" && selectors[needed] == nil && !slices.ContainsFunc([]string{"requests", "histogram", "targets"}, t.HasKey)
	})
	if l.rootTable = l.rootTable.WithTableArray("rule", kept); len(kept) == 0 {
		l.rootTable = l.rootTable.WithoutKeys("rule")
	}
}

// aimRollbacks only ever lowers the template's reversible.
func (l *workloadLoader) aimRollbacks() {
	tables := l.rootTable.TableArray("rollback")
	for i, t := range tables {
		if l.daemonConfig.workloadFinders[t.StringOrEmpty("use")] != nil {
			with := t.Subtable("with").WithoutKeys("deployment", "statefulset", "daemonset", "rollout").Values()
			with["namespace"], with[strings.ToLower(l.Kind)] = l.Namespace, l.Name
			t = t.WithDefaultAtKey("with", with, "with").WithDefaultAtKey("use", l.block.Executor, "use")
		}
		switch {
		case l.Reversible != "" && l.Reversible != "true":
			t = t.WithDefaultAtKey("reversible", false, "use")
		case l.Reversible == "" && l.Kind == "StatefulSet" && t.Values()["reversible"] == true:
			t = t.WithoutKeys("reversible")
		}
		tables[i] = t
	}
	l.rootTable = l.rootTable.WithTableArray("rollback", tables)
}

func (l *workloadLoader) chooseRelease() {
	if slices.Contains(rules.ReleaseWhole.ValidValues(), l.Release) {
		l.set("release", l.Release)
	}
}

// awaitMetrics adds a rule that is never breached, and has data only if the workload turns out to have no request metrics.
func (l *workloadLoader) awaitMetrics() {
	if kind, ok := findKind(l.componentCatalog.RuleKinds, "query"); ok && l.AbsenceQuery != "" && l.rootTable.StringOrEmpty("preset") == "" {
		keys := map[string]any{"kind": kind.Name, "expr": l.AbsenceQuery, "max": int64(2), "select": "none"}
		l.loadRuleIntoPlan(l.rootTable.WithDefaultAtKey("rule", []any{keys}, "").TableArray("rule")[0], kind, "metrics-unknown", "")
	}
}

// addQuestion gives a StatefulSet people to ask, which decide = "auto" doesn't name.
func (l *workloadLoader) addQuestion() {
	p, group := &l.resolvedPlan, l.chooseDefaultVoterGroup()
	if l.Kind != "StatefulSet" || l.Reversible != "" || group == "" || asksPeople(*p) {
		return
	}
	for i := range p.Authorities {
		if a := &p.Authorities[i]; a.Power == rules.PowerAuto {
			a.Power, a.WithdrawQuestionOnRecovery, a.SnoozeDurationAfterKeep = rules.PowerAsk, true, authorityClauseDefaults().SnoozeDurationAfterKeep
			l.fillMissingQuestionKeys(strict.Table{}, a)
		}
	}
	l.daemonConfig.copyDaemonSettingsToPlan(p)
}

// checkAnnotations lets the plan only notify if it isn't clear what the workload's authors want.
func (l *workloadLoader) checkAnnotations() (mistakes Problems) {
	check := func(name, value string, allowed ...string) {
		if value == "" || slices.Contains(allowed, value) {
			return
		}
		hint := "remove it"
		if allowed = slices.DeleteFunc(allowed, func(word string) bool { return word == "" }); len(allowed) > 0 {
			hint = "use " + strict.QuoteAndJoinWords(allowed)
		}
		mistakes = append(mistakes, Problem{
			Hint:    hint,
			Message: fmt.Sprintf("the annotation bakewatch.dev/%s can't be %q, so Bakewatch only notifies", name, strict.ShortenText(value)),
		})
		l.resolvedPlan.Rules = slices.Clone(l.resolvedPlan.Rules) // other plans share them
		for i, r := range l.resolvedPlan.Rules {
			l.resolvedPlan.Rules[i].EnforcementMode = min(r.EnforcementMode, rules.ModeNotify)
		}
	}
	check("watch", l.Watch, "true", "false")
	check("reversible", l.Reversible, "true", "false")
	check("release", l.Release, rules.ReleaseWhole.ValidValues()...)
	check("template", l.Template, append([]string{l.daemonConfig.usualTemplateOfWorkload(l.block, l.Workload)}, l.block.Templates...)...)
	return mistakes
}
