package loop

import (
	"context"
	"time"

	"github.com/bakewatch/bakewatch/watcher"
)

// StepClock calls step, which changes what Config.Now returns, and moves the open watches by as much. Bakes,
// questions and checks for an undo keep the time that they had left. After an error, step wasn't called.
func (o *Owner) StepClock(ctx context.Context, by time.Duration, step func()) error {
	return o.tasks.Call(ctx, func(ctx context.Context) error {
		oldNow := o.Now()
		step()
		for _, lane := range o.lanes.All {
			o.versions.OnClockStep(lane)
			h := o.stateOf(lane)
			if h.OpenWatch != nil {
				h.clockStep = &watcher.ClockStep{WatchSeq: h.OpenWatch.Seq, Total: h.totalClockStep() + by}
			} else {
				h.clockStep = h.NewUndoCheckClockStep(oldNow, by)
			}
			if h.clockStep != nil {
				_ = o.applyInputAndStartRollback(ctx, h.ID, watcher.LaneInput{}) // after an error, the next input records it first
			}
		}
		return nil
	})
}

// totalClockStep includes steps that aren't in the journal yet.
func (h *laneState) totalClockStep() time.Duration {
	if h.clockStep != nil && h.clockStep.WatchSeq == h.OpenWatch.Seq {
		return h.clockStep.Total
	}
	return h.OpenWatch.TotalClockStep
}
