package loop

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cenkalti/backoff/v4"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// confirmationTimeout also limits how old the server's first answer is when the executor is called.
const confirmationTimeout = 5 * time.Second

// superviseRollback runs or resumes the watch's rollback. Like everything in this file, it runs outside the loop and
// trusts only the server: after a freeze, the loop's memory is old.
func (o *Owner) superviseRollback(lane watcher.Lane, grant actions.Grant, run runFunc) rollbackEnd {
	ctx := o.tasks.Ctx
	var wasCalled atomic.Bool
	result := run(ctx, o.supervise(lane, grant, func() { wasCalled.Store(true) }))
	leaseErr := o.confirmLease(context.WithoutCancel(ctx))
	if leaseErr != nil && wasCalled.Load() {
		go o.noteRollbackIfLate(context.WithoutCancel(ctx), lane.ID, lane.OpenWatch) // it outlives the loop, which ends with the lease
	}
	// Without the lease, only a success that the next replica can't see for itself is worth an entry.
	isDone, isLeaseLost := result.Status == actions.ResultDone, errors.Is(leaseErr, ErrAnotherReplicaMayBeActive)
	return rollbackEnd{lane: lane.ID, result: result, wasCancelledByShutdown: ctx.Err() != nil && !isDone || isLeaseLost && (!isDone || result.LiveVersion != "")}
}

// supervise returns the grant, connected with the journal.
func (o *Owner) supervise(lane watcher.Lane, grant actions.Grant, onCall func()) actions.Grant {
	id, key := lane.ID, grant.IdempotencyKey()
	return grant.WithSupervision(actions.Supervision{
		IntendedAt:    time.Now().Add(lane.OpenWatch.RollbackIntendedAt.Sub(o.Now())), // the runner reads the machine's clock
		ConfirmCall:   func(ctx context.Context) error { return o.confirmRollbackCall(ctx, id, key) },
		AnnouncedName: lane.AnnouncedNameOfLiveVersion,
		OnCall:        onCall,
		RecordJob: func(ctx context.Context, job actions.Job) error {
			return o.tasks.Call(ctx, func(ctx context.Context) error {
				return o.applyInputAndStartRollback(ctx, id, watcher.LaneInput{RollbackJob: &watcher.RollbackJobReport{IdempotencyKey: key, Job: job}})
			})
		},
		OnDelay: func(ctx context.Context, delay actions.RollbackDelay) {
			o.reportDelay(ctx, id, key, delay, "")
		},
		OnStuck: func(ctx context.Context, why string) {
			if errors.Is(o.confirmLease(ctx), ErrAnotherReplicaMayBeActive) { // the next replica resumes the rollback
				return
			}
			o.reportDelay(ctx, id, key, actions.DelayStuck, why)
		},
	})
}

// reportDelay drops news of a rollback that has ended, because the lane would take it for the next one's.
// News that is lost comes again.
func (o *Owner) reportDelay(ctx context.Context, id rules.LaneID, key string, delay actions.RollbackDelay, why string) {
	_ = o.tasks.Call(ctx, func(ctx context.Context) error {
		if !o.getOrCreateLaneState(id).IsRollbackUnfinished(key) {
			return nil
		}
		return o.applyInputAndStartRollback(ctx, id, watcher.LaneInput{RollbackDelay: delay, RollbackStall: why})
	})
}

func (o *Owner) confirmLease(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, confirmationTimeout)
	defer cancel()
	return o.ConfirmLease(ctx)
}

// confirmRollbackCall returns nil if this replica holds the lease and the server knows no newer deployment. It reads
// the events before the journal, so that it can't miss one that moves from there to here.
func (o *Owner) confirmRollbackCall(ctx context.Context, id rules.LaneID, key string) error {
	if o.tasks.Ctx.Err() != nil { // a script that has asked to be tried again isn't
		return actions.MarkErrorPermanent(errors.New("the daemon lost NATS or its lease, or was stopped, before the next attempt"))
	}
	ctx, cancel := context.WithTimeout(ctx, confirmationTimeout)
	defer cancel()
	events, err := o.ReadUnhandledEvents(ctx, id)
	if err != nil {
		return err
	}
	entries, err := o.Journal.ReadEntriesToRebuildLane(ctx, id)
	if err != nil {
		return err
	}
	lane := watcher.RebuildLane(id, entries)
	if err := lane.CheckRollbackMayBeCalled(key); err != nil {
		return actions.MarkErrorPermanent(err)
	}
	if i := slices.IndexFunc(events, func(d rules.Deployment) bool { return lane.WouldEventStopRollback(d, o.Now()) }); i >= 0 {
		// Not permanent: the next event may cancel that deployment. The journal will tell.
		return fmt.Errorf("%s was announced in the meantime", events[i].Version)
	}
	return o.ConfirmLease(ctx)
}

// noteRollbackIfLate tells people about a call whose result no replica will record. A replica writes it on purpose
// without the lease, and it changes nothing in the lane.
func (o *Owner) noteRollbackIfLate(ctx context.Context, id rules.LaneID, w *watcher.Watch) {
	err := backoff.Retry(func() error {
		ctx, cancel := context.WithTimeout(ctx, confirmationTimeout)
		defer cancel()
		if err := o.ConfirmLease(ctx); !errors.Is(err, ErrAnotherReplicaMayBeActive) {
			return err
		}
		entries, err := o.Journal.ReadEntriesToRebuildLane(ctx, id)
		if err != nil || len(entries) == 0 {
			return err
		}
		e, isLate := watcher.RebuildLane(id, entries).NewLateRollbackNote(w, o.Now())
		if !isLate || slices.ContainsFunc(entries, func(e watcher.Entry) bool { return o.isOwnReportOfRollback(e, w) }) {
			return nil
		}
		e.ReplicaName, e.LeaseEpoch = o.ReplicaName, entries[len(entries)-1].LeaseEpoch // a lane's epochs never go down
		e.Partition = o.Partition
		_, err = o.Journal.AppendIfLaneUnchanged(ctx, e)
		return err
	}, backoff.NewExponentialBackOff())
	if err != nil {
		o.Logger.Error("a rollback may have run late, and recording that failed; check which version is live", "lane", id.String(), "watch", w.Seq, "err", err)
	}
}

// isOwnReportOfRollback reports whether this replica has told people itself how its call ended.
func (o *Owner) isOwnReportOfRollback(e watcher.Entry, w *watcher.Watch) bool {
	if e.NoteTopic == watcher.NoteTopicRollbackLate {
		return e.ReplicaName == o.ReplicaName && e.NotedEndedWatchSeq == w.Seq
	}
	return e.LeaseEpoch == o.LeaseEpoch && (e.Kind == watcher.EntryWatchClosed || e.SupersededWatchSeq() == w.Seq)
}
