package watcher

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/acceptance"
)

// newVoterReminderEntryIfDue returns the entry that reminds voters, at half of their time and in the
// last minute. Questions of under a minute get no reminder.
func (l Lane) newVoterReminderEntryIfDue(in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if w == nil || w.Question == nil {
		return Entry{}, false
	}
	start, _ := w.Question.CurrentLevelVotingStart()
	deadline, runs := w.Question.CurrentLevelDeadline()
	total := deadline.Sub(start)
	switch {
	case !runs || !in.Now.Before(deadline):
		return Entry{}, false
	case total > 2*time.Minute && deadline.Sub(in.Now) <= time.Minute:
		return l.newReminderOrEscalationEntry(in, ReminderInLastMinute, ""), !w.wasReminderSentAtCurrentLevel(ReminderInLastMinute)
	case total >= time.Minute && in.Now.Sub(start) >= total/2:
		return l.newReminderOrEscalationEntry(in, ReminderAtHalfTime, ""), !w.wasReminderSentAtCurrentLevel(ReminderAtHalfTime)
	}
	return Entry{}, false
}

func (l Lane) newReminderOrEscalationEntry(in LaneInput, of ReminderOccasion, to string) Entry {
	w := l.OpenWatch
	return Entry{Kind: EntryRemindedOrEscalated, Text: l.describeUnseenBreach(in), Reminder: &Reminder{QuestionSeq: w.Question.QuestionSeq, Occasion: of, EscalationLevelBefore: w.Question.EscalationLevel, EscalatedToGroup: to}}
}

// wasReminderSentAtCurrentLevel reports whether this reminder was sent since the last escalation.
func (w *Watch) wasReminderSentAtCurrentLevel(of ReminderOccasion) bool {
	return slices.ContainsFunc(w.OpenQuestionReminders, func(r Reminder) bool {
		return r.Occasion == of && r.EscalationLevelBefore == w.Question.EscalationLevel
	})
}

// withCurrentFigures completes an entry whose message repeats the breach. Messages are built without the periodic verdicts.
func (l Lane) withCurrentFigures(e Entry, in LaneInput) Entry {
	isByVotes := e.Kind == EntryRollbackDecided && e.RollbackDecision.DecisionMethod == DecidedByVotes
	if isByVotes { // its ruling is the one that people voted on
		e.Evaluations = shrinkEvaluations(EvaluationsWithoutQueries(l.currentEvaluations(in)))
	}
	if e.Kind == EntryRemindedOrEscalated || e.NoteTopic == NoteTopicQuestionUnanswered || e.NoteTopic == NoteTopicQuestionUndelivered {
		e.Evaluations = EvaluationsWithoutQueries(l.currentEvaluations(in))
	}
	return e
}

func (l Lane) currentEvaluations(in LaneInput) []rules.Evaluation {
	if l.inputHasUsableEvaluations(in) {
		return in.EvaluationRound.Evaluations
	}
	return l.OpenWatch.lastEvaluations(in)
}

func (w *Watch) applyCurrentFigures(e Entry) {
	if len(e.Evaluations) > 0 {
		applyVerdicts(w, Entry{At: w.LastEvaluationsJournaledAt, Evaluations: e.Evaluations}) // the periodic verdicts keep their rhythm
	}
}

// proposeCurrentCeilings lets the answer accept mean what the last reminder has shown. Votes that are cast keep their ceilings.
func (w *Watch) proposeCurrentCeilings(latest []rules.Evaluation) {
	rule := w.Ruling.DecidingRuleName
	now := evaluationOfRule(rule, latest)
	_, isPending := w.accepted.Find(w.Deployment, rule, acceptance.Pending)
	if isPending || now.Verdict != rules.VerdictBreached || guard.HasEnded(now.Reasoning) {
		return
	}
	ruling := *w.Ruling
	ruling.Evaluations = slices.Clone(ruling.Evaluations)
	for i := range ruling.Evaluations {
		if ruled := &ruling.Evaluations[i]; ruled.RuleName == rule {
			ruled.Acceptable, ruled.Accepted = now.Acceptable, now.Accepted
		}
	}
	w.Ruling = &ruling
}
