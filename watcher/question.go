package watcher

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
)

// ErrNoOpenQuestion says that there is nothing to vote on.
var ErrNoOpenQuestion = errors.New("no question is open")

func (l Lane) newVoteOrRefusalEntry(in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if in.Vote == nil || w == nil {
		return Entry{}, false
	}
	err := in.KnownVoteRefusal
	if err == nil {
		err = w.CheckVote(*in.Vote)
	}
	isOpen := w.Question != nil && w.Question.QuestionSeq == in.Vote.QuestionSeq
	switch {
	case w.IsLastRecordedVote(*in.Vote):
		return Entry{}, false
	case err == nil:
		return Entry{Kind: EntryVoted, Vote: in.Vote}, true
	case in.Vote.Person == "" && !isOpen:
		return Entry{}, false
	}
	return newVoteRefusalNote(w.OpenQuestionRefusedVotes, *in.Vote, err)
}

// CheckVote returns nil if the vote counts now, or the reason why it doesn't.
func (w *Watch) CheckVote(v authority.Vote) error {
	if w.Question == nil {
		return ErrNoOpenQuestion
	}
	return w.Question.CheckVote(v)
}

// IsLastRecordedVote reports whether this vote is recorded already.
func (w *Watch) IsLastRecordedVote(v authority.Vote) bool {
	last := w.LastVote
	return last != nil && last.QuestionSeq == v.QuestionSeq && last.Person == v.Person && last.Choice == v.Choice && last.At.Equal(v.At)
}

// newQuestionOutcomeOrEscalationEntry returns the entry that ends or escalates a question when enough
// people have agreed or its time is over.
func (l Lane) newQuestionOutcomeOrEscalationEntry(in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if w == nil || w.Question == nil || w.IsRollbackDeployment || l.isBeingReplaced(in) { // a rollback gets a new ruling in the next round
		return Entry{}, false
	}
	choice, agreed := w.Question.AgreedChoice()
	switch {
	case agreed && choice == authority.ChoiceKeepVersion:
		return Entry{Kind: EntryNoted, NoteTopic: NoteTopicVersionKeptByVotes, Text: fmt.Sprintf("%s stays live. %s %s", w.Deployment.Version, DescribeVotes(w.Question.Votes), w.describeSnoozeAfterKeep())}, true
	case agreed && in.ActiveSafetyGuards.DisarmedReason == "":
		return l.newEntryOnAgreement(in), in.Release != nil || !w.Ruling.Release.IsTogether()
	case agreed || !w.isQuestionOverdue(in.Now):
		return Entry{}, false
	case w.mustAskAgain(in): // by the next ruling, if that still sees the breach
		return l.newQuestionUnansweredNote(in), !in.Now.Before(w.breachConfirmationDeadline())
	}
	if next, more := w.Question.NextEscalationStep(); more {
		return l.newReminderOrEscalationEntry(in, ReminderOnEscalation, next.AddedGroup), true
	}
	return l.newActionOnVoteTimeoutEntry(in)
}

func (w *Watch) isQuestionOverdue(now time.Time) bool {
	deadline, runs := w.Question.CurrentLevelDeadline()
	if !runs {
		deadline = w.firstDeliveryDeadline()
	}
	return !now.Before(deadline)
}

// firstDeliveryDeadline returns until when a question waits for its first confirmed delivery:
// as long as voters would have and, at the last escalation, at least until the bake ends.
func (w *Watch) firstDeliveryDeadline() time.Time {
	deadline := w.Question.CurrentLevelAskedAt.Add(w.Question.CurrentLevelVoteTimeout())
	if _, more := w.Question.NextEscalationStep(); more {
		return deadline
	}
	if bake := w.BakeEndsAt(); bake.After(deadline) {
		return bake
	}
	return deadline
}

// vetoCountdownBlockedReason says why no veto countdown may run: people who can't have heard of it
// can't object.
func (w *Watch) vetoCountdownBlockedReason(now time.Time) string {
	if q := w.Question; q != nil && q.IsVetoCountdown && !q.WasDeliveredAtAnyLevel && w.isQuestionOverdue(now) {
		return "No notification to those who may object was confirmed as delivered."
	}
	return w.powerLimitReasonOfLastQuestion(authority.UndeliveredPowerLimitName)
}

func (w *Watch) budgetSpentReasonNowOrWhenAsked(now string) string {
	if now != "" {
		return now
	}
	return w.powerLimitReasonOfLastQuestion(authority.BudgetPowerLimitName)
}

// powerLimitReasonOfLastQuestion returns the reason of a power limit that led to the last question. It keeps
// applying, so that what people were asked about isn't decided without them later.
func (w *Watch) powerLimitReasonOfLastQuestion(name string) string {
	if w.Question == nil && !w.WasQuestionUnanswered && !w.WasQuestionUndelivered {
		return ""
	}
	for _, limit := range w.Ruling.PowerLimits {
		if limit.Name == name {
			return limit.Reason
		}
	}
	return ""
}

