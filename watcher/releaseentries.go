package watcher

import (
	"fmt"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
)

// newFollowingEntry decides as another part of the release has decided for this one.
func (l Lane) newFollowingEntry(in LaneInput) (Entry, bool) {
	f, w := in.Follow, l.OpenWatch
	if f == nil || !l.HasYetToFollow(f.Part) {
		return Entry{}, false
	}
	if w == nil {
		return l.newReopeningEntry(in)
	}
	whole := release.Whole{Reach: release.Reach{ID: f.Reach.ID, Name: f.Reach.Name, Command: f.Reach.Command}, Lead: f.Lead, GoesTogether: true}
	if f.Part.IsOfTool {
		whole.Coupling, whole.Step = f.Reach.Coupling, f.Reach.Step
		whole.Risks = f.Reach.Risks[:min(len(f.Reach.Risks), 1)] // the lead has them all
	}
	ruling := authority.Ruling{
		Power: rules.PowerAuto, AuthorityIndex: -1, DecidingRuleName: authority.ManualRequestRuleName, Release: &whole,
		RollbackTarget: authority.RollbackTarget{Version: f.Part.To}, Evaluations: EvaluationsWithoutQueries(w.lastEvaluations(in)),
		Reasons: []string{fmt.Sprintf("It was released together with %s, which is rolled back (watch %d).", f.Lead.Lane.Service, f.Lead.WatchSeq)},
	}
	whole.IsHealthy = l.isHealthyPart(in)
	return Entry{Kind: EntryRollbackDecided, Ruling: &ruling, RollbackDecision: &RollbackDecision{DecisionMethod: DecidedWithRelease}}, true
}

// isHealthyPart reports whether nothing speaks against the version itself.
func (l Lane) isHealthyPart(in LaneInput) bool {
	w := l.OpenWatch
	if past := w.reopens; past != nil {
		return past.WasHealthyPart || !l.Ledger.DidWatchEndBadly(*past)
	}
	breached, _ := w.OneBreachedAndOneUnjudgedReason(w.lastEvaluations(in))
	return breached == "" && !w.isEnforcedRuleBreached()
}

// markIfHealthyPart is for a ruling on a request that only came to this lane because the named part is back already.
func (l Lane) markIfHealthyPart(r *authority.Ruling, in LaneInput) {
	if request := r.PersonRollbackRequest; r.Release != nil && request != nil && request.After.WatchSeq != 0 {
		r.Release = new(*r.Release)
		r.Release.IsHealthy = l.isHealthyPart(in)
	}
}

func (w *Watch) goesBackHealthy() bool {
	return w.RollbackDecision != nil && w.Ruling.Release != nil && w.Ruling.Release.IsHealthy
}

// isAskedAboutRest reports whether the question is Bakewatch's own, which says nothing against this version.
func (w *Watch) isAskedAboutRest() bool {
	return w.Ruling.PersonRollbackRequest != nil && w.Ruling.PersonRollbackRequest.IsByBakewatch
}

// newEntryOnAgreement decides by the votes, unless the other parts or what serves have changed since people were asked.
func (l Lane) newEntryOnAgreement(in LaneInput) Entry {
	w, decided := l.OpenWatch, l.newRollbackDecidedByVotesEntry()
	if w.Ruling.Release.IsTogether() || l.weighTarget(in.Serving).NewerVersion != "" {
		now := authority.DecideRulingOnBreaches(l.rulingInput(in, w.Ruling.Evaluations))
		switch {
		case now.Power >= rules.PowerAsk && now.IsCoveredBy(*w.Ruling):
			decided.Ruling.Release = now.Release
		case now.Power == rules.PowerAuto: // only a round can decide that
			return Entry{Kind: EntryNoted, NoteTopic: NoteTopicQuestionUnanswered, Text: "The question is closed, because the release has changed."}
		default:
			return Entry{Kind: EntryRulingChanged, Ruling: &now}
		}
	}
	l.markIfHealthyPart(decided.Ruling, in)
	return decided
}

