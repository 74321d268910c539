package audit

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func (a *Auditor) checkDecision(w *watchState, e watcher.Entry) {
	if w.decisionEntry != nil {
		a.addFinding(e, "The watch already has the decision in entry %d.", w.decisionEntry.Seq)
	}
	a.checkPowerLimits(e)
	if w.isUnconfirmed && e.RollbackDecision.DecisionMethod != watcher.DecidedByVotes {
		a.addFinding(e, "It was decided without votes, but no event has confirmed the discovered version.")
	}
	a.checkLateDecision(w, e)
	switch e.RollbackDecision.DecisionMethod {
	case watcher.DecidedAutomatically:
		a.checkPlanAllowsAutoRollback(w, e, "automatically")
		a.checkBreachBehindDecision(e)
	case watcher.DecidedWithRelease:
		a.checkFollowing(w, e)
		return
	case watcher.DecidedByOrder:
		a.checkPlanAllowsAutoRollback(w, e, "by an order")
		if o := e.Order; o == nil || o.Person == "" || o.Proof.Method == "" || o.Proof.Subject == "" || w.openedEntry.Plan.Bots.Contains(o.Person) {
			a.addFinding(e, "It was decided by an order, but not of a person whose identity is proven.")
		}
	case watcher.DecidedByVotes:
		a.checkEnoughVotes(w, e)
		a.checkDecidedAsAsked(w, e)
	case watcher.DecidedByVoteTimeout, watcher.DecidedByVetoCountdown:
		a.checkDecisionByTimeout(w, e)
		a.checkDecidedAsAsked(w, e)
		a.checkBreachBehindDecision(e)
	default:
		a.addFinding(e, "It was decided by %q, which is unknown.", e.RollbackDecision.DecisionMethod)
	}
	a.checkBudget(w, e)
}

func (a *Auditor) checkDecidedAsAsked(w *watchState, e watcher.Entry) {
	if q := w.openQuestionEntry; q != nil && (q.Ruling.RollbackTarget.Version != e.Ruling.RollbackTarget.Version || q.Ruling.FallbackExecutorName != e.Ruling.FallbackExecutorName ||
		!e.Ruling.Release.IsWithin(q.Ruling.Release)) {
		a.addFinding(e, "It decides something else than question %d asked.", q.Seq)
	}
}

// checkPlanAllowsAutoRollback checks that the plan allows automatic rollbacks.
func (a *Auditor) checkPlanAllowsAutoRollback(w *watchState, e watcher.Entry, how string) {
	if e.Ruling.Power != rules.PowerAuto {
		a.addFinding(e, "It was decided %s with power %s.", how, e.Ruling.Power)
	}
	authorities, i := w.openedEntry.Plan.Authorities, e.Ruling.AuthorityIndex
	if i < 0 || i >= len(authorities) || authorities[i].Power != rules.PowerAuto {
		a.addFinding(e, "It was decided %s, but no [[authority]] of the plan allows that.", how)
	}
	if slices.ContainsFunc(w.openedEntry.Plan.PowerLimitPolicies, func(p rules.PowerLimitPolicy) bool {
		return appliesToAllDeployments(p) && (p.MaxPower < rules.PowerAuto || len(p.MinVotesPerQuestionByGroup) > 0)
	}) {
		a.addFinding(e, "It was decided %s, but a policy for all deployments forbids that.", how)
	}
}

// checkBreachBehindDecision checks that a decision without votes is about a breach, and not about
// missing data or a person's request.
func (a *Auditor) checkBreachBehindDecision(e watcher.Entry) {
	name := e.Ruling.DecidingRuleName
	isUnevaluated := name != "" && !slices.ContainsFunc(e.Ruling.Evaluations, func(of rules.Evaluation) bool { return of.RuleName == name })
	if isUnevaluated || e.Ruling.IsForMissingData || e.Ruling.PersonRollbackRequest != nil {
		a.addFinding(e, "It was decided without votes, but no rule was breached.")
	}
	for _, evaluation := range e.Ruling.Evaluations {
		if evaluation.RuleName == e.Ruling.DecidingRuleName && evaluation.Verdict != rules.VerdictBreached {
			a.addFinding(e, "The deciding rule %q is %s.", evaluation.RuleName, evaluation.Verdict)
		}
	}
}

