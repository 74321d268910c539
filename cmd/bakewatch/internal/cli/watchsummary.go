package cli

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/disarm"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/internal/phrase"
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
	messages.WatchStatus
	watchRefArguments   string                                     // how commands name the watch
	configuredExecutors map[string]configs.ChannelOrExecutorConfig // of the daemon's file; nil if it wasn't read
}

func newWatchStatus(w watcher.WatchView, now time.Time) messages.WatchStatus {
	return messages.WatchStatus{WatchView: w, Now: now, FormatDeadline: func(t time.Time) string { return formatDeadline(t, now) }}
}

func (s watchSummarizer) summarizeWatch() watchSummary {
	if s.WatchSeq == 0 && s.EventID != "" && s.PreparedCandidate == nil {
		return s.summarizeQueuedEvent()
	}
	summary := s.summarizePhase()
	s.addControls(&summary)
	s.addLateRollback(&summary)
	s.addAlternative(&summary)
	s.addRelease(&summary)
	s.addAcceptances(&summary)
	summary.details = append(summary.details, s.EarlyPass.Describe(s.Version), s.QueuedText)
	summary.details = append(summary.details, s.describeAgeOfFigures())
	summary.details = append(summary.details, s.RulingOrEmpty().RollbackTarget.Remark, s.OwnSignsText, s.CallersText, s.GitText, s.Hold.String())
	if s.Stage == nil || s.Stage.HoldReason == "" { // which says so too
		summary.details = append(summary.details, s.ElsewhereText)
	}
	summary.details = append(summary.details, s.DescribeOddVersion(), s.DescribeDeployment())
	if s.RenamedTo != "" {
		summary.details = append(summary.details, s.Lane.Service+" was renamed to "+s.RenamedTo+".")
	}
	return summary
}

func (s watchSummarizer) summarizeQueuedEvent() watchSummary {
	subject := fmt.Sprintf("%s %s (%s)", s.Lane.Service, s.Version, s.Lane.Environment)
	if s.Outcome != "" {
		return watchSummary{headline: subject + " was never watched.", details: []string{s.Reason}}
	}
	return watchSummary{headline: subject + " waits.", details: []string{s.VersionText}}
}

