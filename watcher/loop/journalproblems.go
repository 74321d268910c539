package loop

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

// JournalProblem is a lane whose entries can't be read or written. Notifications usually follow from entries, so
// the caller must send this one itself.
type JournalProblem struct {
	Lane rules.LaneID
	// DamageReason names the entry that can't be read. It is empty if writing fails.
	DamageReason string
	Message      actions.Message // zero: people have been paged already
}

// JournalProblems returns the current problems. It doesn't wait for the loop, which may be waiting for the journal.
func (o *Owner) JournalProblems() []JournalProblem {
	if problems := o.journalProblems.Load(); problems != nil {
		return *problems
	}
	return nil
}

func (h *laneState) appendJournalProblems(problems []JournalProblem) []JournalProblem {
	switch {
	case h.SuspendedReason != "" && h.panicCount < maxPanicsPerLane: // panics have their own note
		problems = append(problems, JournalProblem{h.ID, h.SuspendedReason, messages.BuildDamagedLaneMessage(*h.Lane)})
	case h.DamageReason != "" && h.WasDamageReported:
		problems = append(problems, JournalProblem{Lane: h.ID, DamageReason: h.DamageReason})
	case h.DamageReason != "":
		problems = append(problems, JournalProblem{h.ID, h.DamageReason, messages.BuildDamagedLaneMessage(*h.Lane)})
	}
	if h.blockedEntry != nil {
		problems = append(problems, JournalProblem{Lane: h.ID, Message: h.blockedEntry.message})
	}
	return problems
}

// publishJournalProblems adds the problem of the budget's lane to those of all other lanes.
func (o *Owner) publishJournalProblems(problems []JournalProblem) {
	if e := o.lastDamagedCharge; e.Seq != 0 {
		// No deployment repairs the budget's lane, so the problem ends when the charge no longer counts.
		if limit := o.CurrentOverallBudgetLimit().Limit; limit != nil && o.Now().Sub(e.At) < time.Duration(limit.Period) {
			reason := fmt.Sprintf("Journal entry %d (%s) is damaged.", e.Seq, e.Kind)
			m := messages.BuildDamageMessageWithoutService("the rollback budget", reason, "It counts as one rollback against the budget of all services, but against no plan's budget.")
			problems = append(problems, JournalProblem{watcher.BudgetJournalLaneID, reason, m})
		}
	}
	slices.SortStableFunc(problems, func(a, b JournalProblem) int { return lanes.CompareIDs(a.Lane, b.Lane) })
	o.journalProblems.Store(&problems)
}

// blockedEntry is an entry that the journal refuses, and that a rollback may wait for.
type blockedEntry struct {
	kind    watcher.EntryKind
	message actions.Message
}

// appendErrorLogInterval is needed because a lane retries at every tick, and the log may be on the full disk.
const appendErrorLogInterval = 10 * time.Second

func (o *Owner) recordFailedAppend(h *laneState, e watcher.Entry, err error) {
	o.MetricsRecorder.CountFailedAppend(e.Kind)
	if e.Kind == watcher.EntryVoted && e.Vote.Choice == authority.ChoiceKeepVersion {
		h.UnwrittenVotes = append(h.UnwrittenVotes, *e.Vote)
	}
	isNewlyBlocked := h.blockedEntry == nil && mayRollbackWaitFor(e)
	isDue := isNewlyBlocked || time.Since(h.appendErrorLoggedAt) >= appendErrorLogInterval
	if isDue && !errors.Is(err, context.Canceled) { // the loop's end has its own line
		h.appendErrorLoggedAt = time.Now()
		o.Logger.Warn("append to the journal failed", "lane", h.ID.String(), "kind", string(e.Kind), "err", err)
	}
	if mayRollbackWaitFor(e) {
		h.blockedEntry = &blockedEntry{e.Kind, messages.BuildUnwrittenEntryMessage(*h.Lane, e, err)}
	}
}

// mayRollbackWaitFor leaves out votes and requests, because their sender gets the error.
func mayRollbackWaitFor(e watcher.Entry) bool {
	switch e.Kind {
	case watcher.EntryRulingChanged:
		return e.Ruling.Power >= rules.PowerAsk && e.Ruling.PersonRollbackRequest == nil
	case watcher.EntryWatchOpened, watcher.EntryRemindedOrEscalated, watcher.EntryBudgetCharged, watcher.EntryRollbackDecided,
		watcher.EntryRollbackIntended, watcher.EntryRollbackEnded, watcher.EntryRollbackVerification:
		return true
	default:
		return e.NoteTopic == watcher.NoteTopicRollbackUndone || e.NoteTopic == watcher.NoteTopicRollbackStuck
	}
}

// forgetBlockedEntryIfObsolete is called when an input needs no more entries. The breach may be over, or
// the entry may have arrived after all.
func (h *laneState) forgetBlockedEntryIfObsolete(in watcher.LaneInput) {
	switch round := in.EvaluationRound; {
	case h.blockedEntry == nil:
	case h.blockedEntry.kind == watcher.EntryWatchOpened:
		if in.DeploymentEvent != nil {
			h.blockedEntry = nil
		}
	case h.blockedEntry.kind == watcher.EntryNoted:
		if in.LiveVersion != nil && in.LiveVersion.IsFresh {
			h.blockedEntry = nil
		}
	case h.OpenWatch == nil, round != nil && !round.CatchingUp && round.MetricsLostSince.IsZero():
		h.blockedEntry = nil
	}
}