// checkEnoughVotes checks that enough of the people asked voted to roll back.
func (a *Auditor) checkEnoughVotes(w *watchState, e watcher.Entry) {
	if w.openQuestionEntry == nil {
		a.addFinding(e, "It was decided by votes, but no question was open.")
		return
	}
	voters := w.peopleWhoseVoteCountsFor(authority.ChoiceRollBack)
	var needed []string
	for _, votes := range w.sufficientQuorums(authority.ChoiceRollBack) {
		if canPeopleCoverRequiredVotes(votes, w.openQuestionEntry.Ruling.AskedPeopleByGroup, voters) {
			return
		}
		needed = append(needed, rules.DescribeRequiredVotes(votes))
	}
	a.addFinding(e, "Too few people agreed: %s. Needed: %s.", cmp.Or(rules.JoinAnd(voters), "no one"), rules.JoinOr(needed))
}

// peopleWhoseVoteCountsFor returns the people whose last vote is for the choice. The deployer and the authors
// count only for a rollback.
func (w *watchState) peopleWhoseVoteCountsFor(choice authority.VoteChoice) (people []string) {
	lastVotes := map[string]authority.VoteChoice{}
	for _, e := range w.entriesAboutOpenQuestion {
		switch {
		case e.Kind != watcher.EntryVoted || e.Vote.QuestionSeq != w.openQuestionEntry.Seq || e.Vote.Choice == authority.ChoiceMoreVotingTime:
		case e.Vote.Choice == authority.ChoiceWithdrawVote:
			delete(lastVotes, e.Vote.Person)
		default:
			lastVotes[e.Vote.Person] = e.Vote.Choice
		}
	}
	for _, person := range slices.Sorted(maps.Keys(lastVotes)) {
		if lastVotes[person] == choice && (choice == authority.ChoiceRollBack || !w.isDeployerOrAuthor(person)) {
			people = append(people, person)
		}
	}
	return people
}

func (w *watchState) isDeployerOrAuthor(person string) bool {
	return slices.ContainsFunc(w.deployersAndAuthors, func(involved string) bool { return strings.EqualFold(involved, person) })
}

// sufficientQuorums returns the sets of votes, by group, that are enough: those of the authority and of
// each escalation so far.
func (w *watchState) sufficientQuorums(choice authority.VoteChoice) (sufficient []map[string]int) {
	matched := w.openQuestionEntry.Ruling.MatchedAuthority
	sufficient = append(sufficient, w.raiseRequiredVotesIfDeployerUnknown(choice, matched.RequiredVotesByGroup))
	for _, escalation := range matched.Escalations[:min(w.escalationLevel(), len(matched.Escalations))] {
		votes := map[string]int{escalation.AddedGroup: max(1, escalation.RequiredVotes)}
		for group, n := range w.generalPolicyRequiredVotesByGroup() {
			votes[group] = max(votes[group], n)
		}
		sufficient = append(sufficient, w.raiseRequiredVotesIfDeployerUnknown(choice, votes))
	}
	return sufficient
}

// generalPolicyRequiredVotesByGroup considers only policies for all deployments.
func (w *watchState) generalPolicyRequiredVotesByGroup() map[string]int {
	needs := map[string]int{}
	for _, p := range w.openedEntry.Plan.PowerLimitPolicies {
		if !appliesToAllDeployments(p) {
			continue
		}
		for group, n := range p.MinVotesPerQuestionByGroup {
			needs[group] = max(needs[group], n)
		}
	}
	return needs
}

