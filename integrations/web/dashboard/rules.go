package dashboard

import (
	"html/template"
	"slices"

	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/plot"
)

type shownRule struct {
	rules.Evaluation
	Name        string // as people call it
	IndexInPlan int
	State       state
	Plot        plot.Plot
	QueryURL    string
}

func (r shownRule) SmallPlot() template.HTML  { return r.Plot.SVG(plot.Small) }
func (r shownRule) MediumPlot() template.HTML { return r.Plot.SVG(plot.Medium) }
func (r shownRule) LargePlot() template.HTML  { return r.Plot.SVG(plot.Large) }

// Rules returns all rules of the watch, the worst first.
func (w *shownWatch) Rules() (shown []shownRule) {
	for i, p := range plot.OfWatch(w.WatchView, w.Now) {
		rule := shownRule{Evaluation: w.Evaluations[i], IndexInPlan: i, State: stateOfRule(w.Evaluations[i]), Plot: p}
		rule.Name = phrase.Rule(w.Plan, rule.RuleName)
		if w.Phase == watcher.PhaseClosed {
			rule.State = rule.State.inPastTense()
		}
		shown = append(shown, rule)
	}
	slices.SortStableFunc(shown, func(a, b shownRule) int { return w.compareEvaluationsWorstFirst(a.Evaluation, b.Evaluation) })
	return shown
}

// WorstRules returns the first of Rules.
func (w *shownWatch) WorstRules(limit int) []shownRule { return newShortList(w.Rules(), limit).Shown }

// RulesOfRow is WorstRules without those that have nothing to show and don't hold the version back.
func (w *shownWatch) RulesOfRow(limit int) []shownRule {
	isIdle := func(r shownRule) bool {
		return !r.Plot.HasCurve() && r.Plot.ValueText == "" && (r.State == stateNotJudged || r.State == stateWell)
	}
	return newShortList(slices.DeleteFunc(w.Rules(), isIdle), limit).Shown
}
