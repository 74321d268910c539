package loop

import (
	"context"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/evaluate"
)

// TickForTest runs one tick in the loop's goroutine.
func (o *Owner) TickForTest(ctx context.Context, now time.Time) error {
	return o.tasks.Call(ctx, func(ctx context.Context) error { o.tick(ctx, now); return nil })
}

// WaitForRuleQueriesForTest waits until all running queries are evaluated.
func (o *Owner) WaitForRuleQueriesForTest(ctx context.Context) {
	for busy := true; busy; {
		_ = o.tasks.Call(ctx, func(context.Context) error {
			busy = false
			for _, h := range o.lanes.All {
				busy = busy || h.Evaluator != nil && h.Evaluator.IsQuerying()
			}
			return nil
		})
	}
}

// CachedBaselineInstantCountForTest returns the number of cached instants.
func (o *Owner) CachedBaselineInstantCountForTest(ctx context.Context) (instants int) {
	_ = o.tasks.Call(ctx, func(context.Context) error {
		instants = o.scheduler.Baselines.Size()
		return nil
	})
	return instants
}

// TickUntilAllRulesAreEvaluatedForTest returns when no rule waits for a baseline or a result.
func (o *Owner) TickUntilAllRulesAreEvaluatedForTest(ctx context.Context) {
	for busy := true; busy; {
		_ = o.TickForTest(ctx, o.Now())
		<-time.After(20 * time.Millisecond)
		_ = o.tasks.Call(ctx, func(context.Context) error {
			busy = false
			for _, h := range o.lanes.All {
				busy = busy || h.Evaluator.IsQuerying() || h.Evaluator.NoRuleDueUntil.Before(h.Evaluator.Latest(o.Now())) ||
					slices.ContainsFunc(h.Evaluator.Rules, func(f *evaluate.Progress) bool { return f.Baseline != nil })
			}
			return nil
		})
	}
}

// PretendFullBatchOfEventsForTest makes it look as if events were queuing up.
func (o *Owner) PretendFullBatchOfEventsForTest(ctx context.Context) {
	_ = o.tasks.Call(ctx, func(context.Context) error { o.lastFullBatchOfEventsAt = o.Now(); return nil })
}
