package loop

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/internal/deployed"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
)

// maxEntriesPerInput limits the entries and conflicts per input, so that a lane can neither fill
// the journal nor block the loop.
const maxEntriesPerInput = 100

// Thousands of watches would journal their verdicts at one tick, or that they have lost Prometheus, and each entry waits
// for the disk. Those beyond the limit are written at a later tick: see watcher.LaneInput.IsJournalBusy.
const (
	maxStatusEntriesPerSecond = 20
	maxStatusEntriesAtOnce    = 750
	// entriesReservedForNewVerdicts keeps the first watches of each tick from using up the limit with repeats.
	entriesReservedForNewVerdicts = maxStatusEntriesAtOnce / 4
)

func isStatusEntry(e watcher.Entry) bool {
	return e.Kind == watcher.EntryVerdicts || e.NoteTopic == watcher.NoteTopicMetricsLost || e.NoteTopic == watcher.NoteTopicMetricsBack
}

// applyInputAndStartRollback drives a lane with an input, then starts the rollback that it may have decided on.
func (o *Owner) applyInputAndStartRollback(ctx context.Context, id rules.LaneID, in watcher.LaneInput) error {
	h := o.getOrCreateLaneState(id)
	return o.runAndSuspendLaneOnRepeatedPanic(ctx, h, func() error {
		if err := o.appendEntriesForInput(ctx, h, in); err != nil {
			return err
		}
		o.controls.Follow(h.State)
		err := o.startPendingRollback(ctx, h)
		o.releases.Lead(ctx, h.State) // before any event of that rollback reaches the other parts; ticks try again
		return err
	})
}

// applyInputsAndStartRollbacks returns an error or nil for each input. Each must be for another lane, and none may be a round.
func (o *Owner) applyInputsAndStartRollbacks(ctx context.Context, inputs []lanes.Input) []error {
	errs := make([]error, len(inputs))
	var writing sync.WaitGroup
	for i, in := range inputs {
		h := o.getOrCreateLaneState(in.Lane)
		writing.Go(func() {
			errs[i] = o.runAndSuspendLaneOnRepeatedPanic(ctx, h, func() error { return o.appendEntriesForInput(ctx, h, in.LaneInput) })
		})
	}
	writing.Wait()
	for i, in := range inputs {
		if h := o.getOrCreateLaneState(in.Lane); errs[i] == nil {
			errs[i] = o.runAndSuspendLaneOnRepeatedPanic(ctx, h, func() error { return o.startPendingRollback(ctx, h) })
		}
	}
	return errs
}

// appendEntriesForInput appends the entries that follow from an input, one at a time, until the lane asks for
// no more. After a conflict it reads the lane again and continues. After any other error the caller
// may pass the same input again. It changes only this lane, and reads others only for a round. So
// several lanes may get other inputs concurrently.
func (o *Owner) appendEntriesForInput(ctx context.Context, h *laneState, in watcher.LaneInput) (err error) {
	defer o.lanes.Publish(h.State) // evaluations change without an entry
	h.IdleUntil = time.Time{}
	if err := o.recordUnwrittenVotes(ctx, h); err != nil {
		return err
	}
	in = o.completeLaneInput(h, in)
	if h.SuspendedReason != "" && in.ExpectsReply() {
		return fmt.Errorf("lane %s is suspended: %s", h.ID, h.SuspendedReason)
	}
	for range maxEntriesPerInput {
		e, ok := h.NextEntry(in)
		if !ok {
			h.forgetBlockedEntryIfObsolete(in)
			return nil
		}
		if e.Kind == watcher.EntryRulingChanged && in.EvaluationRound != nil && in.JoinableQuestions == nil {
			if in.JoinableQuestions = o.lanes.JoinableQuestions(h.State, in); in.JoinableQuestions != nil {
				continue // rules again. Only now is it worth looking at all lanes.
			}
		}
		if isStatusEntry(e) {
			o.statusEntryLimiter.AllowN(in.Now, 1)
			in.IsJournalBusy = o.statusEntryLimiter.TokensAt(in.Now) < 1
		}
		if e.Kind == watcher.EntryRollbackDecided {
			if in.ActiveSafetyGuards.BudgetSpentReason, err = o.budget.Charge(ctx, h.Lane, e); err != nil {
				o.recordFailedAppend(h, watcher.Entry{Kind: watcher.EntryBudgetCharged, Ruling: e.Ruling}, fmt.Errorf("charge the rollback budget: %w", err))
				return err
			}
			if in.ActiveSafetyGuards.BudgetSpentReason != "" {
				continue // rules again, now with the spent budget
			}
		}
		if e.Kind == watcher.EntryRollbackVerification && h.OpenWatch.HasRollbackHelped(e) {
			o.budget.Credit(ctx, h.Lane)
		}
		if err = o.appendAndApplyEntryOrReloadLane(ctx, h, e); err != nil {
			o.recordFailedAppend(h, e, err)
			return err
		}
		in.IsPageDue, in.IsGraveHarmPageDue = false, false
	}
	return fmt.Errorf("lane %s: one input led to more than %d entries", h.ID, maxEntriesPerInput)
}

