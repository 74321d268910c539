package loop

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v4"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// A script that isn't idempotent can't be repeated, so it runs to its end without the lease, and its daemon reports the
// result. The next replica keeps the rollback open until then, and a lane runs one rollback at a time.

// scriptFactory is an actions.ExecutorFactory whose calls may outlive the daemon.
type scriptFactory interface {
	// OutlivesDaemon also returns how long a call may take to stop after its timeout.
	OutlivesDaemon() (stopTimeout time.Duration, outlives bool)
	// FindCall only knows of this machine.
	FindCall(key string) (hasStarted, isRunning bool)
}

const (
	scriptPollInterval = time.Second
	// maxReportDelay is how long a daemon needs to report once NATS answers: a few of its polls.
	maxReportDelay = 5 * time.Second
	// maxReportTime ends the attempts to report. After so long without NATS, people have taken over.
	maxReportTime = time.Hour
)

// findScript returns nil for any other executor, and for a part that only waits for its release.
func (o *Owner) findScript(intent *actions.RollbackIntent) scriptFactory {
	runner, isReal := o.RollbackRunner.(actions.RollbackRunner)
	if !isReal || runner.FindExecutorFactoryByName == nil || intent.Subject.Release.Follows {
		return nil
	}
	factory, _ := runner.FindExecutorFactoryByName(intent.ExecutorName)
	script, isScript := factory.(scriptFactory)
	if !isScript {
		return nil
	}
	if _, outlives := script.OutlivesDaemon(); !outlives {
		return nil
	}
	return script
}

// runScript lets the end of the loop cancel the rollback only before the script has been called.
func (o *Owner) runScript(lane watcher.Lane, grant actions.Grant) {
	lasting := context.WithoutCancel(o.tasks.Ctx)
	ctx, cancel := context.WithCancel(lasting)
	defer cancel()
	var mu sync.Mutex
	wasCalled := false
	defer context.AfterFunc(o.tasks.Ctx, func() {
		mu.Lock()
		defer mu.Unlock()
		if !wasCalled {
			cancel()
		}
	})()
	result := o.RollbackRunner.Run(ctx, o.supervise(lane, grant, func() {
		mu.Lock()
		defer mu.Unlock()
		wasCalled = true
	}))

	leaseErr := o.confirmLease(lasting)
	end := rollbackEnd{lane: lane.ID, result: result, recordedCh: make(chan struct{})}
	end.wasCancelledByShutdown = errors.Is(leaseErr, ErrAnotherReplicaMayBeActive)
	o.handOver(end)
	isInTime := leaseErr == nil
	if end.wasCancelledByShutdown || !o.awaitRecord(end) {
		isInTime = o.reportWithoutLease(lasting, lane, result)
	}
	mu.Lock()
	defer mu.Unlock()
	if wasCalled && !isInTime {
		o.noteRollbackIfLate(lasting, lane.ID, lane.OpenWatch)
	}
}

// awaitRecord returns false if the loop ends before the journal has the result.
func (o *Owner) awaitRecord(end rollbackEnd) bool {
	select {
	case <-end.recordedCh:
	case <-o.loopDoneCh:
	}
	select {
	case <-end.recordedCh:
		return true
	default:
		return false
	}
}

// reportWithoutLease appends only the result, and leaves what follows to the active replica. It returns false if that has ended the rollback.
func (o *Owner) reportWithoutLease(ctx context.Context, before watcher.Lane, result actions.RollbackResult) (isReported bool) {
	retries := backoff.WithMaxRetries(backoff.NewConstantBackOff(scriptPollInterval), uint64(maxReportTime/scriptPollInterval))
	err := backoff.Retry(func() error {
		ctx, cancel := context.WithTimeout(ctx, confirmationTimeout)
		defer cancel()
		entries, err := o.Journal.ReadEntriesToRebuildLane(ctx, before.ID)
		if err != nil {
			return err
		}
		lane := watcher.RebuildLane(before.ID, entries)
		e, _ := lane.NextEntry(watcher.LaneInput{Now: o.Now(), RollbackResult: &result})
		if e.Kind != watcher.EntryRollbackEnded {
			return nil
		}
		e.ReplicaName, e.Partition = o.ReplicaName, o.Partition
		e.LeaseEpoch = entries[len(entries)-1].LeaseEpoch // a lane's epochs never go down
		written, err := o.Journal.AppendIfLaneUnchanged(ctx, e)
		isReported = !errors.Is(err, watcher.ErrJournalConflict) // only its acknowledgement may be lost
		if err == nil {
			o.logEntry(&lane, &lane, written)
		}
		return err
	}, retries)
	if err != nil {
		o.Logger.Error("recording how a rollback script ended failed; check which version is live",
			"lane", before.ID.String(), "watch", before.OpenWatch.Seq, "status", result.Status, "err", err)
	}
	return isReported
}

