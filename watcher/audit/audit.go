package audit

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/internal/deployed"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// Finding is an entry that lacked authority.
type Finding struct {
	LaneID      rules.LaneID `json:"lane"`
	EntrySeq    uint64       `json:"seq"`
	Description string       `json:"what"` // a complete sentence
}

func (f Finding) String() string {
	return fmt.Sprintf("entry %d (%s): %s", f.EntrySeq, f.LaneID, f.Description)
}

// Result counts what was audited and lists the findings.
type Result struct {
	WatchCount        int `json:"watches"`
	DecisionCount     int `json:"decisions"`
	AcceptedVoteCount int `json:"votes"`
	RefusedVoteCount  int `json:"refused"`  // votes and orders that didn't count
	UnprovenVoteCount int `json:"unproved"` // those of them without a proven identity
	// UnknownBudgetDecisionCount counts decisions of older versions, which didn't journal the budget of
	// all lanes.
	UnknownBudgetDecisionCount int       `json:"uncounted"`
	Findings                   []Finding `json:"findings"`
}

// CheckEntries audits a whole journal. The entries must be in its order.
func CheckEntries(entries []watcher.Entry) Result {
	a := NewAuditor()
	for _, e := range entries {
		a.AuditNextEntry(e)
	}
	return a.Result
}

// Auditor audits a journal entry by entry.
type Auditor struct {
	Result
	openWatchesByLane    map[rules.LaneID]*watchState
	lanesWithOpenedWatch map[rules.LaneID]bool
	releaseDecisions     map[rules.LaneID]watcher.Entry // the last one that moves other parts
	firstSeq             uint64
	budgetCharges        []watcher.Entry
}

// NewAuditor returns an auditor without entries.
func NewAuditor() *Auditor {
	return &Auditor{
		Result: Result{Findings: []Finding{}}, openWatchesByLane: map[rules.LaneID]*watchState{}, lanesWithOpenedWatch: map[rules.LaneID]bool{},
		releaseDecisions: map[rules.LaneID]watcher.Entry{},
	}
}

// watchState describes a lane's open watch.
type watchState struct {
	openedEntry              watcher.Entry
	deployersAndAuthors      []string       // of all events about it
	openQuestionEntry        *watcher.Entry // nil if none is open
	entriesAboutOpenQuestion []watcher.Entry
	decisionEntry            *watcher.Entry
	rollbackIntentEntry      *watcher.Entry
	isRollbackEnded          bool
	isUnconfirmed            bool // it was discovered, and no event has confirmed it
}

func (a *Auditor) addFinding(e watcher.Entry, format string, args ...any) {
	a.Findings = append(a.Findings, Finding{LaneID: e.Lane, EntrySeq: e.Seq, Description: fmt.Sprintf(format, args...)})
}

// AuditNextEntry audits the journal's next entry. It skips watches whose `opened` entry the journal has
// already dropped.
func (a *Auditor) AuditNextEntry(e watcher.Entry) {
	if field := e.MissingRequiredField(); field != "" {
		a.addFinding(e, "It has no %s.", field)
		return
	}
	a.firstSeq = cmp.Or(a.firstSeq, e.Seq)
	if e.Kind == watcher.EntryRollbackDecided && len(e.Ruling.Release.Moving()) > 0 {
		a.releaseDecisions[e.Lane] = e
	}
	a.checkCandidate(e)
	if e.Kind == watcher.EntryWatchOpened {
		a.WatchCount++
		a.lanesWithOpenedWatch[e.Lane] = true
		a.openWatchesByLane[e.Lane] = &watchState{openedEntry: e, isUnconfirmed: e.DiscoveredVersion != "", deployersAndAuthors: deployerAndAuthors(e, e.Plan)}
		return
	}
	if e.Kind == watcher.EntryBudgetCharged {
		a.budgetCharges = append(a.budgetCharges, e)
		return
	}
	w := a.openWatchesByLane[e.Lane]
	a.countRefusedVoteAndCheckIdentity(e)
	a.checkOrder(w, e)
	if w == nil {
		if a.lanesWithOpenedWatch[e.Lane] && (e.Kind == watcher.EntryRollbackIntended || e.Kind == watcher.EntryRollbackDecided) {
			a.addFinding(e, "It belongs to no open watch.")
		}
		return
	}
	switch e.Kind {
	case watcher.EntryStepReported:
		w.isUnconfirmed = w.isUnconfirmed && !e.ConfirmsDiscovery
		if e.RenamedFrom != "" {
			w.openedEntry.Deployment = e.Deployment
		}
		if e.Deployment.Version == w.openedEntry.Deployment.Version || e.IsCompanionEvent {
			w.deployersAndAuthors = append(w.deployersAndAuthors, deployerAndAuthors(e, w.openedEntry.Plan)...)
		}
	case watcher.EntryRulingChanged:
		a.checkRulingAndReplaceQuestion(w, e)
	case watcher.EntryVoted, watcher.EntryNotificationDeliveryEnded, watcher.EntryRemindedOrEscalated:
		a.countAndCheckVote(w, e)
		w.entriesAboutOpenQuestion = append(w.entriesAboutOpenQuestion, e)
	case watcher.EntryNoted:
		if deployed.IsAmendment(e.NoteTopic) && e.Deployment.Version == w.openedEntry.Deployment.Version {
			w.openedEntry.Deployment = new(deployed.Merge(*w.openedEntry.Deployment, *e.Deployment))
			w.deployersAndAuthors = append(w.deployersAndAuthors, deployerAndAuthors(e, w.openedEntry.Plan)...)
		}
		w.closeQuestionEndedByNote(e)
		w.shiftOpenQuestion(e.ClockStep)
	case watcher.EntryRollbackDecided:
		a.DecisionCount++
		a.checkDecision(w, e)
		w.decisionEntry = &e
	case watcher.EntryRollbackIntended:
		a.checkRollbackIntent(w, e)
		w.rollbackIntentEntry = &e
	case watcher.EntryRollbackEnded:
		if w.rollbackIntentEntry == nil || w.rollbackIntentEntry.RollbackIntent.IdempotencyKey != e.RollbackResult.IdempotencyKey || w.isRollbackEnded {
			a.addFinding(e, "It ends a rollback that wasn't intended or has already ended.")
		}
		w.isRollbackEnded = true
	case watcher.EntryWatchClosed:
		delete(a.openWatchesByLane, e.Lane)
	case watcher.EntryWatchOpened, watcher.EntryBudgetCharged, watcher.EntryCandidatePrepared, watcher.EntryVerdicts, watcher.EntryRollbackVerification:
	}
}

