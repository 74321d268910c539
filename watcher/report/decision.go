package report

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/earlypass"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/internal/release/describe"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/controlduty"
)

// Decision says in sentences who decided what, or what came of it.
type Decision struct {
	At   time.Time `json:"at"`
	Text string    `json:"text"`
}

// maxDecisions limits a release whose breach comes and goes. It keeps the first and the last ones.
const maxDecisions = 40

func (r *Release) addDecision(at time.Time, text string) {
	if text == "" || len(r.Decisions) > 0 && r.Decisions[len(r.Decisions)-1].Text == text {
		return
	}
	if len(r.Decisions) == maxDecisions {
		r.Decisions = slices.Delete(r.Decisions, maxDecisions/2, maxDecisions/2+1)
		r.Decisions[maxDecisions/2].Text = "More happened here. The journal has all of it."
	}
	r.Decisions = append(r.Decisions, Decision{At: at, Text: text})
}

var voteTexts = map[authority.VoteChoice]string{
	authority.ChoiceRollBack:       "voted to roll back",
	authority.ChoiceKeepVersion:    "voted to keep it",
	authority.ChoiceWithdrawVote:   "withdrew the vote",
	authority.ChoiceMoreVotingTime: "asked for more time",
}

var decisionFormats = map[string]string{
	watcher.DecidedAutomatically:   "Bakewatch decided to %s. The plan allows that without asking.",
	watcher.DecidedWithRelease:     "The decision about its release was to %s.",
	watcher.DecidedByVotes:         "The votes were enough to %s.",
	watcher.DecidedByVoteTimeout:   "There was no answer in time. The plan says to %s then.",
	watcher.DecidedByVetoCountdown: "There was no objection in time, so Bakewatch decided to %s.",
}

// describeDecision returns "" for entries that a report leaves out.
func describeDecision(e watcher.Entry, w *watcher.Watch) string {
	switch {
	case e.Kind == watcher.EntryRulingChanged:
		return describeRuling(*e.Ruling, w.Plan)
	case e.Kind == watcher.EntryVoted:
		return withReason(e.Vote.Person+" "+voteTexts[e.Vote.Choice], e.Vote.Reason)
	case e.Kind == watcher.EntryRollbackDecided:
		action := "roll back to " + e.Ruling.RollbackTarget.Version + describe.Company(e.Ruling.Release)
		if e.Ruling.FallbackExecutorName != "" {
			action = "run " + e.Ruling.FallbackExecutorName
		}
		if e.Order != nil {
			return withReason(e.Order.Person+" gave the command to "+action, e.Order.Reason)
		}
		return fmt.Sprintf(decisionFormats[e.RollbackDecision.DecisionMethod], action)
	case e.Kind == watcher.EntryRollbackEnded && e.RollbackResult.Status != actions.ResultDone:
		// The executor's output stays out, because reports are passed on.
		if name := w.Ruling.FallbackExecutorName; name != "" {
			return "The fallback " + name + " didn't report success."
		}
		return "The executor didn't confirm the rollback."
	case e.Outcome == watcher.OutcomePassed && e.Withheld != "":
		return "Bakewatch let " + w.Deployment.Version + " pass, because its plan was in shadow mode."
	case e.Outcome == watcher.OutcomePassed:
		return "Bakewatch let " + w.Deployment.Version + " pass."
	case e.Outcome == watcher.OutcomeUndecided:
		return "The watch ended undecided. " + e.Text
	case e.Outcome == watcher.OutcomeBreachedButLeftLive:
		return "The watch ended with " + w.Deployment.Version + " still live."
	case e.Kind == watcher.EntryRollbackVerification, e.NoteTopic == serving.TopicWorse, e.Outcome == watcher.OutcomeCancelled, e.NoteTopic == watcher.NoteTopicVersionKeptByVotes,
		e.NoteTopic == watcher.NoteTopicQuestionUnanswered, e.NoteTopic == watcher.NoteTopicQuestionUndelivered, e.NoteTopic == watcher.NoteTopicDeployedUnready:
		return e.Text
	case e.NoteTopic == earlypass.TopicVoted && e.Order != nil:
		return withReason(e.Order.Person+" voted to pass it early", e.Order.Reason)
	case e.NoteTopic == earlypass.TopicPassed && e.Order != nil:
		return withReason(e.Order.Person+" passed it early", e.Order.Reason)
	case e.NoteTopic == earlypass.TopicWithdrawn:
		return e.Text
	case e.NoteTopic == controlduty.Starts:
		return "Bakewatch decided to start one instance of " + e.Control.Version + " as a control."
	case e.NoteTopic == controlduty.Ends:
		return describeEndOfControl(e.Control.Run)
	case e.NoteTopic == controlduty.Stuck:
		return "The control couldn't be stopped."
	}
	return ""
}

// describeEndOfControl leaves out the executor's output, which follows the first sentence.
func describeEndOfControl(run control.Run) string {
	if run.Result == control.Failed || run.Result == control.Broken {
		return rules.FirstSentenceWithoutPeriod(run.Text) + "."
	}
	return run.Text
}

func describeRuling(r authority.Ruling, plan *rules.Plan) string {
	groups := rules.JoinAnd(slices.Sorted(maps.Keys(r.MatchedAuthority.RequiredVotesByGroup)))
	found := fmt.Sprintf("Rule %q was breached. ", phrase.Rule(plan, r.DecidingRuleName))
	if r.IsForMissingData {
		found = fmt.Sprintf("Rule %q had no data. ", phrase.Rule(plan, r.DecidingRuleName))
	}
	if a := r.BreachAttribution(); a.Cause.MaxPower() < rules.PowerAuto {
		a.Reasons = nil
		found += a.String() + " "
	}
	switch {
	case r.PersonRollbackRequest != nil:
		return withReason(r.PersonRollbackRequest.RequestedBy+" asked for a rollback", r.PersonRollbackRequest.Reason)
	case r.Power == rules.PowerAsk && groups != "":
		return found + "Bakewatch asked " + groups + "."
	case r.Power == rules.PowerAsk:
		return found + "Bakewatch asked whether to roll back."
	case r.Power == rules.PowerVeto:
		return found + "Bakewatch started the countdown to a rollback."
	case r.Power == rules.PowerNotify:
		return found + "Bakewatch only notified."
	case r.DecidingRuleName != "" && serving.IsInShadow(plan):
		return found + describeWithheld(r.PowerIfEnforced())
	}
	return ""
}

func describeKeepVote(v *authority.Vote) string {
	if v == nil {
		return "Voters kept it."
	}
	return withReason(v.Person+" kept it", v.Reason)
}

func withReason(action, reason string) string {
	if reason == "" {
		return action + "."
	}
	return action + ": “" + reason + "”"
}
