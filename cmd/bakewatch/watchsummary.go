package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

// watchSummary says what happened in a watch, what comes next and when, and what people can do.
type watchSummary struct {
	headline          string
	details           []string // sentences, the most important first
	suggestedCommands []suggestedCommand
}

// suggestedCommand is a command line or a link.
type suggestedCommand struct{ purpose, commandOrLink string }

// watchSummarizer summarizes a watch.
type watchSummarizer struct {
	watcher.WatchView
	now                 time.Time
	watchRefArguments   string                                     // how commands name the watch
	configuredExecutors map[string]configs.ChannelOrExecutorConfig // of the daemon's file; nil if it wasn't read
}

func (s watchSummarizer) summarizeWatch() watchSummary {
	switch {
	case s.Outcome != "":
		return s.summarizeOutcome()
	case s.LaneSuspendedReason != "":
		return watchSummary{headline: s.formatWatchSubject() + ": Bakewatch doesn't watch this service until you restart it.", details: []string{s.LaneSuspendedReason}}
	case s.Question != nil:
		return s.summarizeQuestion()
	case s.Phase == watcher.PhaseRollingBack, s.Phase == watcher.PhaseVerifyingRollback:
		return s.summarizeRollback()
	}
	return s.summarizeBake()
}

// formatWatchSubject returns "checkout 2.4.0 (production)".
func (s watchSummarizer) formatWatchSubject() string {
	return fmt.Sprintf("%s %s (%s)", s.Lane.Service, s.Version, joinNonEmpty(", ", s.Lane.Environment, prefixNonEmpty("flag ", s.Lane.FeatureFlag)))
}

// rulingOrEmpty returns an empty ruling if there is none.
func (s watchSummarizer) rulingOrEmpty() authority.Ruling {
	if s.Ruling == nil {
		return authority.Ruling{}
	}
	return *s.Ruling
}

// reasonOfBreachOrMissingData returns the reason of the breached rule or, without a breach, of a rule that may be
// breached soon or lacks data.
func (s watchSummarizer) reasonOfBreachOrMissingData() string {
	if ruling := s.rulingOrEmpty(); s.NoTrafficText != "" && (len(ruling.Reasons) == 0 || ruling.IsForMissingData) {
		return s.NoTrafficText
	}
	if reasons := s.rulingOrEmpty().Reasons; len(reasons) > 0 {
		return reasons[0]
	}
	if i := slices.IndexFunc(s.Evaluations, mayBecomeBreach); i >= 0 {
		return s.Evaluations[i].Reason
	}
	for _, verdict := range []rules.Verdict{rules.VerdictBlind, rules.VerdictNoData, rules.VerdictLowTraffic} {
		for _, e := range s.Evaluations {
			if e.Verdict == verdict {
				return e.Reason
			}
		}
	}
	return ""
}

// mayBecomeBreach reports whether a limit is exceeded, but not for long enough yet, or whether a test has found some
// evidence, but not enough.
func mayBecomeBreach(e rules.Evaluation) bool {
	if e.Verdict != rules.VerdictInconclusive {
		return false
	}
	if e.SequentialTest != nil {
		return e.SequentialTest.EValue >= 10
	}
	return e.MeasuredValue != nil && e.Limit != nil
}

// newSummaryStartingWithFinding returns a summary that begins with the breach or the missing data, or
// says that there is no problem.
func (s watchSummarizer) newSummaryStartingWithFinding() watchSummary {
	headline, more := messages.SplitFirstSentence(cmp.Or(s.reasonOfBreachOrMissingData(), "No problem found so far."))
	return watchSummary{headline: s.formatWatchSubject() + ": " + headline + ".", details: more}
}

// explainPowerLimits says why Bakewatch does less than the plan allows.
func (s watchSummarizer) explainPowerLimits() (lines []string) {
	ruling := s.rulingOrEmpty()
	for _, limit := range ruling.PowerLimits {
		if limit.MaxPower <= ruling.Power {
			lines = append(lines, messages.DescribePowerLimit(limit))
		}
	}
	return lines
}

// formatCommandForWatch returns a command line such as "bakewatch rollback checkout --reason …".
func (s watchSummarizer) formatCommandForWatch(name string, args ...string) string {
	return strings.Join(append([]string{"bakewatch", name, s.watchRefArguments}, args...), " ")
}

