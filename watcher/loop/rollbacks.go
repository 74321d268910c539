package loop

import (
	"context"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// grantExecution is a grant that this process may execute: with Run or with Resume.
type grantExecution struct {
	runOrResume func(context.Context, actions.Grant) actions.RollbackResult
	started     bool
}

// rollbackEnd is the result of a rollback.
type rollbackEnd struct {
	lane   rules.LaneID
	result actions.RollbackResult
	// wasCancelledByShutdown means that this process cancelled it or lost the lease. The next replica
	// resumes the rollback.
	wasCancelledByShutdown bool
}

// startPendingRollback executes the lane's grant, if it has one, once.
func (o *Owner) startPendingRollback(ctx context.Context, h *laneState) error {
	grant, owed := h.UnfinishedRollbackGrant()
	if !owed {
		return nil
	}
	c, known := o.grants[grant.IdempotencyKey()]
	// This process wrote the intent, but the acknowledgement was lost.
	if !known && h.OpenWatch.RollbackIntentLeaseHolder == (watcher.LeaseHolder{ReplicaName: o.ReplicaName, LeaseEpoch: o.LeaseEpoch}) {
		c, known = &grantExecution{runOrResume: o.RollbackRunner.Run}, true
		o.grants[grant.IdempotencyKey()] = c
	}
	switch {
	case !known:
		return o.takeOverRollbackIfOverdue(ctx, h, grant)
	case c.started:
		return nil
	}
	switch waits, result := o.releases.AwaitStep(h.OpenWatch); {
	case waits:
		return nil
	case result != nil:
		c.runOrResume = func(context.Context, actions.Grant) actions.RollbackResult { return *result }
	}
	c.started = true
	o.runningRollbackCount++
	awaitRoom := o.controls.MakeRoom(h.State)
	go func(lane watcher.Lane, grant actions.Grant) { // copies, because the loop goes on changing the lane
		awaitRoom()
		end := o.superviseRollback(lane, grant, c)
		select {
		case o.endedRollbacksCh <- end:
		case <-o.loopDoneCh:
		}
	}(*h.Lane, grant)
	return nil
}

// maxSilenceOfOtherReplica leaves time to page within a minute. A replica that has lost its lease starts nothing.
const maxSilenceOfOtherReplica = 45 * time.Second

// takeOverRollbackIfOverdue leaves a rollback to the replica that wrote its intent. If that takes too
// long, this one resumes it.
func (o *Owner) takeOverRollbackIfOverdue(ctx context.Context, h *laneState, grant actions.Grant) error {
	switch age := o.Now().Sub(h.OpenWatch.RollbackIntendedAt); {
	case age >= grant.MaxDuration():
	case age >= maxSilenceOfOtherReplica:
		const why = "Another daemon has decided it, and nothing shows that it has started."
		return o.appendEntriesForInput(ctx, h, watcher.LaneInput{RollbackDelay: actions.DelayStuck, RollbackStall: why})
	default:
		return nil
	}
	if err := o.reloadLane(ctx, h); err != nil {
		return err
	}
	o.grants[grant.IdempotencyKey()] = &grantExecution{runOrResume: o.RollbackRunner.Resume}
	return nil // the next tick resumes it, if it hasn't ended
}

func (o *Owner) handleRollbackEnd(ctx context.Context, end rollbackEnd) {
	o.runningRollbackCount--
	if !end.wasCancelledByShutdown {
		o.recordRollbackEnd(ctx, end)
	}
}

// recordRollbackEnd appends the result to the journal. If that fails, every tick tries again.
func (o *Owner) recordRollbackEnd(ctx context.Context, end rollbackEnd) {
	if err := o.applyInputAndStartRollback(ctx, end.lane, watcher.LaneInput{RollbackResult: &end.result}); err != nil {
		o.unwrittenRollbackEnds = append(o.unwrittenRollbackEnds, end)
		return
	}
	delete(o.grants, end.result.IdempotencyKey)
}

func (o *Owner) retryUnwrittenRollbackEnds(ctx context.Context) {
	again := o.unwrittenRollbackEnds
	o.unwrittenRollbackEnds = nil
	for _, end := range again {
		o.recordRollbackEnd(ctx, end)
	}
}