// resumeScript waits for the script that another daemon may have started. If that reports, the lane takes its result instead of this one.
func (o *Owner) resumeScript(ctx context.Context, lane watcher.Lane, grant actions.Grant, script scriptFactory) actions.RollbackResult {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		defer cancel()
		o.awaitReport(ctx, lane.ID, grant.IdempotencyKey())
	}()
	hasEnded := o.awaitScript(ctx, lane, grant, script)
	result := o.RollbackRunner.Resume(ctx, grant)
	if !hasEnded && result.Status == actions.ResultUnknown {
		result.FailureOrDoubtReason = "Its script hasn't reported within the plan's timeout, and may still be running. " + result.FailureOrDoubtReason
	}
	return result
}

// awaitReport returns when the journal has the rollback's result, or when ctx ends.
func (o *Owner) awaitReport(ctx context.Context, id rules.LaneID, key string) {
	for waitForNextPoll(ctx) {
		entries, err := o.Journal.ReadEntriesToRebuildLane(ctx, id)
		if err == nil && !watcher.RebuildLane(id, entries).IsRollbackUnfinished(key) {
			return
		}
	}
}

// awaitScript returns false if the script's time has passed, and nothing shows that it has ended. That its target is live doesn't.
func (o *Owner) awaitScript(ctx context.Context, lane watcher.Lane, grant actions.Grant, script scriptFactory) (hasEnded bool) {
	w := lane.OpenWatch
	stopTimeout, _ := script.OutlivesDaemon()
	timeout := cmp.Or(time.Duration(w.RollbackIntent.Timeout), grant.MaxDuration())
	startedAt := time.Now()
	timeLeft := max(0, w.RollbackIntendedAt.Add(timeout+stopTimeout).Sub(o.Now()))
	endsAt := startedAt.Add(timeLeft + maxReportDelay)
	isHere := false
	for {
		hasStarted, isRunning := script.FindCall(grant.IdempotencyKey())
		isHere = isHere || hasStarted
		switch {
		case isHere && !isRunning && !hasEnded:
			hasEnded = true
			endsAt = time.Now().Add(maxReportDelay)
		case isRunning:
			o.reportDelay(ctx, lane.ID, grant.IdempotencyKey(), actions.DelayInterrupted, "")
		case !isHere && timeLeft > 0 && time.Since(startedAt) >= maxReportDelay:
			o.tellOfSilentScript(ctx, lane, grant)
		}
		if time.Now().After(endsAt) || !waitForNextPoll(ctx) {
			return hasEnded
		}
	}
}

// tellOfSilentScript pages as for any rollback that another replica has decided, unless its target is live.
func (o *Owner) tellOfSilentScript(ctx context.Context, lane watcher.Lane, grant actions.Grant) {
	w := lane.OpenWatch
	o.reportDelay(ctx, lane.ID, grant.IdempotencyKey(), actions.DelayInterrupted, "")
	if o.Now().Sub(w.RollbackIntendedAt) < maxSilenceOfOtherReplica {
		return
	}
	spec := rules.RollbackSpec{ExecutorName: w.RollbackIntent.ExecutorName, ExecutorOptions: w.RollbackIntent.ExecutorOptions}
	live, err := o.RollbackRunner.QueryLiveVersion(ctx, spec, grant.RollbackSubject())
	if err == nil && lane.AnnouncedNameOfLiveVersion(live) == grant.RollbackSubject().TargetVersion {
		return
	}
	const why = "The daemon that decided it was interrupted or cut off, and hasn't reported. Its script may still be running on that machine."
	o.reportDelay(ctx, lane.ID, grant.IdempotencyKey(), actions.DelayStuck, why)
}

// waitForNextPoll returns false if ctx ends first.
func waitForNextPoll(ctx context.Context) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(scriptPollInterval):
		return true
	}
}
