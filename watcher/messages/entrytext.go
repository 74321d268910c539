package messages

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/internal/release/describe"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/topic"
)

// DescribeEntry describes an entry of the journal in one line. Entries from newer versions of Bakewatch
// may lack any field.
func DescribeEntry(e watcher.Entry) string {
	switch {
	case e.Vote != nil && e.Vote.Choice.IsOrder():
		return fmt.Sprintf("Refused a command (%s) by %s: %s", e.Vote.Choice, formatVoter(*e.Vote), e.Text)
	case e.NoteTopic == watcher.NoteTopicVoteRefused && e.Vote != nil:
		return fmt.Sprintf("Refused a vote (%s) by %s. %s", e.Vote.Choice, formatVoter(*e.Vote), e.Text)
	case e.Kind == watcher.EntryCandidatePrepared && e.Candidate != nil:
		return e.Candidate.Deployment.Version + ": " + e.Text
	case e.Vote != nil:
		return watcher.DescribeVotes([]authority.Vote{*e.Vote})
	case e.Reminder != nil && e.Reminder.EscalatedToGroup != "":
		return "Asking " + e.Reminder.EscalatedToGroup + " too."
	case e.Reminder != nil:
		return "Reminded the voters."
	case e.BudgetCharge != nil && e.BudgetCharge.HasHelped:
		return fmt.Sprintf("The rollback of %s has helped, so no default budget counts it.", e.BudgetCharge.Lane)
	case e.BudgetCharge != nil:
		return fmt.Sprintf("The rollback of %s counts against the rollback budget.", e.BudgetCharge.Lane)
	case e.RollbackDecision != nil:
		return formatRuling(e.Ruling, true) + prefixNonEmpty(" ", strings.Join(DescribeWhoDecidedRollback(*e.RollbackDecision), " "))
	case e.Ruling != nil:
		return formatRuling(e.Ruling, false)
	case e.RollbackIntent != nil && e.RollbackIntent.RunsFallbackInsteadOfRollback:
		return e.RollbackIntent.ExecutorName + " runs instead of a rollback."
	case e.RollbackIntent != nil:
		return fmt.Sprintf("%s rolls back to %s.", e.RollbackIntent.ExecutorName, e.RollbackIntent.Subject.TargetVersion)
	case e.RollbackResult != nil:
		return formatRollbackResult(*e.RollbackResult, cmp.Or(prefixNonEmpty("fallback ", e.FallbackExecutorName), "rollback")) + prefixNonEmpty(" ", strings.Join(e.RollbackResult.NoteLines(), " "))
	case e.NotificationDelivery != nil:
		return formatNotificationDelivery(*e.NotificationDelivery)
	case e.NoteTopic == watcher.NoteTopicReleaseEnded && e.Release != nil:
		return strings.Join(describe.RunsWhere(e.Release), " ")
	case e.NoteTopic == watcher.NoteTopicReleaseRest && e.Text == "":
		return "Asked about the rest of the release."
	case e.Kind == watcher.EntryWatchOpened && e.ReopensWatchSeq != 0:
		return fmt.Sprintf("Watch %d goes on here, for a rollback after its end.", e.ReopensWatchSeq)
	case e.Kind == watcher.EntryVerdicts:
		return formatVerdicts(e.Evaluations)
	case e.Kind == watcher.EntryWatchClosed:
		return formatWatchEnd(e)
	case e.Kind == watcher.EntryWatchOpened && e.Deployment != nil:
		text := fmt.Sprintf("%s is being watched%s.", e.Deployment.Version, prefixNonEmpty(", deployed by ", e.Deployment.DeployedBy))
		text = e.Deployment.Repairs.AppendTo(text)
		if e.DiscoveredVersion != "" {
			text += " It was discovered in Prometheus."
		}
		if e.Outcome != "" {
			text += " " + formatWatchEnd(e)
		}
		return text
	case e.Kind == watcher.EntryStepReported && e.Deployment != nil:
		return e.Deployment.Version + ": " + string(e.Deployment.Step) + prefixNonEmpty(" ", e.Deployment.StageName) + prefixNonEmpty(". ", e.Text)
	case e.NoteTopic == topic.StartFound && e.Text == "":
		return "Bakewatch looked up the rollout's start in Prometheus."
	}
	return cmp.Or(e.Text, e.LiveMismatch.Text, prefixNonEmpty("Recorded: ", strings.ReplaceAll(string(e.NoteTopic), "-", " ")), string(e.Kind))
}

