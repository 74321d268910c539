package watcher

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// ListCountedCharges takes entries of the budget's lane, oldest first. No budget counts what people have decided. A fuse
// guards against wrong measurements, so it doesn't count rollbacks that were seen to help either.
func ListCountedCharges(entries []Entry, budget rules.UnattendedRollbackBudget, isFuse bool, now time.Time) (counted []RollbackBudgetCharge) {
	hasHelped := map[uint64]bool{}
	for _, e := range slices.Backward(entries) {
		charge := *e.BudgetCharge
		switch {
		case now.Sub(e.At) >= time.Duration(budget.Period):
			return counted
		case charge.HasHelped:
			hasHelped[charge.WatchSeq] = true
		case RollbackDecision{DecisionMethod: charge.DecisionMethod}.IsByPeople(), isFuse && hasHelped[charge.WatchSeq]:
		default:
			counted = append(counted, charge)
		}
	}
	return counted
}

// HasRollbackHelped takes its verification. Another rule may still be breached, as by a limit that the target exceeds too.
func (w *Watch) HasRollbackHelped(verification Entry) bool {
	isMended := evaluationOfRule(w.Ruling.DecidingRuleName, verification.Evaluations).Verdict == rules.VerdictHealthy
	isPartlyMended := isMended && verification.Recovery != "" && !verification.IsWorse
	return !verification.IsCleared && (verification.ServiceRecovered || isPartlyMended)
}
