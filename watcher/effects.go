package watcher

import (
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/judge/effect"
	"github.com/bakewatch/bakewatch/rules"
)

// NoteTopicLaterLook records a look at the live version after its watch. No ruling depends on it.
const NoteTopicLaterLook NoteTopic = "later-look"

// LookReport is the result of such a look.
type LookReport struct {
	effect.Result
	// Offer names the watch and its version.
	Offer RollbackOffer `json:"rollback"`
	Plan  *rules.Plan   `json:"-"` // names the channels
}

// withEffects completes the ledger of an entry that ends a bake.
func withEffects(ledger Ledger, l Lane, in LaneInput, e Entry) Ledger {
	staysLive := slices.Contains([]WatchOutcome{OutcomePassed, OutcomeUndecided, OutcomeKeptByVotes}, e.Outcome)
	if !staysLive || !l.inputHasUsableEvaluations(in) || in.EvaluationRound.ReportEffects == nil {
		return ledger
	}
	return withChanges(ledger, in.EvaluationRound.ReportEffects())
}

func withChanges(l Ledger, ofLastWatch *effect.Report) Ledger {
	return l.withLastWatch(func(p *PastWatch) { p.Changes = ofLastWatch })
}

// describeChanges says that nothing has changed only after a pass. Other watches may have seen too little.
func describeChanges(p PastWatch) string {
	text := p.Changes.DescribeChanges()
	if p.hasPassed() {
		text = p.Changes.Describe()
	}
	return strings.TrimSpace(text + " " + p.Changes.DescribeLater())
}

// FindWatchToLookAt returns the ended watch of a release that is still live, or nil.
func FindWatchToLookAt(l *Lane) *PastWatch {
	ended, last := l.Ledger.Ended, l.Ledger.lastWatch()
	if l.OpenWatch != nil || ended == nil || last == nil || ended.IsRollbackDeployment || l.ID.FeatureFlag != "" || l.SuspendedReason != "" {
		return nil
	}
	if last.Changes == nil || last.Version != l.Ledger.LastKnownLiveVersion() {
		return nil
	}
	return last
}

func newLookNote(l Lane, in LaneInput) (Entry, bool) {
	if in.Look == nil {
		return Entry{}, false
	}
	last, report := FindWatchToLookAt(&l), *in.Look
	if last == nil || last.WatchSeq != report.Offer.WatchSeq || !report.Until.After(last.Changes.LookedUntil) {
		return Entry{}, false
	}
	e := Entry{Kind: EntryNoted, NoteTopic: NoteTopicLaterLook, NotedEndedWatchSeq: last.WatchSeq, Look: &report}
	if len(report.Findings) > 0 {
		e.Plan, e.Text = planForJournal(*report.Plan, rules.Deployment{}), report.Findings[0].Text
		in.PlanToReopen = report.Plan
		report.Offer = l.OfferRollback(*last, in)
	}
	report.Plan = nil
	return e, true
}

func applyLook(l *Lane, e Entry) {
	if last := l.Ledger.lastWatch(); e.Look != nil && last != nil && last.WatchSeq == e.NotedEndedWatchSeq {
		l.Ledger = withChanges(l.Ledger, last.Changes.After(e.Look.Result))
	}
}