func (s watchSummarizer) summarizePhase() watchSummary {
	switch {
	case s.PreparedCandidate != nil:
		return s.summarizeCandidate()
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

// newSummaryStartingWithFinding returns a summary that begins with the breach or the missing data, or
// says that there is no problem.
func (s watchSummarizer) newSummaryStartingWithFinding() watchSummary {
	headline, more := messages.SplitFirstSentence(cmp.Or(s.Finding(), s.findSuspicion(), "No problem found so far."))
	if s.Reasoning != nil && s.BreachedRuleName == "" { // the reasoning has the rest
		more = nil
	}
	more = append(more, s.DescribeInPlanTerms())
	if s.IsBreachOutOfSight() {
		more = append(more, joinNonEmpty(" ", "That was measured earlier.", s.DescribeBlindness()))
	}
	return watchSummary{headline: s.formatWatchSubject() + ": " + headline + ".", details: more}
}

// formatCommandForWatch returns a command line such as "bakewatch rollback checkout --reason …".
func (s watchSummarizer) formatCommandForWatch(name string, args ...string) string {
	return strings.Join(append([]string{"bakewatch", name, s.watchRefArguments}, args...), " ")
}

func (s watchSummarizer) summarizeBake() watchSummary {
	summary := s.newSummaryStartingWithFinding()
	summary.details = slices.Concat(summary.details, []string{s.DescribeAutoRollbackForecast(), s.DescribeNextStep()}, s.ExplainWhyVersionStaysLive())
	switch isBreached := s.RulingOrEmpty().DecidingRuleName != ""; {
	case isBreached && messages.CanPeopleRequestRollback(s.Ruling):
		summary.suggestedCommands = append(summary.suggestedCommands, suggestedCommand{messages.DescribeRollbackCommand(s.Ruling), s.formatCommandForWatch("rollback", "--reason …")})
	case !isBreached && s.DisarmedReason != "":
		summary.details = append(summary.details, formatRollbacksDisarmed(s.DisarmedReason))
	case !isBreached && s.MayRollBackMajorOutage():
		summary.suggestedCommands = append(summary.suggestedCommands, suggestedCommand{"To roll back to " + s.RollbackTarget, s.formatCommandForWatch("rollback", "--reason …")})
	}
	if s.DisarmedReason != "" {
		summary.details = append(summary.details, disarm.HowToArm)
	}
	if s.Stage != nil && s.Stage.PromotableSince.IsZero() {
		summary.suggestedCommands = append(summary.suggestedCommands, suggestedCommand{"To wait for stage " + s.Stage.Name, s.formatCommandForWatch("wait", "--stage", s.Stage.Name)})
	}
	summary.suggestedCommands = append(summary.suggestedCommands, suggestedCommand{"To wait for the result", s.formatCommandForWatch("wait")}, suggestedCommand{"To stop watching it", s.formatCommandForWatch("cancel")})
	return summary
}

func (s watchSummarizer) summarizeQuestion() watchSummary {
	summary := s.newSummaryStartingWithFinding()
	q, action, effect := s.Question, s.DescribeProposedAction(), s.DescribeEffectOfSilence()
	deadline, undelivered := "by "+formatDeadline(q.CurrentLevelDeadline, s.Now), ""
	if q.CurrentLevelDeadline.IsZero() {
		deadline, undelivered = "in time", " The time starts when a notification is delivered."
	}
	if q.IsVetoCountdown {
		groups := rules.JoinOr(slices.Sorted(maps.Keys(q.RequiredVotesByGroup)))
		summary.details = append(summary.details, fmt.Sprintf("Unless someone in %s objects %s, %s.%s", groups, deadline, effect, undelivered))
	} else {
		forecast, now := s.DescribeAutoRollbackForecast(), ""
		votes := messages.DescribeRequiredVotes(*q)
		if slices.ContainsFunc(q.Votes, func(v authority.Vote) bool { return v.Choice == authority.ChoiceRollBack }) {
			votes = "more people: it takes " + votes
		}
		waiting := fmt.Sprintf("Waiting for %s. Without an answer %s, %s.%s", votes, deadline, effect, undelivered)
		if s.DoesAutoRollbackComeFirst() {
			waiting, now = fmt.Sprintf("Until then, %s can decide.", messages.DescribeRequiredVotes(*q)), " now"
		}
		summary.details = append(summary.details, joinNonEmpty(" ", forecast, waiting))
		summary.suggestedCommands = []suggestedCommand{{"To " + action + now, s.formatCommandForWatch("answer", "roll-back")}}
	}
	if len(q.Votes) > 0 {
		summary.details = append(summary.details, watcher.DescribeVotes(q.Votes))
	}
	summary.details = append(summary.details, s.ExplainPowerLimits()...)
	summary.suggestedCommands = append(summary.suggestedCommands, suggestedCommand{"To keep " + s.Version, s.formatCommandForWatch("answer", "keep")})
	if !q.HasMoreTime {
		purpose := fmt.Sprintf("For %s more time", rules.Duration(authority.ExtraVotingTime))
		summary.suggestedCommands = append(summary.suggestedCommands, suggestedCommand{purpose, s.formatCommandForWatch("answer", "looking")})
	}
	return summary
}

// summarizeRollback is for a rollback that is running or being verified.
func (s watchSummarizer) summarizeRollback() watchSummary {
	running, ended := " is being rolled back to "+s.RollbackTarget, " was rolled back to "+s.RollbackTarget
	if fallback := s.RulingOrEmpty().FallbackExecutorName; fallback != "" {
		running, ended = " can't be rolled back, so Bakewatch runs "+fallback, " can't be rolled back, so Bakewatch ran "+fallback
	}
	summary := watchSummary{
		headline: s.formatWatchSubject() + running + ".", details: []string{s.Finding(), s.DescribeInPlanTerms()},
		suggestedCommands: []suggestedCommand{{"To wait for the result", s.formatCommandForWatch("wait")}},
	}
	if s.RollbackDecision != nil {
		summary.details = append(summary.details, messages.DescribeWhoDecidedRollback(*s.RollbackDecision)...)
	}
	if s.AwaitsMerge() {
		summary.headline = s.formatWatchSubject() + " stays live until a pull request is merged."
		summary.suggestedCommands = []suggestedCommand{{"To roll back, merge", s.AwaitedPullRequest}, {"If it is a false alarm", fmt.Sprintf("bakewatch false-alarm %d --reason …", s.WatchSeq)}}
		return summary
	}
	next := "Next, Bakewatch checks that the service recovers."
	if timeout := s.RollbackSpec().Timeout; timeout > 0 {
		next += fmt.Sprintf(" It notifies you if the rollback takes longer than %s.", timeout)
	}
	if s.Phase == watcher.PhaseVerifyingRollback {
		summary.headline = s.formatWatchSubject() + ended + "."
		next = fmt.Sprintf("Bakewatch checks that the service recovers by %s.", formatDeadline(s.VerificationEndsAt, s.Now))
	}
	summary.details = append(summary.details, next)
	return summary
}

func (s watchSummarizer) summarizeOutcome() watchSummary {
	ending, next := s.DescribeOutcome()
	summary := watchSummary{headline: s.formatWatchSubject() + ending, details: []string{s.Reason}}
	switch s.Outcome {
	case watcher.OutcomeRolledBack:
		if s.LiveMismatch.Text == "" { // the verification says that the target is live
			summary.details = []string{s.VerificationText, s.Reason}
		}
		if whole := s.RulingOrEmpty().Release; !s.IsFalseAlarm && (whole == nil || !whole.IsHealthy) {
			summary.suggestedCommands = []suggestedCommand{{"If it was a false alarm", fmt.Sprintf("bakewatch false-alarm %d --reason …", s.WatchSeq)}}
		}
	case watcher.OutcomeRollbackFailed, watcher.OutcomeRollbackResultUnknown:
		summary.suggestedCommands = manualRollbackCommands(s.configuredExecutors, s.RollbackSpec(), s.WatchView)
		if runbook := s.RollbackSpec().RunbookURL; runbook != "" {
			summary.suggestedCommands = append(summary.suggestedCommands, suggestedCommand{"Runbook", runbook})
		}
	case watcher.OutcomeKeptByVotes:
		if len(s.VotesWhenVersionKept) > 0 {
			summary.details = []string{watcher.DescribeVotes(s.VotesWhenVersionKept)}
		}
	case watcher.OutcomeUndecided, watcher.OutcomeCancelled:
		summary.suggestedCommands = []suggestedCommand{{"To watch it again", announceAgainCommandLine(s.WatchView)}}
	case watcher.OutcomeBreachedButLeftLive:
		summary.details = append(summary.details, s.ExplainWhyVersionStaysLive()...)
	case watcher.OutcomePassed, watcher.OutcomeSuperseded:
	}
	if s.IsWorse {
		summary.details = append([]string{serving.WorseText}, summary.details...)
		summary.suggestedCommands = []suggestedCommand{{"To return to " + s.Version + ", deploy it yourself after", announceAgainCommandLine(s.WatchView)}}
	}
	if s.BreachedRuleName != "" && s.Outcome != watcher.OutcomePassed {
		summary.details = append(summary.details, s.DescribeInPlanTerms())
	}
	if s.IsFalseAlarm {
		summary.details = append(summary.details, "It was reported as a false alarm.")
	}
	summary.details = append(summary.details, s.ChangesText, next)
	return summary
}

// announceAgainCommandLine returns the command that starts a new watch of the version.
func announceAgainCommandLine(w watcher.WatchView) string {
	command := fmt.Sprintf("bakewatch announce --service %s --environment %s --version %s --retry", w.Lane.Service, w.Lane.Environment, w.Version)
	return command + prefixNonEmpty(" --strategy "+string(rules.StrategyFeatureToggle)+" --flag ", w.Lane.FeatureFlag)
}

// addControls leaves out an answer that the summary or the reasoning quotes. Of one that is fine, the reasoning has the figures.
func (s watchSummarizer) addControls(summary *watchSummary) {
	for _, run := range s.Controls {
		said := strings.Join(summary.details, " ") + cmp.Or(s.Reasoning, &rules.Reasoning{}).Blame
		summary.details = append(summary.details, run.Summarize(s.Now.Location()))
		if run.Result != control.Fine && !phrase.Quotes(said, run.Text) {
			summary.details = append(summary.details, run.Text)
		}
	}
}

func (s watchSummarizer) addAcceptances(summary *watchSummary) {
	offer := ""
	if messages.MayBeMeant(s.Ruling, s.Plan) && !s.IsFalseAlarm {
		offer = messages.DescribeAcceptance(s.Ruling)
	}
	for _, a := range s.Acceptances {
		summary.details = append(summary.details, a.String())
		if offer != "" && a.Answers(s.Ruling.DecidingEvaluation()) {
			offer = ""
		}
	}
	isRollingBack := s.RollbackDecision != nil && s.Outcome == ""
	isBlameInDoubt := s.DescribeDoubtOfBlame() != ""
	if offer != "" && !isRollingBack && !isBlameInDoubt {
		summary.suggestedCommands = append(summary.suggestedCommands, suggestedCommand{offer, s.formatCommandForWatch("answer", "accept")})
	}
}

// noticeableShare of the requests is a problem to anyone who looks, even if the service had it before.
const noticeableShare = 0.05

// findSuspicion returns what is wrong although no ruling speaks of it, or "".
func (s watchSummarizer) findSuspicion() string {
	for _, e := range s.Evaluations {
		spec, _ := cmp.Or(s.Plan, &rules.Plan{}).FindRule(e.RuleName)
		fails := spec.Kind == "error-rate" && e.BadEvents > 1 && *cmp.Or(e.ShownValue(), new(0.0)) >= noticeableShare
		if fails || e.Verdict == rules.VerdictBreached || e.Sign == rules.SignColdStart {
			return e.Summarize()
		}
	}
	return ""
}

// describeAgeOfFigures returns "" while they are fresh.
func (s watchSummarizer) describeAgeOfFigures() string {
	var latest time.Time
	for _, e := range s.Evaluations {
		if e.EvaluatedInstant.After(latest) {
			latest = e.EvaluatedInstant
		}
	}
	age := s.Now.Sub(latest).Truncate(time.Minute)
	if latest.IsZero() || age <= 0 {
		return ""
	}
	return fmt.Sprintf("Its figures were measured %s ago.", rules.Duration(age))
}