func appliesToAllDeployments(p rules.PowerLimitPolicy) bool {
	return len(p.Services)+len(p.Environments)+len(p.DeploymentStrategies)+len(p.Tiers)+len(p.Labels)+len(p.CalendarNames) == 0
}

func (w *watchState) raiseRequiredVotesIfDeployerUnknown(choice authority.VoteChoice, needs map[string]int) map[string]int {
	if w.openQuestionEntry.Ruling.IsExtraVoteOnlyToKeep && choice == authority.ChoiceRollBack {
		return needs
	}
	if w.openedEntry.Plan.WaivesExtraVote {
		return needs
	}
	if _, hasUnknown := w.openedEntry.Plan.IdentifyPeople(w.deployersAndAuthors); len(w.deployersAndAuthors) > 0 && !hasUnknown {
		return needs
	}
	return rules.RaiseRequiredVotes(needs, rules.WithoutPeople(w.openQuestionEntry.Ruling.AskedPeopleByGroup, w.deployersAndAuthors))
}

// escalationLevel returns how often the question was escalated.
func (w *watchState) escalationLevel() (n int) {
	for _, e := range w.entriesAboutOpenQuestion {
		if e.Kind == watcher.EntryRemindedOrEscalated && e.Reminder.Occasion == watcher.ReminderOnEscalation {
			n++
		}
	}
	return n
}

// canPeopleCoverRequiredVotes reports whether the people can give all needed votes, each of them one.
func canPeopleCoverRequiredVotes(needs map[string]int, groups map[string][]string, people []string) bool {
	var left []string
	for _, group := range slices.Sorted(maps.Keys(needs)) {
		for range min(needs[group], len(people)+1) {
			left = append(left, group)
		}
	}
	return len(left) > 0 && canAssignPeopleToVotes(left, people, groups)
}

func canAssignPeopleToVotes(left, people []string, groups map[string][]string) bool {
	if len(left) == 0 {
		return true
	}
	for i, person := range people {
		if slices.Contains(groups[left[0]], person) && canAssignPeopleToVotes(left[1:], slices.Delete(slices.Clone(people), i, i+1), groups) {
			return true
		}
	}
	return false
}

// checkDecisionByTimeout checks that a timeout may decide, that it came after the last escalation and a
// confirmed delivery, and that no one voted to keep the version.
func (a *Auditor) checkDecisionByTimeout(w *watchState, e watcher.Entry) {
	if w.openQuestionEntry == nil {
		a.addFinding(e, "It was decided on timeout, but no question was open.")
		return
	}
	ruling := w.openQuestionEntry.Ruling
	countdown := e.RollbackDecision.DecisionMethod == watcher.DecidedByVetoCountdown
	switch {
	case countdown != (ruling.Power == rules.PowerVeto):
		a.addFinding(e, "It was decided by %s with power %s.", e.RollbackDecision.DecisionMethod, ruling.Power)
	case !countdown && (ruling.MatchedAuthority.OnVoteTimeout != rules.RollBackOnVoteTimeout || ruling.FallbackExecutorName != ""):
		a.addFinding(e, "It was decided on timeout, which should lead to %q.", rules.KeepOnVoteTimeout)
	case requiresVotes(ruling, ruling.SilenceNeedsEvidence), requiresVotes(e.Ruling, false):
		a.addFinding(e, "It was decided on timeout, but a power limit requires votes.")
	case w.escalationLevel() != len(ruling.MatchedAuthority.Escalations):
		a.addFinding(e, "It was decided on timeout after %d of %d escalations.", w.escalationLevel(), len(ruling.MatchedAuthority.Escalations))
	case len(w.peopleWhoseVoteCountsFor(authority.ChoiceKeepVersion)) > 0:
		a.addFinding(e, "It was decided on timeout, but votes to keep the version came from %s.", rules.JoinAnd(w.peopleWhoseVoteCountsFor(authority.ChoiceKeepVersion)))
	}
	if deadline, delivered := w.voteDeadline(); !delivered {
		a.addFinding(e, "It was decided on timeout, but no delivery was confirmed.")
	} else if e.At.Before(deadline) {
		a.addFinding(e, "It was decided on timeout, %s before the deadline.", deadline.Sub(e.At))
	}
}