// mayChangeScope reports whether a request replaces the open question, because it is for more or fewer parts. That must
// drop no vote, and stop no countdown.
func (w *Watch) mayChangeScope(requested authority.Ruling) bool {
	return requested.Release.IsTogether() != w.Ruling.Release.IsTogether() && len(w.Question.Votes) == 0 && !w.maySilenceRollBack()
}

// releaseOrder tells the executor what was decided.
func (w *Watch) releaseOrder() release.Order {
	step, decision := w.Ruling.Release.ToolStep(), w.RollbackDecision
	if step == "" {
		return release.Order{IsHealthy: w.goesBackHealthy()}
	}
	follows := decision.DecisionMethod == DecidedWithRelease
	needsStep := w.goesBackHealthy() && len(w.Ruling.Release.Risks) > 0 // people may count on a hook that migrates its data
	return release.Order{
		Step: step, Follows: follows, MayGoAlone: follows && !needsStep && w.Ruling.Release.Coupling == release.Joint,
		IsByPeople: decision.IsByPeople(), IsHealthy: w.goesBackHealthy(),
	}
}

// applyDecisionToLane keeps a decision for other parts in the ledger, because they may take longer than the watch.
func applyDecisionToLane(l *Lane, e Entry) {
	newOpenWatchApplier(applyRollbackDecision)(l, e)
	w, whole := l.OpenWatch, e.Ruling.Release
	if w == nil || whole == nil || e.RollbackDecision.DecisionMethod == DecidedWithRelease {
		return
	}
	l.Ledger.Release = &release.Decision{Whole: *whole, WatchSeq: w.Seq, Own: l.LastPart()}
	l.Ledger.Release.Own.Moves = true
	l.Ledger.Release.IsOpen = len(whole.Moving()) > 0 || whole.LooksForRest()
}

// LastPart returns the lane's last watched version as a part of its release. Its WatchSeq is 0 if there is none.
func (l Lane) LastPart() release.Part {
	p := release.Part{Workload: release.Workload{Name: l.ID.Service, Service: l.ID.Service, Environment: l.ID.Environment}}
	if last := l.LastWatched(); last != nil {
		p.WatchSeq, p.From, p.To = last.WatchSeq, last.Deployment.Version, last.RollbackTarget.Version
	}
	return p
}

// newReleaseNote ends what followed from the lane's decision.
func (l Lane) newReleaseNote(in LaneInput) (Entry, bool) {
	decision, end := l.Ledger.Release, in.ReleaseEnd
	if end == nil || decision == nil || !decision.IsOpen || decision.WatchSeq != end.WatchSeq {
		return Entry{}, false
	}
	e := Entry{Kind: EntryNoted, NoteTopic: NoteTopicReleaseRest, Text: end.Text}
	if end.IsRestUnknown {
		e.NoteTopic = NoteTopicRestUnknown
	}
	if end.Result != nil {
		e.NoteTopic, e.Release = NoteTopicReleaseEnded, end.Result
	}
	if w := l.OpenWatch; w == nil || w.Seq != decision.WatchSeq {
		e.NotedEndedWatchSeq = decision.WatchSeq
	}
	if end.Plan != nil {
		e.Plan = planForJournal(*end.Plan, rules.Deployment{})
	}
	return e, true
}

func applyReleaseNoteToLane(l *Lane, e Entry) {
	endsDecision := e.NoteTopic == NoteTopicReleaseEnded || e.NoteTopic == NoteTopicReleaseRest || e.NoteTopic == NoteTopicRestUnknown
	if l.Ledger.Release != nil && endsDecision {
		l.Ledger.Release = new(*l.Ledger.Release)
		l.Ledger.Release.IsOpen = false
	}
}

func applyMissedStepToLane(l *Lane, e Entry) {
	if l.Ledger.Release != nil && e.RollbackResult.HasMissedStep {
		l.Ledger.Release = new(*l.Ledger.Release)
		l.Ledger.Release.HasMissedStep = true
	}
}
