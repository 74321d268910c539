package watcher

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
)

func (r PersonRequest) toOrder(order authority.VoteChoice, at time.Time) *authority.Vote {
	return &authority.Vote{Person: r.RequestedBy, Proof: r.Proof, Choice: order, Reason: r.Reason, At: at}
}

func (l Lane) newWatchCancellationEntry(in LaneInput) (Entry, bool) {
	r := in.CancelRequest
	if r == nil || l.CheckCancelRequest(in) != nil {
		return Entry{}, false
	}
	e := l.newWatchClosedEntry(in.Now, OutcomeCancelled, strings.TrimSuffix(r.RequestedBy+" cancelled the watch: "+r.Reason, ": ")+".")
	e.Order = r.toOrder(authority.OrderCancelWatch, in.Now)
	return e, true
}

// CheckCancelRequest returns why the person can't cancel the watch now, or nil.
func (l Lane) CheckCancelRequest(in LaneInput) error {
	switch w := l.OpenWatch; {
	case w == nil:
		return fmt.Errorf("%w: no deployment of %s is being watched", ErrRefused, l.ID)
	case w.RollbackDecision != nil:
		return fmt.Errorf("%w: %s is already being rolled back", ErrRefused, l.ID)
	}
	if q := l.openOrDisarmedQuestion(in); q != nil {
		if err := q.CheckMayCancelWatch(in.CancelRequest.RequestedBy); err != nil {
			return fmt.Errorf("%w: voters decide whether %s stays live, and %w", ErrRefused, l.OpenWatch.Deployment.Version, err)
		}
	}
	return nil
}

// CheckFalseAlarmReport returns why the person can't report the false alarm now, or nil. A report makes the lane
// trust a version again, so during a question or a rollback it takes a person who may vote keep.
func (l Lane) CheckFalseAlarmReport(in LaneInput) error {
	w, report := l.OpenWatch, in.FalseAlarmReport
	switch {
	case l.Ledger.wasWatchFalseAlarm(report.FalseAlarmWatchSeq):
		return fmt.Errorf("%w: watch %d of %s is already marked as a false alarm", ErrRefused, report.FalseAlarmWatchSeq, l.ID)
	case w == nil, w.awaitsMergeOf(report.FalseAlarmWatchSeq) && len(w.RollbackDecision.Votes) == 0:
		return nil
	case w.Seq == report.FalseAlarmWatchSeq && !w.awaitsMerge():
		return fmt.Errorf("%w: the watch of %s is still open: report it when it has ended", ErrRefused, l.ID)
	}
	q := l.openOrDisarmedQuestion(in)
	if w.RollbackDecision != nil {
		q = w.newQuestion(*w.Ruling, 0, in.Now) // after an automatic decision it has no voters
		if slices.ContainsFunc(w.RollbackDecision.Votes, func(v authority.Vote) bool { return v.Person == report.RequestedBy }) {
			q.EscalationLevel = len(q.MatchedAuthority.Escalations) // an escalation may have added them
		}
	}
	if q == nil {
		return nil
	}
	if err := q.CheckMayKeepVersion(report.RequestedBy); err != nil {
		return fmt.Errorf("%w: an approval request or rollback of %s is open, and %w: try again when it has ended", ErrRefused, w.Deployment.Version, err)
	}
	return nil
}
