package resources

import (
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// addFigures lets a plot show the gauge that the reason speaks of, in its own unit. Memory is always there, so that a leak is
// seen from its start.
func (e *evidence) addFigures(result *guard.Finding, worst finding, own []*instance) {
	used := usageOf(own)
	if used[memory].count > 0 {
		result.Figures = append(result.Figures, e.newPeakFigure(memory, "Memory of the largest instance", quantity.UnitBytes, used))
	}
	switch {
	case worst.grade < dearer, used[worst.gauge].count == 0:
	case worst.gauge == memory:
		result.Figures[0].IsSubject = true
	case worst.gauge == handles:
		result.AddSubject(e.newPeakFigure(handles, "File handles of the instance with the most", quantity.UnitNone, used))
	case used[load].mean() > 0:
		result.AddSubject(rules.Figure{Title: "CPU time of a request", Value: used[cpu].mean() / used[load].mean(), Unit: string(quantity.UnitSeconds)})
	}
}

func (e *evidence) newPeakFigure(g gauge, title string, unit quantity.Unit, used usage) rules.Figure {
	before := rules.ComparisonResult{
		ControlKind: rules.ControlBeforeDeployment, ControlLevelOrLimit: e.recent[g].peak(), ControlTotalEvents: float64(e.recent[g].count), Unit: string(unit),
	}
	return rules.Figure{Title: title, Value: used[g].peak(), Unit: string(unit), Comparisons: []rules.ComparisonResult{before}}
}