// breachConfirmationDeadline returns until when an overdue question waits for a round that sees the breach: until the
// bake ends, and at least for the plan's blind_for, so that one failed query doesn't prevent the rollback.
func (w *Watch) breachConfirmationDeadline() time.Time {
	deadline := w.firstDeliveryDeadline()
	if vote, runs := w.Question.CurrentLevelDeadline(); runs && vote.Add(time.Duration(w.Plan.MaxBlindDuration)).After(deadline) {
		return vote.Add(time.Duration(w.Plan.MaxBlindDuration))
	}
	return deadline
}

// newActionOnVoteTimeoutEntry ends a question after its last escalation. If the plan says to roll back then,
// it waits for a round that sees the breach.
func (l Lane) newActionOnVoteTimeoutEntry(in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	q := w.Question
	switch {
	case q.IsVetoCountdown && (!q.WasDeliveredAtAnyLevel || in.ActiveSafetyGuards != (ActiveSafetyGuards{})):
		return Entry{}, false // the next round's ruling turns it into a question
	case !q.WasDeliveredAtAnyLevel:
		return Entry{Kind: EntryNoted, NoteTopic: NoteTopicQuestionUndelivered, Text: fmt.Sprintf("No notification was confirmed as delivered, so %s stays live.", w.Deployment.Version)}, true
	case !w.maySilenceRollBack() || in.ActiveSafetyGuards != (ActiveSafetyGuards{}):
		return l.newQuestionUnansweredNote(in), true
	case !l.inputHasUsableEvaluations(in):
		return Entry{}, false
	}
	return l.judgeSilence(in)
}

// newBreachOverDuringQuestionNote notes once that the service recovered while the question stays open.
func (w *Watch) newBreachOverDuringQuestionNote(ruling authority.Ruling) (Entry, bool) {
	if w.HasRecoveredDuringQuestion {
		return Entry{}, false
	}
	return Entry{Kind: EntryNoted, NoteTopic: NoteTopicBreachOverDuringQuestion, Text: ruling.DescribeRecovery() + ". The approval request stays open, as the plan says."}, true
}

func votesOnQuestion(q *authority.Question) []authority.Vote {
	if q == nil {
		return nil
	}
	return q.Votes
}

func (l Lane) newRollbackDecidedByVotesEntry() Entry {
	ruling := *l.OpenWatch.Ruling
	ruling.ExpectedAutoRollback = authority.AutoRollbackForecast{}
	return Entry{Kind: EntryRollbackDecided, Ruling: &ruling, RollbackDecision: &RollbackDecision{DecisionMethod: DecidedByVotes, Votes: l.OpenWatch.Question.Votes}}
}

// DescribeVotes returns a sentence such as `ben voted to roll back, eve voted to keep it ("slow start").`
func DescribeVotes(votes []authority.Vote) string {
	texts := make([]string, len(votes))
	for i, v := range votes {
		texts[i] = v.Person + " " + DescribeVoteChoice(v.Choice)
		if v.Reason != "" {
			texts[i] += fmt.Sprintf(" (%q)", v.Reason)
		}
	}
	return strings.Join(texts, ", ") + "."
}

// DescribeVoteChoice continues a sentence that begins with the voter.
func DescribeVoteChoice(choice authority.VoteChoice) string {
	switch choice {
	case authority.ChoiceRollBack:
		return "voted to roll back"
	case authority.ChoiceKeepVersion:
		return "voted to keep it"
	case authority.ChoiceApprove, authority.ChoiceReject, authority.ChoiceOverride:
		return "voted to " + string(choice)
	case authority.ChoiceWithdrawVote:
		return "withdrew the vote"
	case authority.ChoiceMoreVotingTime:
		return fmt.Sprintf("is looking into it, so there are %s more to vote", rules.Duration(authority.ExtraVotingTime))
	default:
		return "voted " + string(choice)
	}
}

// findQuestionWithSameVotes returns the first question that asks the same people for the same votes as the ruling, so that
// they are asked once, or nil.
func findQuestionWithSameVotes(others []JoinableQuestion, ruling authority.Ruling) *JoinedQuestionRef {
	if ruling.Power != rules.PowerAsk && ruling.Power != rules.PowerVeto {
		return nil
	}
	if ruling.Release.IsTogether() { // the other question hasn't named all that this one moves
		return nil
	}
	for _, other := range others {
		a, b := ruling.MatchedAuthority, other.Question.MatchedAuthority
		if (ruling.Power == rules.PowerVeto) == other.Question.IsVetoCountdown && maps.Equal(a.RequiredVotesByGroup, b.RequiredVotesByGroup) &&
			slices.Equal(a.Escalations, b.Escalations) && a.VoteTimeout == b.VoteTimeout && a.OnVoteTimeout == b.OnVoteTimeout &&
			maps.EqualFunc(ruling.AskedPeopleByGroup, other.Question.PeopleByGroup, slices.Equal) {
			return &JoinedQuestionRef{Lane: other.Lane, WatchSeq: other.WatchSeq, QuestionSeq: other.Question.QuestionSeq}
		}
	}
	return nil
}
