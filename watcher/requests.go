package watcher

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/disarm"
	"github.com/bakewatch/bakewatch/rules"
)

// newRollbackRequestRulingEntry decides at a person's request where Bakewatch could decide by itself. Otherwise it
// opens a question, and the plan's authority says who votes.
func (l Lane) newRollbackRequestRulingEntry(in LaneInput) (Entry, bool) {
	if in.RollbackRequest == nil {
		return Entry{}, false
	}
	ruling, err := l.rulingOnRollbackRequest(in)
	if e, reopens := l.newReopeningEntry(in); reopens {
		return e, err == nil
	}
	if ruling.Power == rules.PowerAuto {
		order := in.RollbackRequest.toOrder(authority.OrderRequestRollback, in.Now)
		return Entry{Kind: EntryRollbackDecided, Ruling: &ruling, RollbackDecision: &RollbackDecision{DecisionMethod: DecidedByOrder}, Order: order}, true
	}
	return Entry{Kind: EntryRulingChanged, Ruling: &ruling, IsOnlyForChat: err == nil && isDecidedByRequest(l.OpenWatch, ruling, in)}, err == nil
}

// isDecidedByRequest reports whether the person's own vote, which follows at once, is all that the question needs.
func isDecidedByRequest(w *Watch, ruling authority.Ruling, in LaneInput) bool {
	q := w.newQuestion(ruling, 0, in.Now)
	vote := authority.Vote{Person: in.RollbackRequest.RequestedBy, Choice: authority.ChoiceRollBack, At: in.Now}
	if in.RollbackRequest.IsByBakewatch || q.CheckVote(vote) != nil {
		return false
	}
	_, isAgreed := q.WithVoteApplied(vote).AgreedChoice()
	return isAgreed
}

// CheckRollbackRequest returns why a rollback can't be requested now, or nil.
func (l Lane) CheckRollbackRequest(in LaneInput) error {
	_, err := l.rulingOnRollbackRequest(in)
	return err
}

func (l Lane) rulingOnRollbackRequest(in LaneInput) (authority.Ruling, error) {
	request := in.RollbackRequest
	if request.IsConfirmed {
		if err := l.CheckConfirmedOrder(*request); err != nil {
			return authority.Ruling{}, err
		}
	}
	l = l.asReopened(in)
	w := l.OpenWatch
	switch {
	case l.SuspendedReason != "":
		return authority.Ruling{}, fmt.Errorf("%w: lane %s is suspended: %s", ErrRefused, l.ID, l.SuspendedReason)
	case w == nil && request.IsConfirmed && in.PlanToReopen == nil:
		return authority.Ruling{}, fmt.Errorf("%w: %s can't be rolled back, because no plan covers it anymore. To see why: bakewatch check", ErrRefused, l.ID)
	case w == nil:
		return authority.Ruling{}, fmt.Errorf("%w: no deployment of %s is being watched", ErrRefused, l.ID)
	case request.Version != "" && request.Version != w.Deployment.Version:
		return authority.Ruling{}, fmt.Errorf("%w: %s runs %s by now, not %s", ErrRefused, l.ID, w.Deployment.Version, request.Version)
	case l.isBeingReplaced(in):
		return authority.Ruling{}, fmt.Errorf("%w: %s runs %s by now, not %s", ErrRefused, l.ID, in.Serving.Newer, w.Deployment.Version)
	case w.RollbackDecision != nil:
		return authority.Ruling{}, fmt.Errorf("%w: %s is already being rolled back", ErrRefused, l.ID)
	}
	chosen, err := findChosenTarget(l, in)
	if err != nil {
		return authority.Ruling{}, err
	}
	c := l.rulingInput(in, w.Ruling.Evaluations)
	c.RollbackRequest = &authority.PersonRollbackRequest{
		RequestedBy: request.RequestedBy, Reason: request.reasonOrPlaceholder(), At: in.Now,
		IsForRelease: request.IsForRelease, After: request.After, IsByBakewatch: request.IsByBakewatch, NamesTarget: request.IsConfirmed,
		ChosenTarget: chosen, Scope: request.Scope,
	}
	ruling := authority.DecideRulingOnRequest(c)
	if w.isLeftToVoters(c) {
		c.Evaluations = nil
		ruling = authority.DecideRulingOnBreaches(c)
	}
	if w.Question != nil && ruling.Power == rules.PowerAsk { // or the next round would take these for news, and drop the votes
		ruling.BreachedRuleNames = append(ruling.BreachedRuleNames, withoutRequest(w.Ruling.BreachedRuleNames)...)
	}
	ruling.Evaluations = w.LastJournaledEvaluations
	l.markIfHealthyPart(&ruling, in)
	switch {
	case request.After.WatchSeq != 0 && ruling.FallbackExecutorName != "": // no one has asked for that
		return authority.Ruling{}, fmt.Errorf("%w: %s is not reversible", ErrRefused, l.ID)
	case request.IsConfirmed && ruling.FallbackExecutorName != "": // the person has confirmed a rollback
		return authority.Ruling{}, fmt.Errorf("%w: %s can't be rolled back now: %s", ErrRefused, l.ID, cmp.Or(w.RollbackTarget.BelowRollbackFloorReason, w.Deployment.Version+" can't be undone."))
	case w.Question != nil && request.IsConfirmed && ruling.Power == rules.PowerAsk && ruling.RollbackTarget.Version != w.Ruling.RollbackTarget.Version:
		return ruling, checkMayChangeTarget(w, request.RequestedBy)
	case w.Question != nil && ruling.Power < rules.PowerAuto && !w.mayChangeScope(ruling):
		return authority.Ruling{}, fmt.Errorf("%w: question %d about it is already open; vote on that with `bakewatch answer %d roll-back`", ErrRefused, w.Question.QuestionSeq, w.Seq)
	case ruling.Power < rules.PowerAsk:
		return ruling, fmt.Errorf("%w: %s can't be rolled back now: %s", ErrRefused, l.ID, describeRefusal(ruling))
	}
	return ruling, nil
}

