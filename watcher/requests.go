package watcher

import (
	"fmt"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
)

// newRollbackRequestRulingEntry returns the entry that opens a question at a person's request. The
// plan's authority decides who votes, as for a breach.
func (l Lane) newRollbackRequestRulingEntry(in LaneInput) (Entry, bool) {
	if in.RollbackRequest == nil {
		return Entry{}, false
	}
	ruling, err := l.rulingOnRollbackRequest(in)
	return Entry{Kind: EntryRulingChanged, Ruling: &ruling}, err == nil
}

// CheckRollbackRequest returns why a rollback can't be requested now, or nil.
func (l Lane) CheckRollbackRequest(in LaneInput) error {
	_, err := l.rulingOnRollbackRequest(in)
	return err
}

func (l Lane) rulingOnRollbackRequest(in LaneInput) (authority.Ruling, error) {
	w := l.OpenWatch
	switch {
	case l.SuspendedReason != "":
		return authority.Ruling{}, fmt.Errorf("%w: lane %s is suspended: %s", ErrRefused, l.ID, l.SuspendedReason)
	case w == nil:
		return authority.Ruling{}, fmt.Errorf("%w: no deployment of %s is being watched", ErrRefused, l.ID)
	case w.RollbackDecision != nil:
		return authority.Ruling{}, fmt.Errorf("%w: %s is already being rolled back", ErrRefused, l.ID)
	case w.Question != nil:
		return authority.Ruling{}, fmt.Errorf("%w: question %d about it is already open; vote on that with `bakewatch answer`", ErrRefused, w.Question.QuestionSeq)
	}
	c := l.rulingInput(in, nil)
	c.RollbackRequest = &authority.PersonRollbackRequest{RequestedBy: in.RollbackRequest.RequestedBy, Reason: in.RollbackRequest.reasonOrPlaceholder(), At: in.Now}
	ruling := authority.DecideRulingOnBreaches(c)
	ruling.Evaluations = w.LastJournaledEvaluations.Unpack()
	if ruling.Power >= rules.PowerAsk {
		return ruling, nil
	}
	err := fmt.Errorf("%w: %s can't be rolled back now", ErrRefused, l.ID)
	for _, limit := range ruling.PowerLimits {
		if limit.MaxPower < rules.PowerAsk {
			err = fmt.Errorf("%w: %s", err, limit.Reason)
		}
	}
	return ruling, err
}

func (l Lane) newFalseAlarmEntry(in LaneInput) (Entry, bool) {
	report := in.FalseAlarmReport
	if report == nil || l.CheckFalseAlarmReport(in) != nil {
		return Entry{}, false
	}
	text := fmt.Sprintf("%s reported watch %d as a false alarm: %s.", report.RequestedBy, report.FalseAlarmWatchSeq, report.reasonOrPlaceholder())
	return Entry{Kind: EntryNoted, NoteTopic: NoteTopicFalseAlarm, NotedEndedWatchSeq: report.FalseAlarmWatchSeq, Text: text, Order: report.toOrder(authority.OrderReportFalseAlarm, in.Now)}, true
}
