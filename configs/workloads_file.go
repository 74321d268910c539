package configs

import (
	"cmp"
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/internal/planorigin"
	"github.com/bakewatch/bakewatch/rules"
)

// PlanForWorkload returns the plan that protects a workload: that of its file, fitted to it, or else a derived one if
// fileLane is zero. Errors say why it has none. Warnings are the mistakes for which it doesn't act without people.
func (s LoadedConfig) PlanForWorkload(w Workload, fileLane rules.LaneID, c ComponentCatalog) (rules.Plan, Problems) {
	if fileLane.Service == "" {
		plan, problems := s.DaemonConfig.DerivePlan(w, c)
		if problems.HasErrors() {
			return plan, problems
		}
		plan, warnings := withMistakes(plan, s.listBrokenFilesAbout(w))
		return plan, append(problems, warnings...)
	}
	plans := s.plansOfService(fileLane.Service)
	i := slices.IndexFunc(plans, func(p *rules.Plan) bool { return p.CoversEnvironment(fileLane.Environment) })
	if i < 0 {
		return rules.Plan{}, Problems{{Message: "its plan file is gone"}}
	}
	mistakes := listUnknownAnnotations(w)
	if w.Annotations.Plan != "" {
		mistakes = append(mistakes, Problem{
			Message: "the annotation " + planorigin.Annotation + " has no effect beside the plan file " + plans[i].File, Hint: "move its keys there, and remove it",
		})
	}
	return withMistakes(s.withFoundMetrics(*plans[i], w, c), mistakes)
}

// withFoundMetrics loads a file with select.pods again, and selects its series as for a derived plan.
func (s LoadedConfig) withFoundMetrics(plan rules.Plan, w Workload, c ComponentCatalog) rules.Plan {
	d, text := s.DaemonConfig, s.textsWithPods[plan.File]
	if text == "" || w.Metrics.Preset == "" {
		return plan
	}
	l := d.newWorkloadLoader(workloadBlock{}, w, c)
	file, ok := l.parseAndExtend(d.resolvePath(plan.File), []byte(text))
	if !ok {
		return plan
	}
	switch preset := cmp.Or(l.rootTable.StringOrEmpty("preset"), d.PlanDefaults.InstrumentationPresetName); {
	case preset == "" && l.namesOwnMetrics():
		return plan
	case preset != "" && preset != w.Metrics.Preset: // its series may come from another job, with other labels
		l.Metrics = WorkloadMetrics{Preset: preset, PodLabel: plan.SeriesSelection.PodLabel}
	}
	l.selectSeries()
	l.decodeAndBuildPlan(d.resolvePath(plan.File))
	l.normalizeAndHashPlanWithinLimit(file)
	if file.Problems.HasErrors() {
		return plan
	}
	return d.plansWithShadowModeIfSet([]rules.Plan{l.resolvedPlan})[0]
}

func (l *workloadLoader) namesOwnMetrics() bool {
	return slices.ContainsFunc(l.rootTable.TableArray("rule"), func(t strict.Table) bool { return slices.ContainsFunc(keysNamingMetrics, t.HasKey) })
}