func (s watchSummarizer) summarizeBake() watchSummary {
	summary := s.newSummaryStartingWithFinding()
	summary.details = slices.Concat(summary.details, []string{s.describeAutoRollbackForecast(), s.describeNextStep()}, s.explainWhyVersionStaysLive())
	switch isBreached := s.rulingOrEmpty().DecidingRuleName != ""; {
	case isBreached && messages.CanPeopleRequestRollback(s.Ruling):
		summary.suggestedCommands = append(summary.suggestedCommands, suggestedCommand{"To ask for a rollback", s.formatCommandForWatch("rollback", "--reason …")})
	case !isBreached && s.DisarmedReason != "":
		summary.details = append(summary.details, formatRollbacksDisarmed(s.DisarmedReason))
	}
	if s.Stage != nil && s.Stage.PromotableSince.IsZero() {
		summary.suggestedCommands = append(summary.suggestedCommands, suggestedCommand{"To wait for stage " + s.Stage.Name, s.formatCommandForWatch("wait", "--stage", s.Stage.Name)})
	}
	summary.suggestedCommands = append(summary.suggestedCommands, suggestedCommand{"To wait for the result", s.formatCommandForWatch("wait")}, suggestedCommand{"To stop watching it", s.formatCommandForWatch("cancel")})
	return summary
}

// explainWhyVersionStaysLive says why a breach isn't rolled back now.
func (s watchSummarizer) explainWhyVersionStaysLive() []string {
	switch limits, ruling := s.explainPowerLimits(), s.rulingOrEmpty(); {
	case ruling.DecidingRuleName == "":
		return nil
	case len(s.VotesWhenVersionKept) > 0:
		return []string{watcher.DescribeVotes(s.VotesWhenVersionKept)}
	case ruling.Power >= rules.PowerAsk:
		return []string{"The question whether to roll back ended without enough votes, so it stays live."}
	case len(limits) > 0:
		return limits
	}
	return []string{"The plan says to only notify you."}
}

// describeAutoRollbackForecast says when Bakewatch rolls back by itself, or returns "".
func (s watchSummarizer) describeAutoRollbackForecast() string {
	return s.rulingOrEmpty().ExpectedAutoRollback.Describe(func(t time.Time) string { return formatDeadline(t, s.now) })
}

// describeNextStep says how the rollout or the bake continues.
func (s watchSummarizer) describeNextStep() string {
	switch {
	case s.Stage != nil && !s.Stage.PromotableSince.IsZero():
		return fmt.Sprintf("Stage %s passed. Promote it.", s.Stage.Name)
	case s.Stage != nil && s.now.After(s.Stage.BakeEndsAt):
		return fmt.Sprintf("Stage %s is on hold, because it hasn't passed in time.", s.Stage.Name)
	case s.Stage != nil:
		return fmt.Sprintf("Stage %s is watched until %s.", s.Stage.Name, formatDeadline(s.Stage.BakeEndsAt, s.now))
	case s.BakeEndsAt.IsZero() && s.Plan != nil:
		return fmt.Sprintf("The rollout isn't finished. After it, %s is watched for %s.", s.Version, s.Plan.BakeDuration)
	case !s.BakeEndsAt.IsZero() && s.now.After(s.BakeEndsAt):
		return fmt.Sprintf("The bake is over. %s is watched until the result is clear.", s.Version)
	case s.reasonOfBreachOrMissingData() == "":
		return fmt.Sprintf("If that stays so, it passes at %s.", formatDeadline(s.BakeEndsAt, s.now))
	}
	return fmt.Sprintf("It is watched until %s.", formatDeadline(s.BakeEndsAt, s.now))
}

