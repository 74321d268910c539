package watcher

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/ceiling"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/watcher/internal/acceptance"
)

// This file journals acceptances. Package acceptance counts the votes, and the judge applies the ceilings.

// The topics of notes about accepting a change.
const (
	NoteTopicAccepted      NoteTopic = "accepted"
	NoteTopicAcceptVote    NoteTopic = "accept-vote" // it needs more votes
	NoteTopicUnaccepted    NoteTopic = "unaccepted"
	NoteTopicAcceptIgnored NoteTopic = "accept-ignored" // the release's label counts for nothing
)

var noteTopicByAcceptanceState = map[acceptance.State]NoteTopic{
	acceptance.Agreed: NoteTopicAccepted, acceptance.Pending: NoteTopicAcceptVote, acceptance.TakenBack: NoteTopicUnaccepted,
}

// AcceptanceVote needs no question. It accepts a finding, takes that back, or passes the version early.
type AcceptanceVote struct {
	Vote authority.Vote
	// Ended is the watch with the finding, as the journal has it, but with today's plan; nil: it is the open one.
	Ended  *WatchView
	OnCall OnCallPeople // of Ended's plan
}

// watchAcceptances is the ledger's book, for those who have only the watch.
type watchAcceptances struct {
	acceptance.Book
	wasLabelRead bool
}

// AcceptedCeilings returns what the watch's rules must allow for, by rule.
func AcceptedCeilings(w *Watch) map[string]ceiling.List { return w.accepted.Ceilings(w.Deployment) }

// CeilingsOfVersion adds what people voted to keep with a version whose watch has ended. That holds for no other one.
func CeilingsOfVersion(l Ledger, d rules.Deployment) map[string]ceiling.List {
	past, _ := l.lastWatchOf(d.Version)
	byRule := map[string]ceiling.List{}
	maps.Copy(byRule, past.Kept)
	for rule, accepted := range l.Accepted.Ceilings(d) {
		byRule[rule] = byRule[rule].With(accepted)
	}
	return byRule
}

// CeilingsByKind returns those by the kind of their rules. Those of a team's own counter allow nothing of the service's requests.
func CeilingsByKind(l Ledger, d rules.Deployment, plan *rules.Plan) map[string]ceiling.List {
	byRule, byKind := CeilingsOfVersion(l, d), map[string]ceiling.List{}
	for _, spec := range plan.Rules {
		if len(byRule[spec.Name]) > 0 && !read.CountsBesideService(*plan, spec) {
			byKind[spec.Kind] = append(byKind[spec.Kind], byRule[spec.Name]...)
		}
	}
	return byKind
}

func (l Ledger) acceptedLevels(d rules.Deployment, plan *rules.Plan) serving.Levels {
	byKind := CeilingsByKind(l, d, plan)
	return serving.Levels{Errors: byKind["error-rate"].OfWhole(quantity.UnitRatio, 0), Slowness: byKind["latency"].OfWhole(quantity.UnitSeconds, 0)}
}

// CheckAcceptanceVote returns why in.Acceptance doesn't count, or nil.
func CheckAcceptanceVote(l Lane, in LaneInput) error {
	var err error
	if hasPassVote(in) {
		_, err = countPassVote(l, in)
	} else {
		_, err = countAcceptanceVote(l, in)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrRefused, err)
	}
	return nil
}

func countAcceptanceVote(l Lane, in LaneInput) (acceptance.Acceptance, error) {
	w, ended := l.OpenWatch, in.Acceptance.Ended
	isLive := w != nil && (ended == nil || ended.Version == w.Deployment.Version)
	switch {
	case l.SuspendedReason != "":
		return acceptance.Acceptance{}, fmt.Errorf("lane %s is suspended: %s", l.ID, l.SuspendedReason)
	case isLive && w.RollbackDecision != nil:
		return acceptance.Acceptance{}, fmt.Errorf("%s is being rolled back: answer again when that has ended (bakewatch wait %d)", w.Deployment.Version, w.Seq)
	case isLive && ended != nil && w.IsBreached():
		return acceptance.Acceptance{}, fmt.Errorf("%s has a newer finding: answer watch %d", w.Deployment.Version, w.Seq)
	case ended == nil && w == nil:
		return acceptance.Acceptance{}, fmt.Errorf("no deployment of %s is being watched", l.ID)
	case ended == nil:
		return l.Ledger.Accepted.Count(in.Acceptance.Vote, newBallot(l, in))
	case ended.Deployment == nil || ended.Plan == nil:
		return acceptance.Acceptance{}, fmt.Errorf("the finding or the plan of watch %d is no longer known", ended.WatchSeq)
	}
	d := *ended.Deployment
	if isLive { // whoever has deployed it again can't vote either
		d = mergeDeploymentStep(d, w.Deployment)
	}
	l.OpenWatch = &Watch{Deployment: d, Plan: ended.Plan, Ruling: cmp.Or(ended.Ruling, noRuling)}
	in.OnCall = in.Acceptance.OnCall
	return l.Ledger.Accepted.Count(in.Acceptance.Vote, newBallot(l, in))
}

func newBallot(l Lane, in LaneInput) acceptance.Ballot {
	w := l.OpenWatch
	return acceptance.Ballot{RulingInput: l.rulingInput(in, w.Ruling.Evaluations), DecidingRule: RuleToAccept(w.Ruling), Question: w.Question}
}

// RuleToAccept returns the rule that an acceptance is about unless it names one, or "". The ruling may be nil.
func RuleToAccept(r *authority.Ruling) string {
	if r == nil || r.DecidingRuleName == authority.ManualRequestRuleName {
		return ""
	}
	return r.DecidingRuleName
}