// isLeftToVoters reports whether an order would overrule people whom Bakewatch itself must obey: they have kept the
// version, or the plan gives the open question to them however strong the evidence is.
func (w *Watch) isLeftToVoters(c authority.RulingInput) bool {
	breach := rules.Evaluation{RuleName: w.Ruling.DecidingRuleName, Attribution: w.Ruling.BreachAttribution()}
	wasKept := w.reopens != nil && w.reopens.Outcome == OutcomeKeptByVotes
	return wasKept || c.Now.Before(w.KeptByVoteAt.Add(w.SnoozeDurationAfterKeep)) ||
		w.hasOpenOrPausedQuestion() && authority.FindAuthorityForBreach(c, breach).Power < rules.PowerAuto
}

func withoutRequest(ruleNames []string) []string {
	return slices.DeleteFunc(slices.Clone(ruleNames), func(name string) bool { return name == authority.ManualRequestRuleName })
}

func describeRefusal(ruling authority.Ruling) string {
	var reasons []string
	for _, limit := range ruling.PowerLimits {
		if limit.IsSafetyGuard {
			reasons = append(reasons, limit.Reason)
		}
	}
	if ruling.MatchedAuthority.Power < rules.PowerAsk {
		reasons = append(reasons, "No [[authority]] of the plan allows it.")
	}
	if isLimitedByDisarming(ruling) {
		reasons = append(reasons, disarm.HowToArm)
	}
	return strings.Join(reasons, " ")
}

func (l Lane) newFalseAlarmEntry(in LaneInput) (Entry, bool) {
	report := in.FalseAlarmReport
	if report == nil || l.CheckFalseAlarmReport(in) != nil {
		return Entry{}, false
	}
	text := fmt.Sprintf("%s reported watch %d as a false alarm: %s.", report.RequestedBy, report.FalseAlarmWatchSeq, report.reasonOrPlaceholder())
	return Entry{Kind: EntryNoted, NoteTopic: NoteTopicFalseAlarm, NotedEndedWatchSeq: report.FalseAlarmWatchSeq, Text: text, Order: report.toOrder(authority.OrderReportFalseAlarm, in.Now)}, true
}