func (s watchSummarizer) summarizeQuestion() watchSummary {
	summary := s.newSummaryStartingWithFinding()
	q, action := s.Question, "roll back to "+s.RollbackTarget
	if fallback := s.rulingOrEmpty().FallbackExecutorName; fallback != "" {
		action = "run " + fallback
	}
	effect := s.Version + " stays live"
	if q.VoteTimeoutAction == rules.RollBackOnVoteTimeout {
		effect = "Bakewatch will " + action
	}
	if more := s.rulingOrEmpty().MatchedAuthority.Escalations; !q.IsVetoCountdown && q.EscalationLevel < len(more) {
		effect = "Bakewatch will also ask " + more[q.EscalationLevel].AddedGroup
	}
	deadline, undelivered := "by "+formatDeadline(q.CurrentLevelDeadline, s.now), ""
	if q.CurrentLevelDeadline.IsZero() {
		deadline, undelivered = "in time", " The time starts when a notification is delivered."
	}
	if q.IsVetoCountdown {
		groups := rules.JoinOr(slices.Sorted(maps.Keys(q.RequiredVotesByGroup)))
		summary.details = append(summary.details, fmt.Sprintf("Unless someone in %s objects %s, %s.%s", groups, deadline, effect, undelivered))
	} else {
		forecast, now := s.describeAutoRollbackForecast(), ""
		waiting := fmt.Sprintf("Waiting for %s. Without an answer %s, %s.%s", formatRequiredVotes(*q), deadline, effect, undelivered)
		if s.doesAutoRollbackComeFirst() {
			waiting, now = fmt.Sprintf("Until then, %s can decide.", formatRequiredVotes(*q)), " now"
		}
		summary.details = append(summary.details, joinNonEmpty(" ", forecast, waiting))
		summary.suggestedCommands = []suggestedCommand{{"To " + action + now, s.formatCommandForWatch("answer", "roll-back")}}
	}
	if len(q.Votes) > 0 {
		summary.details = append(summary.details, watcher.DescribeVotes(q.Votes))
	}
	summary.details = append(summary.details, s.explainPowerLimits()...)
	summary.suggestedCommands = append(summary.suggestedCommands,
		suggestedCommand{"To keep " + s.Version, s.formatCommandForWatch("answer", "keep")},
		suggestedCommand{fmt.Sprintf("For %s more time", rules.Duration(authority.ExtraVotingTime)), s.formatCommandForWatch("answer", "looking")})
	return summary
}

// doesAutoRollbackComeFirst reports whether Bakewatch is expected to roll back before the question's deadline matters.
func (s watchSummarizer) doesAutoRollbackComeFirst() bool {
	q, expected := s.Question, s.AutoRollbackExpectedAt
	staysLive := q.VoteTimeoutAction == rules.KeepOnVoteTimeout && q.EscalationLevel >= len(s.rulingOrEmpty().MatchedAuthority.Escalations)
	return !expected.IsZero() && (staysLive || q.CurrentLevelDeadline.IsZero() || !expected.After(q.CurrentLevelDeadline))
}

// formatRequiredVotes returns "1 vote of oncall and 1 of owners, or 1 of managers".
func formatRequiredVotes(q watcher.QuestionView) string {
	text := rules.DescribeRequiredVotes(q.RequiredVotesByGroup)
	for _, votes := range q.AlternativeQuorums {
		text += ", or " + rules.DescribeRequiredVotes(votes)
	}
	number, groups, _ := strings.Cut(text, " of ")
	if number == "1" {
		return "1 vote of " + groups
	}
	return number + " votes of " + groups
}

// summarizeRollback is for a rollback that is running or being verified.
func (s watchSummarizer) summarizeRollback() watchSummary {
	running, ended := " is being rolled back to "+s.RollbackTarget, " was rolled back to "+s.RollbackTarget
	if fallback := s.rulingOrEmpty().FallbackExecutorName; fallback != "" {
		running, ended = " can't be rolled back, so Bakewatch runs "+fallback, " can't be rolled back, so Bakewatch ran "+fallback
	}
	summary := watchSummary{
		headline: s.formatWatchSubject() + running + ".", details: []string{s.reasonOfBreachOrMissingData()},
		suggestedCommands: []suggestedCommand{{"To wait for the result", s.formatCommandForWatch("wait")}},
	}
	if s.RollbackDecision != nil {
		summary.details = append(summary.details, messages.DescribeWhoDecidedRollback(*s.RollbackDecision)...)
	}
	next := "Next, Bakewatch checks that the service recovers."
	if timeout := s.rollbackSpec().Timeout; timeout > 0 {
		next += fmt.Sprintf(" It notifies you if the rollback takes longer than %s.", timeout)
	}
	if s.Phase == watcher.PhaseVerifyingRollback {
		summary.headline = s.formatWatchSubject() + ended + "."
		next = fmt.Sprintf("Bakewatch checks that the service recovers by %s.", formatDeadline(s.VerificationEndsAt, s.now))
	}
	summary.details = append(summary.details, next)
	return summary
}