// requiresVotes reports whether a limit keeps silence from deciding. If the question has said so, doubts about the breach
// only count at the deadline.
func requiresVotes(r *authority.Ruling, mayDoubtsEnd bool) bool {
	return slices.ContainsFunc(r.PowerLimits, func(l authority.PowerLimit) bool {
		isDoubt := !l.IsSafetyGuard || l.IsForCause()
		return l.MaxPower <= rules.PowerAsk && l.Name != "severity" && (!mayDoubtsEnd || !isDoubt)
	})
}

// voteDeadline returns the deadline since the last escalation. It counts from the first confirmed
// delivery.
func (w *watchState) voteDeadline() (deadline time.Time, delivered bool) {
	timeout := w.openQuestionEntry.Ruling.MatchedAuthority.VoteTimeout
	escalatedAt, deliveredAt, notifiedSeq := w.openQuestionEntry.At, time.Time{}, w.openQuestionEntry.Seq
	extra := time.Duration(0)
	escalations := 0
	for _, e := range w.entriesAboutOpenQuestion {
		switch {
		case e.Kind == watcher.EntryRemindedOrEscalated && e.Reminder.Occasion == watcher.ReminderOnEscalation:
			if steps := w.openQuestionEntry.Ruling.MatchedAuthority.Escalations; escalations < len(steps) {
				timeout = steps[escalations].VoteTimeout
			}
			escalations++
			escalatedAt, deliveredAt, notifiedSeq, extra = e.At, time.Time{}, e.Seq, 0
		case e.Kind == watcher.EntryNotificationDeliveryEnded && e.NotificationDelivery.FailureReason == "" && e.NotificationDelivery.Receipt != "" && (e.NotificationDelivery.NotifiedEntrySeq == notifiedSeq || e.NotificationDelivery.NotifiedEntrySeq == w.openQuestionEntry.Seq):
			delivered = true
			if e.NotificationDelivery.NotifiedEntrySeq == notifiedSeq && deliveredAt.IsZero() {
				deliveredAt = e.At
			}
		case e.Kind == watcher.EntryVoted && e.Vote.Choice == authority.ChoiceMoreVotingTime && !e.Vote.At.Before(escalatedAt):
			extra = authority.ExtraVotingTime
		}
	}
	if deliveredAt.IsZero() {
		deliveredAt = escalatedAt
	}
	return deliveredAt.Add(time.Duration(timeout) + extra), delivered
}

// countAndCheckVote checks that the voter of a counted vote was asked, may vote, and proved their identity.
func (a *Auditor) countAndCheckVote(w *watchState, e watcher.Entry) {
	if e.Kind != watcher.EntryVoted {
		return
	}
	a.AcceptedVoteCount++
	if w.openQuestionEntry == nil || e.Vote.QuestionSeq != w.openQuestionEntry.Seq {
		a.addFinding(e, "It counts a vote of %s on question %d, which isn't open.", e.Vote.Person, e.Vote.QuestionSeq)
		return
	}
	switch {
	case !w.isPersonAsked(e.Vote.Person) && !w.isDeployerOrAuthor(e.Vote.Person):
		a.addFinding(e, "It counts a vote of %s, who wasn't asked.", e.Vote.Person)
	case e.Vote.Choice == authority.ChoiceKeepVersion && w.isDeployerOrAuthor(e.Vote.Person):
		a.addFinding(e, "It counts a vote of %s, who deployed or wrote the version.", e.Vote.Person)
	case e.Vote.Proof.Method == "" || e.Vote.Proof.Subject == "":
		a.addFinding(e, "It counts a vote of %s, whose identity isn't proven.", e.Vote.Person)
	}
}