func formatVoter(v authority.Vote) string {
	if v.Person == "" && v.Proof == (authority.IdentityProof{}) {
		return "an unknown person"
	}
	return cmp.Or(v.Person, v.Proof.String())
}

// formatRuling says what is wrong, and what Bakewatch does about it.
func formatRuling(r *authority.Ruling, isDecided bool) string {
	if r == nil || r.DecidingRuleName == "" {
		return cmp.Or(r, &authority.Ruling{}).DescribeRecovery() + "."
	}
	symptom := "Rule " + r.DecidingRuleName + " is breached"
	if len(r.Reasons) > 0 {
		symptom = rules.FirstSentenceWithoutPeriod(r.Reasons[0])
	}
	action := "roll back to " + r.RollbackTarget.Version + describe.Company(r.Release)
	if r.FallbackExecutorName != "" {
		action = "run " + r.FallbackExecutorName
	}
	reaction := explainWaiting(*r)
	switch {
	case isDecided:
		reaction = "Decided to " + action + "."
	case r.Power == rules.PowerAsk:
		reaction = "Asking whether to " + action + "."
	case r.Power == rules.PowerVeto:
		reaction = "Going to " + action + " unless someone objects."
	}
	return symptom + ". " + reaction
}

func formatRollbackResult(result actions.RollbackResult, action string) string {
	switch result.Status {
	case actions.ResultDone:
		return "The " + action + " is done" + prefixNonEmpty(". Live version: ", result.LiveVersion) + "."
	case actions.ResultFailed:
		return "The " + action + " failed. " + result.FailureOrDoubtReason
	case actions.ResultUnknown:
	}
	return "The result of the " + action + " is unknown. " + result.FailureOrDoubtReason
}

// formatWatchEnd says how a watch ended, in its own last entry or in the first one of the next watch.
func formatWatchEnd(e watcher.Entry) string {
	past := endedWatch(e)
	version := cmp.Or(past.Version, "The version")
	text := version + cmp.Or(outcomeTexts[e.Outcome].headline, ": The watch ended as "+string(e.Outcome)+".")
	if failure := describeFailedFallback(past.FallbackExecutorName, e.Outcome); failure != "" {
		text = version + failure + "."
	}
	if e.Kind == watcher.EntryWatchOpened && e.Outcome == watcher.OutcomeRolledBack {
		text += " Its recovery wasn't verified."
	}
	return text + prefixNonEmpty(" ", e.Text)
}

func endedWatch(e watcher.Entry) watcher.PastWatch {
	if e.Ledger == nil || len(e.Ledger.PastWatches) == 0 {
		return watcher.PastWatch{}
	}
	return e.Ledger.PastWatches[len(e.Ledger.PastWatches)-1]
}

func formatNotificationDelivery(d watcher.NotificationDelivery) string {
	if d.FailureReason != "" {
		return fmt.Sprintf("%s (%s) couldn't deliver the notification about entry %d: %s", d.Channel, d.Audience, d.NotifiedEntrySeq, d.FailureReason)
	}
	if d.IsLeftOut {
		return fmt.Sprintf("%s (%s) got no notification about entry %d, because its settings filter that out.", d.Channel, d.Audience, d.NotifiedEntrySeq)
	}
	return fmt.Sprintf("%s (%s) delivered the notification about entry %d.", d.Channel, d.Audience, d.NotifiedEntrySeq)
}

func formatVerdicts(evaluations []rules.Evaluation) string {
	parts := make([]string, len(evaluations))
	for i, e := range evaluations {
		parts[i] = phrase.RuleAmong(evaluations, e.RuleName) + " " + e.Verdict.String()
	}
	return "Rules: " + strings.Join(parts, ", ") + "."
}

func prefixNonEmpty(prefix, text string) string {
	if text == "" {
		return ""
	}
	return prefix + text
}
