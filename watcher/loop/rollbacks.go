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
	isResumed bool
	started   bool
}

// runFunc carries out a grant.
type runFunc func(context.Context, actions.Grant) actions.RollbackResult

// rollbackEnd is the result of a rollback.
type rollbackEnd struct {
	lane   rules.LaneID
	result actions.RollbackResult
	// wasCancelledByShutdown means that this process cancelled it or lost the lease. The next replica
	// resumes the rollback.
	wasCancelledByShutdown bool
	recordedCh             chan struct{} // closed once the journal has the result; it may be nil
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
		c, known = &grantExecution{}, true
		o.grants[grant.IdempotencyKey()] = c
	}
	switch {
	case !known:
		return o.takeOverRollbackIfOverdue(ctx, h, grant)
	case c.started:
		return nil
	}
	waits, resultOfStep := o.releases.AwaitStep(h.OpenWatch)
	if waits {
		return nil
	}
	c.started = true
	o.runningRollbackCount++
	awaitRoom := o.controls.MakeRoom(h.State)
	go func(lane watcher.Lane, grant actions.Grant) { // copies, because the loop goes on changing the lane
		awaitRoom()
		o.executeGrant(lane, grant, c.isResumed, resultOfStep)
	}(*h.Lane, grant)
	return nil
}

// executeGrant runs outside the loop. If the release's step has a result, nothing is left to run.
func (o *Owner) executeGrant(lane watcher.Lane, grant actions.Grant, isResumed bool, resultOfStep *actions.RollbackResult) {
	run := runFunc(o.RollbackRunner.Run)
	switch script := o.findScript(lane.OpenWatch.RollbackIntent); {
	case resultOfStep != nil:
		run = func(context.Context, actions.Grant) actions.RollbackResult { return *resultOfStep }
	case script != nil && isResumed:
		run = func(ctx context.Context, g actions.Grant) actions.RollbackResult {
			return o.resumeScript(ctx, lane, g, script)
		}
	case script != nil:
		o.runScript(lane, grant)
		return
	case isResumed:
		run = o.RollbackRunner.Resume
	}
	o.handOver(o.superviseRollback(lane, grant, run))
}

func (o *Owner) handOver(end rollbackEnd) {
	select {
	case o.endedRollbacksCh <- end:
	case <-o.loopDoneCh:
	}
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
	o.grants[grant.IdempotencyKey()] = &grantExecution{isResumed: true}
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
	if end.recordedCh != nil {
		close(end.recordedCh)
	}
}

func (o *Owner) retryUnwrittenRollbackEnds(ctx context.Context) {
	again := o.unwrittenRollbackEnds
	o.unwrittenRollbackEnds = nil
	for _, end := range again {
		o.recordRollbackEnd(ctx, end)
	}
}
