package watcher

import (
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
)

// This file journals what an incident has cost, so that it outlasts the metrics. Package serving counts it.

// timeForFixToShow is how long after the next rollout the end of the trouble still counts as that of the earlier release.
const timeForFixToShow = 5 * time.Minute

// withTotals completes the entries at which the count changes hands, or ends.
func (l Lane) withTotals(e Entry, in LaneInput) Entry {
	w := l.OpenWatch
	e.TimesByHarm = e.Kind == EntryWatchOpened
	isStep := e.Kind == EntryRollbackDecided || e.Kind == EntryRollbackEnded || e.Kind == EntryRollbackVerification
	if w == nil || !isStep && !e.endsOwnOrSupersededWatch() || w.onlyAsks() {
		return e
	}
	hadTrouble := isStep || w.RollbackDecision != nil || len(w.harmSeen) > 0 || w.trouble.symptom != "" || e.IsRollbackDeployment || e.Withheld != ""
	known := l.Ledger.History().TotalsOf(w.Deployment.Version)
	switch {
	case !hadTrouble:
		return e
	case w.VerificationEntry != nil:
		e.Totals = known
	case e.ServiceRecovered:
		e.Totals = in.Serving.Totals.Or(known).Closed()
	default:
		e.Totals = in.Serving.Totals.Or(known)
	}
	if e.Ledger != nil {
		e.Ledger = new(e.Ledger.withHistory(e.Ledger.History().WithOpenTotals(w.Seq, e.Totals)))
	}
	return e
}

// applyTotals is called after the entry's own applier.
func applyTotals(l *Lane, e Entry) {
	switch w := l.OpenWatch; {
	case e.Totals == nil, w == nil, e.Kind == EntryWatchOpened:
	case e.NoteTopic == serving.TopicTotals:
		l.Ledger = l.Ledger.withHistory(l.Ledger.History().WithOpenTotals(e.NotedEndedWatchSeq, e.Totals))
	default:
		l.Ledger = l.Ledger.withHistory(l.Ledger.History().WithRunningTotals(w.Deployment.Version, e.Totals))
	}
}

// newEarlierTotalsNote completes the totals of a release whose trouble has outlasted its watch.
func newEarlierTotalsNote(l Lane, in LaneInput) (Entry, bool) {
	w, earlier := l.OpenWatch, l.Ledger.History().FindOpenTotals()
	if w == nil || w.RollbackDecision != nil || earlier.OpenTotals == nil || in.Serving.EarlierTotals == nil || in.IsJournalBusy {
		return Entry{}, false
	}
	totals := in.Serving.EarlierTotals.Or(earlier.OpenTotals)
	end := totals.Span().To
	isFirstReading := end.Sub(earlier.OpenTotals.Span().To) > timeForFixToShow && earlier.OpenTotals.Span().To.Before(w.Deployment.OccurredAt)
	isOfThisRelease := !w.BakeStartedAt.IsZero() && end.Sub(w.BakeStartedAt) > timeForFixToShow
	e := Entry{Kind: EntryNoted, NoteTopic: serving.TopicTotals, NotedEndedWatchSeq: earlier.Watch, Totals: totals}
	isOfRevert := w.IsRollbackDeployment && !w.wasDiscovered && l.Ledger.History().Expected().IsSighting()
	isBreached := func(e rules.Evaluation) bool {
		return stopsPass(serving.AsIfEnforced(w.Plan), e) || e.Sign == rules.SignDoubt
	}
	if isOfRevert && !totals.IsOpen() && !w.IsBreached() && !slices.ContainsFunc(lastMeasurements(l, in), isBreached) {
		e.Text = fmt.Sprintf("The service has recovered. The regression of %s ended at %s.", earlier.Version, authority.FormatTimeInUTC(end))
	}
	return e, !isOfThisRelease && (isFirstReading || !totals.IsOpen())
}
