package loop

import (
	"context"
	"maps"
	"slices"
	"time"
)

// runningBatch is a batch of rule queries. A breach in it that could be a shared outage waits for all rules that were
// due on the same server when it started, also those of other batches: services that break together must see each
// other before the first ruling.
type runningBatch struct {
	prometheusName string
	startedAt      time.Time
	// waitEndsAt keeps another plan's slow query from holding a rollback up for long.
	waitEndsAt   time.Time
	isWaitOver   bool
	waitingLanes map[*laneState]*watchEvaluator
}

// newRunningBatch waits a little longer than the half of an interval over which queries are spread.
func newRunningBatch(prometheusName string, interval time.Duration, now time.Time) *runningBatch {
	return &runningBatch{prometheusName: prometheusName, startedAt: now, waitEndsAt: now.Add(interval * 2 / 3), waitingLanes: map[*laneState]*watchEvaluator{}}
}

// mustWaitForOtherWatches looks at all lanes only for the first breach of a batch.
func (o *Owner) mustWaitForOtherWatches(b *runningBatch) bool {
	return b != nil && (len(b.waitingLanes) > 0 || !o.endWaitIfDue(b))
}

func (o *Owner) endWaitIfDue(b *runningBatch) (isOver bool) {
	b.isWaitOver = b.isWaitOver || !o.Now().Before(b.waitEndsAt) || !o.areEvaluatorsMissing && !slices.ContainsFunc(o.laneStates, b.awaitsLane)
	return b.isWaitOver
}

func (b *runningBatch) awaitsLane(h *laneState) bool {
	w, s := h.OpenWatch, h.watchEvaluator
	if !s.isCurrentForWatch(w) || !w.AreRulesEvaluatedNow() || w.Plan.PrometheusName != b.prometheusName {
		return false
	}
	due := s.latestEvaluableInstant(b.startedAt)
	return slices.ContainsFunc(s.ruleStates, func(f *ruleState) bool { return f.mayStillReportBreachAt(due) })
}

// mayStillReportBreachAt is false for a rule that failed, until it is tried again.
func (f *ruleState) mayStillReportBreachAt(instant time.Time) bool {
	if f.nextInstantToEvaluate.After(instant) {
		isRoundMissing := f.isQueryRunning && !f.lastAttemptedInstant.After(instant)
		return isRoundMissing && f.isInTrouble() // only the round marks the breach of a statistical test
	}
	return f.isQueryRunning || f.lastEvaluationError == nil
}

// waitForBatch submits the lane again when the wait is over.
func (o *Owner) waitForBatch(b *runningBatch, h *laneState, s *watchEvaluator) {
	if b.waitingLanes[h] = s; !slices.Contains(o.awaitedBatches, b) {
		o.awaitedBatches = append(o.awaitedBatches, b)
	}
}

func (o *Owner) submitLanesThatWaitedForBatches(ctx context.Context) {
	batches := o.awaitedBatches
	o.awaitedBatches = slices.DeleteFunc(slices.Clone(batches), o.endWaitIfDue)
	for _, b := range batches {
		if b.isWaitOver {
			waiting := b.waitingLanes
			b.waitingLanes = map[*laneState]*watchEvaluator{}
			forEachInPortions(ctx, o, slices.Collect(maps.Keys(waiting)), func(ctx context.Context, h *laneState) {
				o.submitEvaluationsAndStartRollback(ctx, h, waiting[h], o.Now())
			}, nil)
		}
	}
}