// completeLaneInput adds the current time, safety guards and people on call to an input.
func (o *Owner) completeLaneInput(h *laneState, in watcher.LaneInput) watcher.LaneInput {
	in.Now, in.ClockStep = o.Now(), h.clockStep
	room := o.statusEntryLimiter.TokensAt(in.Now)
	in.IsJournalBusy, in.SkipsRepeatedVerdicts = room < 1, room < entriesReservedForNewVerdicts
	in.ActiveSafetyGuards = o.ActiveSafetyGuardsForService(h.ID.Service)
	in.Release = o.releases.Describe(h.Lane, in)
	in.DeploymentEvent = o.withSharedSeries(in.DeploymentEvent)
	in.IsLiveVersionAssumed = o.AssumesLiveVersion
	var reach release.Reach
	if in.Release != nil {
		reach = in.Release.Reach
	}
	if h.OpenWatch == nil && in.PlanToReopen != nil {
		reopened := o.conditionsOfPart(*h.Lane, in.PlanToReopen, reach)
		in.ActiveSafetyGuards, in.OnCall = reopened.ActiveSafetyGuards, reopened.OnCall
	}
	if h.OpenWatch != nil {
		if h.Current() != nil {
			in.LastEvaluations, in.Serving = h.Evaluator.Evaluations, h.Evaluator.Serving
		}
		in.JoinedQuestionState = o.lanes.JoinedQuestionState(h.OpenWatch)
		o.pages.Complete(h.OpenWatch, &in)
		if in.Vote != nil && in.KnownVoteRefusal == nil {
			// Check this before the input escalates the question, which may admit more voters.
			in.KnownVoteRefusal = h.OpenWatch.CheckVote(*in.Vote)
		}
		in.ActiveSafetyGuards.BudgetSpentReason = o.budget.SpentReason(*h.Lane, reach, in.Now)
		if len(h.OpenWatch.Plan.OnCallScheduleByGroup) > 0 {
			in.OnCall = o.OnCallPeopleForPlan(*h.OpenWatch.Plan)
		}
	}
	return in
}

// conditionsOfPart is completeLaneInput for a lane that isn't driven now, or has no open watch.
func (o *Owner) conditionsOfPart(l watcher.Lane, plan *rules.Plan, reach release.Reach) watcher.LaneInput {
	in := watcher.LaneInput{Now: o.Now(), ActiveSafetyGuards: o.ActiveSafetyGuardsForService(l.ID.Service)}
	if last := l.LastWatched(); last != nil {
		l.OpenWatch = &watcher.Watch{Seq: last.WatchSeq, Deployment: last.Deployment, RollbackTarget: last.RollbackTarget, Plan: plan}
		in.ActiveSafetyGuards.BudgetSpentReason = o.budget.SpentReason(l, reach, in.Now)
	}
	if len(plan.OnCallScheduleByGroup) > 0 {
		in.OnCall = o.OnCallPeopleForPlan(*plan)
	}
	return in
}