// outcomeTexts continue "checkout 2.4.0 (production)", and say what comes next. summarizeOutcome adds the
// rollback's target.
var outcomeTexts = map[watcher.WatchOutcome]struct{ headline, next string }{
	watcher.OutcomePassed:                {" passed.", ""},
	watcher.OutcomeRolledBack:            {" was rolled back.", ""},
	watcher.OutcomeRollbackFailed:        {" couldn't be rolled back.", "Bakewatch does nothing more. Check which version is live, then deploy the right version yourself."},
	watcher.OutcomeRollbackResultUnknown: {": The result of the rollback is unknown.", "Bakewatch does nothing more. Check which version is live, and deploy the right version yourself if needed."},
	watcher.OutcomeKeptByVotes:           {" stays live by vote.", ""},
	watcher.OutcomeBreachedButLeftLive:   {" stays live although a rule was breached.", "Bakewatch has stopped watching it. To replace it, deploy another version yourself."},
	watcher.OutcomeUndecided:             {": The watch ended without a result.", "Bakewatch has stopped watching it. Check yourself whether it works."},
	watcher.OutcomeSuperseded:            {" was replaced by a newer version.", ""},
	watcher.OutcomeCancelled:             {" is no longer being watched.", ""},
}

func (s watchSummarizer) summarizeOutcome() watchSummary {
	text, known := outcomeTexts[s.Outcome]
	if !known {
		text.headline = fmt.Sprintf(": The watch ended as %q. This version of Bakewatch doesn't know what that means.", s.Outcome)
	}
	if target := s.RollbackTarget; target != "" {
		with := strings.NewReplacer("rolled back", "rolled back to "+target, "the rollback", "the rollback to "+target, "the right version", target)
		text.headline, text.next = with.Replace(text.headline), with.Replace(text.next)
	}
	summary := watchSummary{headline: s.formatWatchSubject() + text.headline, details: []string{s.Reason}}
	switch s.Outcome {
	case watcher.OutcomeRolledBack:
		if s.LiveMismatch.Text == "" { // the verification says that the target is live
			summary.details = []string{s.VerificationText, s.Reason}
		}
		if !s.IsFalseAlarm {
			summary.suggestedCommands = []suggestedCommand{{"If it was a false alarm", fmt.Sprintf("bakewatch wrong %d --reason …", s.WatchSeq)}}
		}
	case watcher.OutcomeRollbackFailed, watcher.OutcomeRollbackResultUnknown:
		summary.suggestedCommands = manualRollbackCommands(s.configuredExecutors, s.rollbackSpec(), s.WatchView)
		if runbook := s.rollbackSpec().RunbookURL; runbook != "" {
			summary.suggestedCommands = append(summary.suggestedCommands, suggestedCommand{"Runbook", runbook})
		}
	case watcher.OutcomeKeptByVotes:
		if len(s.VotesWhenVersionKept) > 0 {
			summary.details = []string{watcher.DescribeVotes(s.VotesWhenVersionKept)}
		}
	case watcher.OutcomeUndecided, watcher.OutcomeCancelled:
		summary.suggestedCommands = []suggestedCommand{{"To watch it again", announceAgainCommandLine(s.WatchView)}}
	case watcher.OutcomePassed, watcher.OutcomeBreachedButLeftLive, watcher.OutcomeSuperseded:
	}
	if s.IsFalseAlarm {
		summary.details = append(summary.details, "It was reported as a false alarm.")
	}
	summary.details = append(summary.details, text.next)
	return summary
}

// rollbackSpec returns how the plan rolls this deployment back.
func (s watchSummarizer) rollbackSpec() rules.RollbackSpec {
	if s.Plan == nil || s.Deployment == nil {
		return rules.RollbackSpec{}
	}
	rollback, _ := s.Plan.RollbackForStrategy(s.Deployment.Strategy)
	return rollback
}

// announceAgainCommandLine returns the command that starts a new watch of the version.
func announceAgainCommandLine(w watcher.WatchView) string {
	return fmt.Sprintf("bakewatch announce --service %s --environment %s --version %s --retry", w.Lane.Service, w.Lane.Environment, w.Version)
}
