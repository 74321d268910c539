package loop

import (
	"context"
	"slices"
	"time"
)

// TickForTest runs one tick in the loop's goroutine.
func (o *Owner) TickForTest(ctx context.Context, now time.Time) error {
	return o.runInLoopAndWait(ctx, func(ctx context.Context) error { o.tick(ctx, now); return nil })
}

// WaitForRuleQueriesForTest waits until all running queries are evaluated.
func (o *Owner) WaitForRuleQueriesForTest(ctx context.Context) {
	for busy := true; busy; {
		_ = o.runInLoopAndWait(ctx, func(context.Context) error {
			busy = false
			for _, h := range o.laneStatesByID {
				busy = busy || h.watchEvaluator != nil && h.watchEvaluator.isAnyRuleQuerying()
			}
			return nil
		})
	}
}

// CachedBaselineInstantCountForTest returns the number of cached instants.
func (o *Owner) CachedBaselineInstantCountForTest(ctx context.Context) (instants int) {
	_ = o.runInLoopAndWait(ctx, func(context.Context) error {
		instants = o.baselineQueryCache.cachedAndPendingInstantCount()
		return nil
	})
	return instants
}

var AffectedShareOnHostsOfOthersForTest = shareOfAffectedOnSharedHosts

// TickUntilAllRulesAreEvaluatedForTest returns when no rule waits for a baseline or a result.
func (o *Owner) TickUntilAllRulesAreEvaluatedForTest(ctx context.Context) {
	for busy := true; busy; {
		_ = o.TickForTest(ctx, o.Now())
		<-time.After(20 * time.Millisecond)
		_ = o.runInLoopAndWait(ctx, func(context.Context) error {
			busy = false
			for _, h := range o.laneStatesByID {
				busy = busy || h.watchEvaluator.isAnyRuleQuerying() || h.watchEvaluator.noRuleDueUntil(o.Now()).IsZero() ||
					slices.ContainsFunc(h.watchEvaluator.ruleStates, func(f *ruleState) bool { return f.pendingBaseline != nil })
			}
			return nil
		})
	}
}

// PretendFullBatchOfEventsForTest makes it look as if events were queuing up.
func (o *Owner) PretendFullBatchOfEventsForTest(ctx context.Context) {
	_ = o.runInLoopAndWait(ctx, func(context.Context) error { o.lastFullBatchOfEventsAt = o.Now(); return nil })
}

var EndOfWaitForOtherWatches = endOfWaitForOtherWatches
