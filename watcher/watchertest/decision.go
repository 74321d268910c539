package watchertest

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func (c *invariantChecker) checkDecision(w *auditedWatch, e watcher.Entry) {
	r, d := e.Ruling, w.openingEntry.Deployment
	if r == nil || e.RollbackDecision == nil {
		c.addViolation(invariantSufficientEvidence, e, "has no ruling or no decision")
		return
	}
	switch {
	case w.openingEntry.IsRollbackDeployment:
		c.addViolation(invariantNoRollbackOfRollback, e, "%s is itself a rollback", d.Version)
	case slices.Contains(w.previouslyQuarantinedVersions, r.RollbackTarget.Version):
		c.addViolation(invariantNoRollbackOfRollback, e, "the target %s is quarantined", r.RollbackTarget.Version)
	case r.RollbackTarget.Version == "" || r.RollbackTarget.Version == d.Version:
		c.addViolation(invariantSufficientEvidence, e, "the target is %q", r.RollbackTarget.Version)
	}
	switch e.RollbackDecision.DecisionMethod {
	case watcher.DecidedAutomatically:
		if r.Power != rules.PowerAuto {
			c.addViolation(invariantSufficientEvidence, e, "was decided automatically with power %s", r.Power)
		}
		c.checkDecidingRuleIsBreached(e)
	case watcher.DecidedByVoteTimeout:
		c.checkDecidingRuleIsBreached(e)
		c.checkVoteTimeoutJustifiesRollback(w, e)
	case watcher.DecidedByOrder:
		if r.Power != rules.PowerAuto || e.Order == nil {
			c.addViolation(invariantSufficientEvidence, e, "was decided by the order %v with power %s", e.Order, r.Power)
		}
	case watcher.DecidedByVotes:
		c.checkEnoughVotesToRollBack(w, e)
	default:
		c.addViolation(invariantSufficientEvidence, e, "was decided by %q", e.RollbackDecision.DecisionMethod)
	}
}

// checkDecidingRuleIsBreached checks that the deciding rule is breached, and doesn't just lack data.
func (c *invariantChecker) checkDecidingRuleIsBreached(e watcher.Entry) {
	for _, a := range e.Ruling.Evaluations {
		if a.RuleName != e.Ruling.DecidingRuleName {
			continue
		}
		if a.Verdict != rules.VerdictBreached || e.Ruling.IsForMissingData {
			c.addViolation(invariantSufficientEvidence, e, "the deciding rule %q is %s", a.RuleName, a.Verdict)
		}
		if a.Reason == "" || len(e.Ruling.Reasons) == 0 {
			c.addViolation(invariantSufficientEvidence, e, "the deciding rule %q has no reason", a.RuleName)
		}
		return
	}
	c.addViolation(invariantSufficientEvidence, e, "the deciding rule %q has no evaluation", e.Ruling.DecidingRuleName)
}

func (w *auditedWatch) lastQuestionEntry() (watcher.Entry, bool) {
	for _, e := range slices.Backward(w.entriesByKind[watcher.EntryRulingChanged]) {
		if e.Ruling.Power == rules.PowerAsk && !e.KeepsQuestion {
			return e, true
		}
	}
	return watcher.Entry{}, false
}

// checkVoteTimeoutJustifiesRollback checks that a question was delivered and unanswered until its deadline.
func (c *invariantChecker) checkVoteTimeoutJustifiesRollback(w *auditedWatch, e watcher.Entry) {
	asked, ok := w.lastQuestionEntry()
	if !ok || asked.Ruling.MatchedAuthority.OnVoteTimeout != rules.RollBackOnVoteTimeout {
		c.addViolation(invariantSufficientEvidence, e, "was decided on timeout, which the question doesn't allow")
		return
	}
	for _, delivered := range w.entriesByKind[watcher.EntryNotificationDeliveryEnded] {
		if delivered.NotificationDelivery.NotifiedEntrySeq == asked.Seq && delivered.NotificationDelivery.FailureReason == "" {
			if e.At.Before(delivered.At.Add(time.Duration(asked.Ruling.MatchedAuthority.VoteTimeout))) {
				c.addViolation(invariantSufficientEvidence, e, "was decided before the deadline")
			}
			return
		}
	}
	c.addViolation(invariantSufficientEvidence, e, "was decided on timeout, but the question wasn't delivered")
}

// checkEnoughVotesToRollBack checks that enough of the people asked voted to roll back.
func (c *invariantChecker) checkEnoughVotesToRollBack(w *auditedWatch, e watcher.Entry) {
	asked, ok := w.lastQuestionEntry()
	if !ok {
		c.addViolation(invariantSufficientEvidence, e, "was decided by votes without a question")
		return
	}
	people := map[string]bool{}
	for _, v := range w.entriesByKind[watcher.EntryVoted] {
		if v.Vote.QuestionSeq == asked.Seq && v.Vote.Choice == authority.ChoiceRollBack {
			people[v.Vote.Person] = true
		}
	}
	for group, needed := range asked.Ruling.MatchedAuthority.RequiredVotesByGroup {
		for _, person := range w.openingEntry.Plan.PeopleByGroup[group] {
			if people[person] {
				needed--
			}
		}
		if needed > 0 {
			c.addViolation(invariantSufficientEvidence, e, "lacks %d votes of %q", needed, group)
		}
	}
}
