package watcher

import (
	"fmt"
	"time"
)

// ClockStep says how far the clock was set, in total, while a watch was open.
type ClockStep struct {
	WatchSeq uint64
	Total    time.Duration
	// UndoCheckEndsAt replaces Total if the watch had ended with a rollback. It is a time of the new clock.
	UndoCheckEndsAt time.Time
}

func (l Lane) newClockStepNote(in LaneInput) (Entry, bool) {
	w, step := l.OpenWatch, in.ClockStep
	if w == nil || step == nil || step.WatchSeq != w.Seq || step.Total == w.TotalClockStep {
		return Entry{}, false
	}
	by := step.Total - w.TotalClockStep
	text := fmt.Sprintf("Bakewatch's clock was changed by %s. The watch keeps the time that it had left.", by.Round(time.Second))
	return Entry{Kind: EntryNoted, NoteTopic: NoteTopicClockStepped, ClockStep: by, Text: text}, true
}

// NewUndoCheckClockStep returns the step for a lane without a watch, or nil if its last rollback isn't checked any more.
func (l Lane) NewUndoCheckClockStep(oldNow time.Time, by time.Duration) *ClockStep {
	last := l.newestWatch(oldNow)
	if !l.looksForUndo(last, oldNow) {
		return nil
	}
	return &ClockStep{WatchSeq: last.WatchSeq, UndoCheckEndsAt: last.UndoCheckEndsAt.Add(by)}
}

// newUndoCheckClockStepNote has no text, because it is no news for people.
func (l Lane) newUndoCheckClockStepNote(in LaneInput) (Entry, bool) {
	step := in.ClockStep
	if step == nil || step.UndoCheckEndsAt.IsZero() {
		return Entry{}, false
	}
	last := l.newestWatch(in.Now)
	by := step.UndoCheckEndsAt.Sub(last.UndoCheckEndsAt)
	return Entry{Kind: EntryNoted, NoteTopic: NoteTopicClockStepped, ClockStep: by}, last.WatchSeq == step.WatchSeq && by != 0
}

func (l Ledger) withClockStep(by time.Duration) Ledger {
	l = l.withHistory(l.History().WithClockStep(min(by, 0)))
	shiftTimes(min(by, 0), &l.LiveSince)
	l = l.withLastWatch(func(p *PastWatch) { shiftTimes(by, &p.RolledBackAt, &p.UndoCheckEndsAt) })
	return l
}

// applyClockStep moves every time that a deadline counts from.
func applyClockStep(w *Watch, e Entry) {
	by := e.ClockStep
	w.TotalClockStep += by
	// Never forward: if the time has really passed, the version would become its own baseline.
	shiftTimes(min(by, 0), &w.Deployment.OccurredAt, &w.OpenedAt, &w.start.announcedAt)
	shiftTimes(by, &w.BakeStartedAt, &w.rolloutFailedAt, &w.BakeExtendedAt, &w.LastEvaluationsJournaledAt,
		&w.LabelInferredAt, &w.LastBreachEndedAt, &w.KeptByVoteAt, &w.QuestionPausedAt, &w.LastAskedAt, &w.RollbackIntendedAt, &w.RollbackEndedAt)
	w.Stage = w.Stage.copyWithChange(func(s *RolloutStage) { shiftTimes(by, &s.StartedAt, &s.PassedAt, &s.LastPutOnHoldAt) })
	if w.Question != nil {
		q := *w.Question
		shiftTimes(by, &q.AskedAt, &q.CurrentLevelAskedAt, &q.CurrentLevelDeliveredAt)
		if q.MoreTimeVote != nil {
			q.MoreTimeVote = new(*q.MoreTimeVote)
			shiftTimes(by, &q.MoreTimeVote.At)
		}
		w.Question = &q
	}
}

func shiftTimes(by time.Duration, times ...*time.Time) {
	for _, t := range times {
		if !t.IsZero() {
			*t = t.Add(by)
		}
	}
}