// appendAndApplyEntryOrReloadLane appends an entry and applies it to the lane once the journal has acknowledged it.
func (o *Owner) appendAndApplyEntryOrReloadLane(ctx context.Context, h *laneState, e watcher.Entry) error {
	e.ReplicaName, e.LeaseEpoch, e.Partition = o.ReplicaName, o.LeaseEpoch, o.Partition
	if h.Current() != nil {
		e = addCurvesToEntry(h.Evaluator, e)
	}
	if e.Kind == watcher.EntryWatchOpened {
		e.Release = o.releases.FindFailedPart(h.Lane, e)
	}
	before := h.Lane
	o.pages.Join(before, &e)
	written, err := o.Journal.AppendIfLaneUnchanged(ctx, e)
	if err != nil {
		o.pages.Forget(e)
	}
	if errors.Is(err, watcher.ErrJournalConflict) {
		o.Logger.Info("another replica wrote to this lane; reading it again", "lane", h.ID.String(), "kind", string(e.Kind), "after", e.Seq)
		return o.reloadLane(ctx, h)
	}
	if err != nil {
		return err
	}
	h.Lane = new(h.WithEntryApplied(written))
	o.pages.Record(before, h.Lane, written)
	o.lanes.Publish(h.State)
	if o.OnEntry != nil {
		o.OnEntry(h.Lane, written)
	}
	h.awaitsFirstVerdict = h.awaitsFirstVerdict || written.Kind == watcher.EntryWatchOpened
	if written.Kind != watcher.EntryVerdicts {
		o.changeCount.Add(1)
	}
	if written.ClockStep != 0 {
		h.DropEvaluator() // its instants are those of the old clock
	}
	if written.Records != nil && !h.HasSamePeriodsAs(before) {
		h.DropEvaluator() // it has learned harm as usual
	}
	if deployed.IsAmendment(written.NoteTopic) && hasOtherImage(before.OpenWatch, h.OpenWatch) {
		h.DropEvaluator() // scans are looked up by it
	}
	o.versions.OnEntry(h.State, written)
	o.signs.OnEntry(h.State)
	o.causes.OnEntry(h.State)
	if mayRollbackWaitFor(written) {
		h.blockedEntry = nil
	}
	o.MetricsRecorder.CountEntry(written)
	if w := h.OpenWatch; w != nil && written.Kind == watcher.EntryRollbackDecided {
		o.MetricsRecorder.ObserveTimeToDecision(written.At.Sub(w.Deployment.OccurredAt))
	}
	o.logEntry(before, h.Lane, written)
	return nil
}

func hasOtherImage(before, after *watcher.Watch) bool {
	if before == nil || after == nil {
		return false
	}
	return before.Deployment.Artifact != after.Deployment.Artifact || before.Deployment.Image != after.Deployment.Image
}

func (o *Owner) reloadLane(ctx context.Context, h *laneState) error {
	entries, err := o.Journal.ReadEntriesToRebuildLane(ctx, h.ID)
	if err != nil {
		return fmt.Errorf("read the lane again: %w", err)
	}
	if err := o.checkNotWatchedByOtherPartition(h.ID, entries); err != nil {
		return err
	}
	o.restoreLaneFromEntries(h, entries)
	return nil
}

func (o *Owner) restoreLaneFromEntries(h *laneState, entries []watcher.Entry) {
	defer o.lanes.Publish(h.State)
	h.IdleUntil = time.Time{}
	o.pages.Restore(h.OpenWatch, h.ID, entries)
	wasSuspended := h.SuspendedReason != ""
	if h.Lane = new(watcher.RebuildLane(h.ID, entries)); h.SuspendedReason != "" && !wasSuspended {
		o.Logger.Error("lane is suspended", "lane", h.ID.String(), "reason", h.SuspendedReason)
	}
	if h.DamageReason != "" {
		o.Logger.Error("lane is damaged", "lane", h.ID.String(), "reason", h.DamageReason)
	}
}

// recordUnwrittenVotes comes before every other input. Otherwise a countdown that has ended meanwhile
// would roll back as if no one had objected.
func (o *Owner) recordUnwrittenVotes(ctx context.Context, h *laneState) error {
	votes := h.UnwrittenVotes
	h.UnwrittenVotes = nil // recordFailedAppend puts a vote to keep back
	for i := range votes {
		if err := o.appendEntriesForInput(ctx, h, watcher.LaneInput{Vote: &votes[i]}); err != nil {
			h.UnwrittenVotes = append(h.UnwrittenVotes, votes[i+1:]...)
			return err
		}
	}
	return nil
}
