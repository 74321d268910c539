package derive

import (
	"reflect"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
)

// addFittedFiles adds the plan files that change with their workload: they select the series that were found, or
// must not act alone because of an annotation.
func (d *Deriver) addFittedFiles(result *Result, absence func() func(string) string) {
	d.fitted = map[rules.LaneID]*entry{}
	claims, isAdded := d.countFileClaims(), map[string]bool{}
	for _, e := range sortEntries(d.listUnreferenced()) {
		lane := e.FileLane
		if claims[lane] != 1 {
			continue
		}
		plan, isKnown := d.files.PlanForServiceAndEnvironment(lane.Service, lane.Environment)
		if !isKnown {
			continue
		}
		w := e.toWorkload()
		// One file can't select the series of several workloads.
		if plan.SeriesSelection.PodLabel != "" && len(plan.CoveredEnvironments) == 1 && d.files.DaemonConfig.DerivesPlans(e.Source) {
			d.addMetrics(&w, e, plan.PrometheusName, absence)
			d.fitted[lane] = e
		}
		d.fit(e, w)
		if e.plan.Hash != plan.Hash && !e.problems.HasErrors() && !isAdded[plan.File] {
			result.Plans, result.Warnings = append(result.Plans, e.plan), append(result.Warnings, e.problems...)
			isAdded[plan.File] = true
		}
	}
}

func (d *Deriver) countFileClaims() map[rules.LaneID]int {
	claims := map[rules.LaneID]int{}
	for _, e := range d.listUnreferenced() {
		if e.FileLane.Service != "" {
			claims[e.FileLane]++
		}
	}
	return claims
}

// fit only loads the plan again if its input has changed.
func (d *Deriver) fit(e *entry, w configs.Workload) {
	if !reflect.DeepEqual(w, e.input) || e.inputLane != e.FileLane {
		e.input, e.inputLane = w, e.FileLane
		e.plan, e.problems = d.files.PlanForWorkload(w, e.FileLane, d.Catalog)
	}
}