func deployerAndAuthors(e watcher.Entry, plan *rules.Plan) []string {
	if plan == nil {
		return e.Deployment.AuthorsAndDeployer(nil)
	}
	return plan.ListBarredVoters(*e.Deployment)
}

// checkRulingAndReplaceQuestion also replaces the open question.
func (a *Auditor) checkRulingAndReplaceQuestion(w *watchState, e watcher.Entry) {
	if w.decisionEntry != nil {
		a.addFinding(e, "It comes after the decision in entry %d.", w.decisionEntry.Seq)
	}
	question := e
	if open := w.openQuestionEntry; e.KeepsQuestion && open != nil && open.Ruling.Power == e.Ruling.Power {
		question.Seq, question.At = open.Seq, open.At // its votes and its deadline go on
	} else {
		w.openQuestionEntry, w.entriesAboutOpenQuestion = nil, nil
	}
	if e.Ruling.Power == rules.PowerAsk || e.Ruling.Power == rules.PowerVeto {
		w.openQuestionEntry = &question
		if !isQuestionOfPlan(e, w.openedEntry.Plan) {
			a.addFinding(e, "Its question makes a rollback easier than the plan does.")
		}
	}
	a.checkPowerLimits(e)
}

// isQuestionOfPlan allows more votes than the plan names, because policies add some.
func isQuestionOfPlan(e watcher.Entry, plan *rules.Plan) bool {
	i := e.Ruling.AuthorityIndex
	if i < 0 || i >= len(plan.Authorities) {
		return false
	}
	asked, planned := e.Ruling.MatchedAuthority, plan.Authorities[i]
	return asksAtLeast(e.Ruling, planned.RequiredVotesByGroup) && asked.VoteTimeout >= planned.VoteTimeout && slices.Equal(asked.Escalations, planned.Escalations) &&
		(asked.OnVoteTimeout != rules.RollBackOnVoteTimeout || planned.OnVoteTimeout == rules.RollBackOnVoteTimeout)
}

func (a *Auditor) checkPowerLimits(e watcher.Entry) {
	for _, limit := range e.Ruling.PowerLimits {
		if e.Ruling.Power > limit.MaxPower {
			a.addFinding(e, "Its power is %s, but the limit %q allows only %s.", e.Ruling.Power, limit.Name, limit.MaxPower)
		}
	}
}

// closeQuestionEndedByNote closes the open question if the note ends it.
func (w *watchState) closeQuestionEndedByNote(e watcher.Entry) {
	switch e.NoteTopic {
	case watcher.NoteTopicVersionKeptByVotes, watcher.NoteTopicQuestionUnanswered, watcher.NoteTopicQuestionUndelivered:
		w.openQuestionEntry, w.entriesAboutOpenQuestion = nil, nil
	default:
	}
}

// countRefusedVoteAndCheckIdentity counts refused votes. They may name only people whose identity is proven.
func (a *Auditor) countRefusedVoteAndCheckIdentity(e watcher.Entry) {
	if e.NoteTopic != watcher.NoteTopicVoteRefused || e.Vote == nil {
		return
	}
	a.RefusedVoteCount++
	switch {
	case e.Vote.Person == "":
		a.UnprovenVoteCount++
	case e.Vote.Proof.Method == "" || e.Vote.Proof.Subject == "":
		a.addFinding(e, "It names %s, whose identity isn't proven.", e.Vote.Person)
	}
}

// checkRollbackIntent checks that the intended rollback is the decided one.
func (a *Auditor) checkRollbackIntent(w *watchState, e watcher.Entry) {
	if w.decisionEntry == nil {
		a.addFinding(e, "It was never decided.")
		return
	}
	if w.rollbackIntentEntry != nil {
		a.addFinding(e, "It was already intended in entry %d.", w.rollbackIntentEntry.Seq)
	}
	ruling, intent := w.decisionEntry.Ruling, e.RollbackIntent
	rollback, _ := w.openedEntry.Plan.RollbackForStrategy(w.openedEntry.Deployment.Strategy)
	switch {
	case ruling.FallbackExecutorName == "" && (intent.RunsFallbackInsteadOfRollback || intent.ExecutorName != rollback.ExecutorName || intent.Subject.TargetVersion != ruling.RollbackTarget.Version):
		a.addFinding(e, "It runs %s to restore %q, but %s to restore %q was decided.", intent.ExecutorName, intent.Subject.TargetVersion, rollback.ExecutorName, ruling.RollbackTarget.Version)
	case ruling.FallbackExecutorName != "" && (!intent.RunsFallbackInsteadOfRollback || intent.ExecutorName != ruling.FallbackExecutorName || intent.ExecutorName != rollback.ExecutorNameIfRollbackImpossible):
		a.addFinding(e, "It runs %s, but %s was decided instead of a rollback.", intent.ExecutorName, ruling.FallbackExecutorName)
	}
}