// AcceptableChange returns what the answer accept would accept, or nil. The ruling may be nil.
func AcceptableChange(r *authority.Ruling) ceiling.List {
	if RuleToAccept(r) == "" || r.BreachAttribution().SharedOutage != nil {
		return nil
	}
	return r.DecidingEvaluation().Acceptable
}

// newAcceptanceEntry also lets a vote that isn't enough count as one to keep, so that silence doesn't roll back meanwhile.
func newAcceptanceEntry(l Lane, in LaneInput) (Entry, bool) {
	if in.Acceptance == nil || hasPassVote(in) {
		return Entry{}, false
	}
	w, vote, ended := l.OpenWatch, in.Acceptance.Vote, in.Acceptance.Ended
	if l.Ledger.Accepted.HasVote(vote) {
		if ended != nil || w == nil || w.Question == nil || vote.Choice != authority.ChoiceAccept {
			return Entry{}, false
		}
		_, isPending := l.Ledger.Accepted.Find(w.Deployment, w.Ruling.DecidingRuleName, acceptance.Pending)
		isAboutQuestion := cmp.Or(phrase.ResolveRule(w.Plan, vote.Terms.Rule), w.Ruling.DecidingRuleName) == w.Ruling.DecidingRuleName
		vote.QuestionSeq, vote.Choice, vote.Terms = w.Question.QuestionSeq, authority.ChoiceKeepVersion, ceiling.Terms{}
		return Entry{Kind: EntryVoted, Vote: &vote}, isPending && isAboutQuestion && w.CheckVote(vote) == nil
	}
	a, err := countAcceptanceVote(l, in)
	e := Entry{Kind: EntryNoted, NoteTopic: noteTopicByAcceptanceState[a.State], Acceptance: &a, Order: &vote, Text: a.String()}
	if ended != nil {
		e.NotedEndedWatchSeq = ended.WatchSeq
		if w == nil {
			e.Plan = ended.Plan
		}
		if a.State == acceptance.Agreed && l.Ledger.expectedVersion() != a.Version {
			e.Text += " It can be deployed again."
		}
	}
	return e, err == nil
}

func newAcceptLabelNote(l Lane, in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if w == nil || w.accepted.wasLabelRead || w.Deployment.Labels[acceptance.Label] == "" || w.reopens != nil || w.RollbackDecision != nil {
		return Entry{}, false
	}
	book := l.Ledger.Accepted
	if l.Ledger.isSuspect(book.LabelVersion) { // its change didn't stay, so the fix brings it anew
		book.Label = ""
	}
	a, err := book.ReadLabel(w.Deployment, *w.Plan, in.Now)
	if err != nil {
		return Entry{Kind: EntryNoted, NoteTopic: NoteTopicAcceptIgnored, Text: fmt.Sprintf("The label accept counts for nothing. Reason: %v.", err)}, true
	}
	return Entry{Kind: EntryNoted, NoteTopic: NoteTopicAccepted, Acceptance: &a, Text: a.String()}, true
}

func applyAcceptanceToLane(l *Lane, e Entry) {
	a := e.Acceptance
	if a == nil {
		return
	}
	l.Ledger.Accepted = l.Ledger.Accepted.With(*a)
	past, _ := l.Ledger.lastWatchOf(a.Version)
	switch {
	case past.Outcome != OutcomeRolledBack || past.BreachedRuleName != a.Rule || past.IsFalseAlarm:
	case a.State == acceptance.Agreed:
		l.Ledger = l.Ledger.withoutSuspicion(a.Version)
	case a.State == acceptance.TakenBack && l.Ledger.expectedVersion() != a.Version:
		l.Ledger = l.Ledger.withQuarantinedVersion(a.Version)
	}
	newOpenWatchApplier(func(w *Watch, _ Entry) {
		w.accepted = watchAcceptances{l.Ledger.Accepted, w.accepted.wasLabelRead || a.Label != ""}
		if a.State == acceptance.Agreed && a.Version == w.Deployment.Version {
			w.WasRolledBackBefore = w.WasRolledBackBefore && l.Ledger.isSuspect(a.Version)
			settleFinding(w, a.Rule)
		}
	})(l, e)
}

// settleFinding ends what an accepted rule has set off. If others are breached too, the next round rules on them.
func settleFinding(w *Watch, rule string) {
	if w.Ruling.DecidingRuleName != rule {
		return
	}
	if len(w.Ruling.BreachedRuleNames) <= 1 {
		w.KeptByVoteAt, w.WasQuestionUnanswered, w.WasQuestionUndelivered = time.Time{}, false, false
		w.trouble = pastTrouble{wasRequested: w.trouble.wasRequested}
	}
	w.Ruling, w.Question, w.PausedQuestion, w.LinkedQuestion = noRuling, nil, nil, nil
}

// predatesAcceptance reports whether a round was judged before the last acceptance, and has waited since.
func predatesAcceptance(w *Watch, round *EvaluationRound) bool {
	return slices.ContainsFunc(round.Evaluations, func(e rules.Evaluation) bool {
		return len(e.Acceptable) > 0 && !slices.Equal(e.Accepted, AcceptedCeilings(w)[e.RuleName])
	})
}

// isFindingAccepted is true for a version that stayed live, and whose finding people have accepted since.
func isFindingAccepted(l Ledger, p PastWatch, rule string) bool {
	a, isAgreed := l.Accepted.Find(rules.Deployment{Version: p.Version, Commit: p.Commit}, rule, acceptance.Agreed)
	return isAgreed && rule != "" && p.AttemptedRollbackTarget == "" && !a.At.Before(p.ClosedAt)
}
