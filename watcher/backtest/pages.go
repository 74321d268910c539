package backtest

import (
	"slices"

	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

// recordPage takes the entries of the watch so far. What follows a pretended rollback doesn't count.
func (r *Result) recordPage(entries []watcher.Entry) {
	last := len(entries) - 1
	if e := entries[last]; !r.HasPaged && r.Outcome == "" && e.Kind != watcher.EntryVerdicts {
		r.HasPaged = messages.IsPage(watcher.RebuildLane(e.Lane, entries[:last]), e)
	}
}

func countResults(results []Result, counts func(Result) bool) int {
	return len(results) - len(slices.DeleteFunc(slices.Clone(results), counts))
}

func (r *Report) countPagesAndRollbacks() {
	r.Pages = countResults(r.Deployments, func(d Result) bool { return d.HasPaged })
	r.Rollbacks = countResults(r.Deployments, func(d Result) bool { return !d.RollbackDecidedAt.IsZero() })
}

func (r Report) describePagesAndRollbacks() []string {
	if len(r.Deployments) == 0 {
		return nil
	}
	return []string{"You would have had " + quantity.FormatCountWithNoun(float64(r.Pages), "pages") + " and " + quantity.FormatCountWithNoun(float64(r.Rollbacks), "rollbacks") + "."}
}
