package audit

import (
	"slices"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// checkBudget checks that a rollback was charged before it was decided and, if it was decided without
// votes, that it exceeded neither its lane's budget nor that of all lanes.
func (a *Auditor) checkBudget(w *watchState, e watcher.Entry) {
	if e.RollbackDecision.ChargedToWatchSeq != 0 {
		a.checkSharedCharge(e)
		return
	}
	plan, journaled := w.openedEntry.Plan, e.RollbackDecision.OverallBudgetLimit
	own := slices.IndexFunc(a.budgetCharges, func(s watcher.Entry) bool { return s.BudgetCharge.WatchSeq == w.openedEntry.Seq })
	if own >= 0 {
		journaled = a.budgetCharges[own].BudgetCharge.OverallBudgetLimit // as it was when the rollback was charged
	}
	if journaled == nil {
		a.UnknownBudgetDecisionCount++
		journaled = &rules.OverallBudget{}
	}
	lane, all := plan.UnattendedRollbackBudget, journaled.Limit
	switch {
	case e.RollbackDecision.IsByPeople(), lane == nil && all == nil:
		return
	case own < 0:
		a.addFinding(e, "It wasn't charged to the rollback budget.")
		return
	}
	before := a.budgetCharges[:own]
	if lane != nil {
		isElsewhere := func(c watcher.RollbackBudgetCharge) bool { return c.Lane != e.Lane }
		if n := len(slices.DeleteFunc(watcher.ListCountedCharges(before, *lane, plan.IsBudgetFuse, e.At), isElsewhere)); n >= lane.MaxUnattendedRollbacks {
			a.addFinding(e, "It exceeds the service's rollback budget (%s). Already used: %d.", lane, n)
		}
	}
	if all != nil {
		if n := len(watcher.ListCountedCharges(before, *all, journaled.IsFuse, e.At)); n >= all.MaxUnattendedRollbacks {
			a.addFinding(e, "It exceeds the rollback budget of all services (%s). Already used: %d.", all, n)
		}
	}
}
