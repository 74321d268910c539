package compare

import (
	"iter"

	"github.com/bakewatch/bakewatch/internal/guard"
	"github.com/bakewatch/bakewatch/internal/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/routes"
)

// RouteClaims returns a claim for each route that justifies a rollback by itself, by its name in the picture.
func (e *judge) RouteClaims(last rules.Evaluation) iter.Seq2[string, guard.Case] {
	return func(yield func(string, guard.Case) bool) {
		if last.SequentialTest == nil || !e.atPlanCutoff.lastStatus.IsCounted {
			return
		}
		context := e.newContext(last)
		context.IsExcused = true
		for _, s := range e.splits {
			for _, f := range s.Findings(context) {
				isProven := f.EValue >= e.atPlanCutoff.requiredEValue() && e.evaluatePart(f, &last).MaxPower == rules.PowerAuto
				if isProven && s.Label == "" && !yield(f.Focus().Route, claimOfRoute(f)) {
					return
				}
			}
		}
	}
}

func claimOfRoute(f routes.Finding) guard.Case {
	c := guard.Case{Claim: guard.Claim{Measure: guard.Failures, Part: f.Name()}, Demand: f.Demand}
	if focus := f.Focus(); focus.Measure != picture.Errors {
		c.Measure, c.Edge = guard.SlowRequests, focus.Edge
	}
	if f.IsLikeProbe() {
		c.Demand.Probe = f.Name()
	}
	return c
}
