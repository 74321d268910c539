package watcher

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/attention"
)

// maySilenceRollBack reports whether the open question has told people so.
func (w *Watch) maySilenceRollBack() bool {
	q := w.Question
	return (q.IsVetoCountdown || w.Ruling.AnnouncedTimeoutAction() == rules.RollBackOnVoteTimeout) && !q.HasVoteForChoice(authority.ChoiceKeepVersion)
}

// judgeSilence ends an overdue question by the evidence of this round, or waits for a round that sees the breach.
func (l Lane) judgeSilence(in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	c, by := l.rulingInput(in, in.EvaluationRound.Evaluations), DecidedByVoteTimeout
	if w.Question.IsVetoCountdown {
		by = DecidedByVetoCountdown
	}
	if ruling, ok := authority.DecideRulingOnSilence(c, *w.Ruling); ok {
		return Entry{Kind: EntryRollbackDecided, Ruling: &ruling, RollbackDecision: &RollbackDecision{DecisionMethod: by, Votes: w.Question.Votes}}, true
	}
	note, deadline := l.newQuestionUnansweredNote(in), w.breachConfirmationDeadline()
	if ruling := authority.DecideRulingOnBreaches(c); ruling.IsEquivalentTo(*w.Ruling) {
		if limit, isLimited := ruling.BindingLimit(); isLimited {
			note.Text += " " + limit.Reason
		}
		return note, !w.mustSilenceWait(ruling, in.Now)
	}
	return note, !in.Now.Before(deadline) && !w.waitsForCatchUp(in, deadline)
}

// hasSilenceGainedPower reports whether people were told that the version stays without an answer, and new evidence has
// changed that. They are asked again, unless that would drop votes.
func (l Lane) hasSilenceGainedPower(in LaneInput) bool {
	w := l.OpenWatch
	if w.Question == nil || w.maySilenceRollBack() || len(w.Question.Votes) > 0 || w.Ruling.MatchedAuthority.OnVoteTimeout != rules.RollBackOnVoteTimeout {
		return false
	}
	c := l.rulingInput(in, in.EvaluationRound.Evaluations)
	_, rollsBack := authority.DecideRulingOnSilence(c, *w.Ruling)
	return rollsBack && authority.DecideRulingOnBreaches(c).AnnouncedTimeoutAction() == rules.RollBackOnVoteTimeout
}

// describeUnseenBreach says why the deciding rule doesn't confirm its breach now, or returns "".
func (l Lane) describeUnseenBreach(in LaneInput) string {
	w := l.OpenWatch
	evaluations := l.currentEvaluations(in)
	i := slices.IndexFunc(evaluations, func(e rules.Evaluation) bool { return e.RuleName == w.Ruling.DecidingRuleName })
	if i < 0 || w.Ruling.IsForMissingData {
		return ""
	}
	switch e := evaluations[i]; {
	case e.Verdict == rules.VerdictBlind, e.Verdict == rules.VerdictNoData, w.AreMetricsLost && in.LastEvaluations == nil && in.EvaluationRound == nil:
		return fmt.Sprintf("Prometheus returns no usable data for rule %q now.", phrase.Rule(l.OpenWatch.Plan, e.RuleName))
	case guard.HasEnded(e.Reasoning):
		return "That was measured earlier, and has ended since."
	case e.Verdict == rules.VerdictBreached:
		return ""
	case e.SequentialTest != nil && e.Verdict == rules.VerdictInconclusive: // its window still has the trouble
		return fmt.Sprintf("Rule %q doesn't see the breach now.", phrase.Rule(l.OpenWatch.Plan, e.RuleName))
	default:
		return strings.TrimSpace(fmt.Sprintf("Rule %q doesn't see the breach now. %s", phrase.Rule(l.OpenWatch.Plan, e.RuleName), e.Summarize()))
	}
}

// minReportedQuestionEndLateness is how late a question may be closed without a remark.
const minReportedQuestionEndLateness = time.Minute

func (l Lane) newQuestionUnansweredNote(in LaneInput) Entry {
	w := l.OpenWatch
	text, forecast, unseen := "No answer in time", attention.DescribeForecast(w.Ruling.ExpectedAutoRollback, in.Now), l.describeUnseenBreach(in)
	if len(w.Question.Votes) > 0 {
		text = "Too few votes in time"
	}
	switch {
	case forecast != "" && unseen == "":
		text += ". " + forecast
	case forecast != "":
		text += ". " + unseen + " If it sees the breach again, Bakewatch may roll back by itself."
	case w.MayYetActAlone(in.Now):
		text = strings.TrimSpace(text + ", so it isn't rolled back now. " + unseen)
	default:
		text = strings.TrimSpace(text + ", so " + w.Deployment.Version + " stays live. " + unseen)
	}
	if votes := w.Question.Votes; len(votes) > 0 {
		text += " " + DescribeVotes(votes)
	}
	// A question that may roll back is also late if it has waited for metrics.
	if deadline, runs := w.Question.CurrentLevelDeadline(); runs && in.Now.Sub(deadline) >= minReportedQuestionEndLateness && !w.maySilenceRollBack() {
		text += fmt.Sprintf(" This comes %s late, because Bakewatch wasn't running at the deadline.", rules.Duration(in.Now.Sub(deadline).Round(time.Second)))
	}
	return Entry{Kind: EntryNoted, NoteTopic: NoteTopicQuestionUnanswered, Text: text}
}
