package audit

import (
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/earlypass"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// checkOrder checks that an order during a question had the authority of a vote to keep. Older versions of
// Bakewatch didn't require that, and their entries have no order. The watch may be nil.
func (a *Auditor) checkOrder(w *watchState, e watcher.Entry) {
	switch order := e.Order; {
	case order == nil || w == nil, e.NoteTopic == watcher.NoteTopicDamageCleared, e.Kind == watcher.EntryRollbackDecided: // see checkDecision
	case w.decisionEntry != nil && order.Choice == authority.OrderCancelWatch:
		a.addFinding(e, "It cancels the watch after the decision in entry %d.", w.decisionEntry.Seq)
	case order.Choice == earlypass.Choice && w.isDeployerOrAuthor(order.Person):
		a.addFinding(e, "It accepts %q from %s, who deployed or wrote the version.", order.Choice, order.Person)
	case w.openQuestionEntry == nil:
	case w.isDeployerOrAuthor(order.Person):
		a.addFinding(e, "It accepts %q from %s, who deployed or wrote the version.", order.Choice, order.Person)
	case !w.isPersonAsked(order.Person):
		a.addFinding(e, "It accepts %q from %s, who wasn't asked.", order.Choice, order.Person)
	case order.Choice == authority.OrderCancelWatch && !w.wouldKeepVoteEndQuestion(order.Person):
		a.addFinding(e, "It accepts %q from %s, but too few people agreed to keep the version.", order.Choice, order.Person)
	}
}

func (w *watchState) wouldKeepVoteEndQuestion(person string) bool {
	ruling, voters := w.openQuestionEntry.Ruling, w.peopleWhoseVoteCountsFor(authority.ChoiceKeepVersion)
	if !slices.Contains(voters, person) {
		voters = append(voters, person)
	}
	return ruling.Power == rules.PowerVeto || slices.ContainsFunc(w.sufficientQuorums(authority.ChoiceKeepVersion), func(votes map[string]int) bool {
		return canPeopleCoverRequiredVotes(votes, ruling.AskedPeopleByGroup, voters)
	})
}

func (w *watchState) isPersonAsked(person string) bool {
	return slices.ContainsFunc(w.sufficientQuorums(authority.ChoiceKeepVersion), func(votes map[string]int) bool {
		return slices.ContainsFunc(slices.Collect(maps.Keys(votes)), func(group string) bool {
			return slices.Contains(w.openQuestionEntry.Ruling.AskedPeopleByGroup[group], person)
		})
	})
}

// checkLateDecision checks that a watch was only reopened for a release, or by an order that confirmed the versions.
func (a *Auditor) checkLateDecision(w *watchState, e watcher.Entry) {
	if w.openedEntry.ReopensWatchSeq == 0 || e.RollbackDecision.DecisionMethod == watcher.DecidedWithRelease {
		return
	}
	if r := e.Ruling.PersonRollbackRequest; r == nil || !r.NamesTarget && !r.IsForRelease {
		a.addFinding(e, "It was decided after watch %d had ended, but no order confirmed the versions.", w.openedEntry.ReopensWatchSeq)
	}
}
