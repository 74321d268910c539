package watcher

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/earlypass"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
)

// This file says when people can pass a version early, and when that stops to count. Package earlypass counts their votes.

func hasPassVote(in LaneInput) bool {
	return in.Acceptance != nil && in.Acceptance.Vote.Choice == earlypass.Choice
}

// countPassVote returns the pass after the input's vote, or why that doesn't count.
func countPassVote(l Lane, in LaneInput) (earlypass.Pass, error) {
	w := l.OpenWatch
	switch {
	case l.SuspendedReason != "":
		return earlypass.Pass{}, fmt.Errorf("lane %s is suspended: %s", l.ID, l.SuspendedReason)
	case w == nil || in.Acceptance.Ended != nil:
		return earlypass.Pass{}, errors.New("its watch has ended")
	}
	people, _ := in.OnCall.onCallOrPlanPeopleByGroup(*w.Plan, w.barredVoters())
	pass, err := earlypass.Count(w.earlyPass, in.Acceptance.Vote, earlypass.Ballot{Plan: w.Plan, PeopleByGroup: people, Deployment: w.Deployment})
	if err != nil {
		return pass, err
	}
	enforced := l.asIfEnforced()
	if why := cmp.Or(describeHarmAgainstPass(enforced, in, in.LastEvaluations), describeLackForPass(enforced, in)); why != "" {
		return pass, errors.New(w.Deployment.Version + " can't pass now. " + why)
	}
	return pass, nil
}

// describeHarmAgainstPass leaves out trouble that the target had too. It refuses a pass, and withdraws one.
func describeHarmAgainstPass(l Lane, in LaneInput, evaluations []rules.Evaluation) string {
	w := l.OpenWatch
	own := slices.IndexFunc(evaluations, func(e rules.Evaluation) bool { return stopsPass(w.Plan, e) && !guard.IsInherited(e) })
	switch {
	case w.RollbackDecision != nil:
		return "Its rollback has been decided."
	case own >= 0:
		return evaluations[own].Summarize()
	case w.hasOpenOrPausedQuestion():
		return "People are being asked whether to roll it back."
	case w.HasRolloutFailed():
		return w.describeRolloutFailure()
	}
	return cmp.Or(w.describeHold(evaluations), l.describeInheritedTrouble(in))
}

// describeLackForPass asks for all that the end of the bake would, except for enough traffic.
func describeLackForPass(l Lane, in LaneInput) string {
	w := l.OpenWatch
	switch {
	case isYetToAppear(l, in):
		return "Its instances haven't appeared."
	case len(in.LastEvaluations) == 0, predatesStart(w, in):
		return "No rule was evaluated yet."
	case w.AreMetricsLost:
		return "Prometheus returns no usable data."
	case w.trouble.isOwn, w.hasJustRecovered(in.Now):
		return "Its regression may come back: " + w.trouble.symptom
	}
	var lacking []rules.Evaluation
	for _, e := range withVerdictsAtBakeEnd(in.LastEvaluations) {
		spec, _ := w.Plan.FindRule(e.RuleName)
		isWorse := e.Sign == rules.SignColdStart || guard.IsOnlyWithinMax(e.Reasoning)
		switch {
		case isWorse && spec.EnforcementMode != rules.ModeShadow:
			return e.Summarize()
		case e.Verdict != rules.VerdictLowTraffic && !guard.IsInherited(e), spec.ReadsReports(), spec.Kind == "security-scan":
			lacking = append(lacking, e)
		}
	}
	if len(lacking) == 0 {
		return ""
	}
	return cmp.Or(w.OneBreachedAndOneUnjudgedReason(lacking))
}

// isYetToAppear doesn't wait for the note that says so.
func isYetToAppear(l Lane, in LaneInput) bool {
	w, seen := l.OpenWatch, findTurnover(l.OpenWatch, in)
	if w.start.arrival != "" || seen == nil || !mayFindStart(w) {
		return w.start.arrival.IsPending()
	}
	return findSighting(l, in, seen).arrival.IsPending()
}

func newPassVoteNote(l Lane, in LaneInput) (Entry, bool) {
	if !hasPassVote(in) {
		return Entry{}, false
	}
	w, vote := l.OpenWatch, in.Acceptance.Vote
	pass, err := countPassVote(l, in)
	if err != nil {
		return Entry{}, false
	}
	e := Entry{Kind: EntryNoted, NoteTopic: earlypass.TopicVoted, Order: &vote, Text: pass.Describe(w.Deployment.Version)}
	if !pass.AgreedAt.IsZero() {
		e.NoteTopic = earlypass.TopicPassed
		e.Text += " Those who wait for it can go on. Bakewatch watches it to the end of its bake."
	}
	return e, true
}

// newPassWithdrawnNote also drops a vote that has waited for a second one.
func newPassWithdrawnNote(l Lane, in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if w == nil || len(w.earlyPass.Votes) == 0 {
		return Entry{}, false
	}
	var evaluations []rules.Evaluation
	if l.inputHasUsableEvaluations(in) {
		evaluations = in.EvaluationRound.Evaluations
	}
	why := describeHarmAgainstPass(l.asIfEnforced(), in, evaluations)
	for _, v := range w.earlyPass.Votes {
		if rules.ContainsPerson(w.barredVoters(), v.Person) {
			why = cmp.Or(why, fmt.Sprintf("An event names %s as its deployer or author.", v.Person))
		}
	}
	text := fmt.Sprintf("The early pass of %s no longer counts. %s", w.Deployment.Version, why)
	return Entry{Kind: EntryNoted, NoteTopic: earlypass.TopicWithdrawn, Text: text}, why != ""
}

func applyPassVote(w *Watch, e Entry) {
	w.earlyPass.Votes = append(slices.Clip(w.earlyPass.Votes), *cmp.Or(e.Order, &authority.Vote{}))
	if e.NoteTopic == earlypass.TopicPassed {
		w.earlyPass.AgreedAt = e.At
	}
}

func applyPassWithdrawal(w *Watch, _ Entry) { w.earlyPass = earlypass.Pass{} }

// passedEarlyAt is zero unless the pass counts now. Without metrics it doesn't, like that of a stage.
func (w *Watch) passedEarlyAt() time.Time {
	if w.AreMetricsLost || w.RollbackDecision != nil || w.Question != nil {
		return time.Time{}
	}
	return w.earlyPass.AgreedAt
}

// outcomesThatKeepEarlyPass have found nothing against the version.
var outcomesThatKeepEarlyPass = []WatchOutcome{OutcomePassed, OutcomeUndecided, OutcomeSuperseded}
