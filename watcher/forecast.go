package watcher

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/attention"
)

// minForecastShift is how much the expected time must change until the journal records it. People see minutes.
const minForecastShift = time.Minute

// decideRulingOnRound takes into account that a new question keeps the watch open, so that a calendar may end in time.
func decideRulingOnRound(l Lane, in LaneInput) authority.Ruling {
	w, c := l.OpenWatch, withoutServingTarget(l, in, l.rulingInput(in, in.EvaluationRound.Evaluations))
	ruling := authority.DecideRulingOnBreaches(c)
	deadline := in.Now.Add(time.Duration(ruling.MatchedAuthority.VoteTimeout))
	opensQuestion := ruling.Power == rules.PowerAsk && w.Ruling.Power < rules.PowerAsk
	if opensQuestion && deadline.After(c.WatchEndsAt) {
		c.WatchEndsAt = deadline
		return authority.DecideRulingOnBreaches(c)
	}
	return ruling
}

// findEarliestEnd returns until when a watch with a breach is sure to stay open.
func findEarliestEnd(w *Watch, now time.Time) time.Time {
	end := cmp.Or(w.BakeEndsAt(), now.Add(time.Duration(w.Plan.BakeDuration)))
	if w.Question == nil {
		return end
	}
	deadline, runs := w.Question.CurrentLevelDeadline()
	if !runs {
		deadline = w.firstDeliveryDeadline()
	}
	return slices.MaxFunc([]time.Time{end, deadline}, time.Time.Compare)
}

// newAutoRollbackRescheduledNote records a new forecast for the current ruling, so that older messages can be edited.
// It has a text, and so a message, only if a rollback that was announced doesn't come.
func (w *Watch) newAutoRollbackRescheduledNote(ruling authority.Ruling, at time.Time) (Entry, bool) {
	before, now := w.Ruling.ExpectedAutoRollback, ruling.ExpectedAutoRollback
	isTimeKnown, wasTimeKnown := !now.ExpectedAt.IsZero(), !before.ExpectedAt.IsZero()
	isOverdue := w.told.IsRollbackOverdue(at)
	if !isOverdue && now.IsPossible == before.IsPossible && isTimeKnown == wasTimeKnown && now.ExpectedAt.Sub(before.ExpectedAt).Abs() < minForecastShift {
		return Entry{}, false
	}
	e := Entry{
		Kind: EntryNoted, NoteTopic: NoteTopicAutoRollbackRescheduled, AutoRollbackForecast: &now,
		IsLull: !goesOn(ruling.Evaluations), IsRollbackOff: !mayYetRollBack(w, &ruling, at),
	}
	switch {
	case isOverdue && !e.IsLull:
		now.ExpectedAt = time.Time{}
		e.Text = strings.TrimSpace("Bakewatch hasn't rolled back as announced, and the trouble goes on. " + attention.DescribeForecast(now, at))
	case !wasTimeKnown, isTimeKnown, e.IsLull && w.wasForecastRevoked: // trouble that dies away seems to end several times
		return e, true
	case e.IsRollbackOff:
		e.Text = "Bakewatch won't roll back by itself as announced."
	default:
		e.Text = "Bakewatch won't roll back by itself as announced. The announced time is off, but a later rollback is possible."
	}
	if limit, isLimited := ruling.BindingLimit(); isLimited {
		e.Text += " " + limit.Reason
	}
	return e, true
}

func applyAutoRollbackForecast(w *Watch, e Entry) {
	isOverdue := w.told.IsRollbackOverdue(e.At) && !e.IsLull
	w.hasBrokenPromise = w.hasBrokenPromise || isOverdue
	w.wasForecastRevoked = w.wasForecastRevoked || e.Text != ""
	if e.AutoRollbackForecast != nil {
		w.Ruling = new(*w.Ruling)
		w.Ruling.ExpectedAutoRollback = *e.AutoRollbackForecast
	}
}

// describeSnoozeAfterKeep says what a vote to keep the version prevents, and for how long.
func (w *Watch) describeSnoozeAfterKeep() string {
	snooze := rules.Duration(SnoozeDurationAfterKeep(w.Question))
	if w.Ruling.ExpectedAutoRollback.IsPossible {
		return fmt.Sprintf("Bakewatch leaves it alone for %s unless it gets worse. If a rule is still breached then, Bakewatch may roll back by itself.", snooze)
	}
	return fmt.Sprintf("Bakewatch won't ask again for %s unless it gets worse.", snooze)
}

// MayYetActAlone reports whether Bakewatch could still come to roll back without votes.
func (w *Watch) MayYetActAlone(now time.Time) bool { return mayYetRollBack(w, w.Ruling, now) }
