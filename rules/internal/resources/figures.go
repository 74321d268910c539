package resources

import (
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// addFigures lets a plot show the gauge that the reason speaks of, in its own unit, and otherwise memory. CPU and memory are
// always there, so that a rise is seen from its start.
func (e *evidence) addFigures(result *guard.Finding, worst finding, own []*instance) {
	used := usageOf(own)
	add := func(g gauge, f rules.Figure) {
		f.IsSubject, f.IsShownByDefault = worst.gauge == g && worst.grade >= dearer, true
		result.Figures = append(result.Figures, f)
	}
	if used[memory].count > 0 {
		add(memory, e.newPeakFigure(memory, "Memory of the largest instance", quantity.UnitBytes, used))
	}
	if used[cpu].count > 0 && used[load].mean() > 0 {
		add(cpu, rules.Figure{Title: "CPU time of a request", Value: used[cpu].mean() / used[load].mean(), Unit: string(quantity.UnitSeconds)})
	}
	if used[handles].count > 0 && worst.gauge == handles {
		add(handles, e.newPeakFigure(handles, "File handles of the instance with the most", quantity.UnitNone, used))
	}
}

func (e *evidence) newPeakFigure(g gauge, title string, unit quantity.Unit, used usage) rules.Figure {
	before := rules.ComparisonResult{
		ControlKind: rules.ControlBeforeDeployment, ControlLevelOrLimit: e.recent[g].peak(), ControlTotalEvents: float64(e.recent[g].count), Unit: string(unit),
	}
	return rules.Figure{Title: title, Value: used[g].peak(), Unit: string(unit), Comparisons: []rules.ComparisonResult{before}}
}
