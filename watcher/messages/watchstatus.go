package messages

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/judge/percentile"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/internal/release/describe"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/attention"
)

// WatchStatus has the sentences about a watch that the command line and the dashboard share.
type WatchStatus struct {
	watcher.WatchView
	Now            time.Time
	FormatDeadline func(time.Time) string
}

// RulingOrEmpty returns an empty ruling if there is none.
func (s WatchStatus) RulingOrEmpty() authority.Ruling {
	if s.Ruling == nil {
		return authority.Ruling{}
	}
	return *s.Ruling
}

// Finding returns the reason of the breached rule or, without a breach, of a rule that may be
// breached soon or lacks data.
func (s WatchStatus) Finding() string {
	if ruling := s.RulingOrEmpty(); s.NoTrafficText != "" && (len(ruling.Reasons) == 0 || ruling.IsForMissingData) {
		return s.NoTrafficText
	}
	latest := s.Evaluations
	if s.RollbackDecision != nil { // they may be of its target
		latest = nil
	}
	if reason := findLatestReason(s.RulingOrEmpty(), latest); reason != "" {
		return phrase.NameQuery(reason, findShownEvaluation(s.RulingOrEmpty(), latest))
	}
	if i := slices.IndexFunc(s.Evaluations, func(e rules.Evaluation) bool { return e.GraveHarm.MustPage() }); i >= 0 {
		return s.Evaluations[i].GraveHarm.Text
	}
	if i := slices.IndexFunc(s.Evaluations, MayBecomeBreach); i >= 0 {
		return s.Evaluations[i].Summarize()
	}
	if s.RolloutFailureText != "" {
		return s.RolloutFailureText
	}
	for _, verdict := range []rules.Verdict{rules.VerdictBlind, rules.VerdictNoData, rules.VerdictLowTraffic} {
		for _, e := range s.Evaluations {
			if e.Verdict == verdict && e.Sign != rules.SignNotJudged {
				return e.Reason
			}
		}
	}
	return s.DescribeBlindness()
}

// DescribeDeployment says who deployed what and when, or returns "" if the journal no longer has that.
func (s WatchStatus) DescribeDeployment() string {
	if s.Deployment == nil || s.PreparedCandidate != nil {
		return ""
	}
	return describeDeployment(*s.Deployment, s.Change, s.OpenedAt, s.Now)
}

// DescribeInPlanTerms continues Finding with the latency in milliseconds and the rule's name, or returns "".
func (s WatchStatus) DescribeInPlanTerms() string {
	latest := s.Evaluations
	if s.RollbackDecision != nil { // they may be of its target
		latest = nil
	}
	shown := findShownEvaluation(s.RulingOrEmpty(), latest)
	if i := slices.IndexFunc(latest, MayBecomeBreach); i >= 0 && shown.RuleName == "" {
		shown = latest[i]
	}
	if s.RollbackDecision != nil || s.Outcome != "" || s.IsBreachOutOfSight() {
		shown.Latency = percentile.InPastTense(shown.Latency)
	}
	return describeInPlanTerms(shown, cmp.Or(s.Plan, &rules.Plan{}))
}

// DescribeOddVersion returns "" if the metrics use the announced name.
func (s WatchStatus) DescribeOddVersion() string {
	if s.VersionText == watcher.PlainVersionText {
		return ""
	}
	return s.VersionText
}

// MayRollBackMajorOutage reports whether there is one, and the plan would take a rollback command.
func (s WatchStatus) MayRollBackMajorOutage() bool {
	isMajor := slices.ContainsFunc(s.Evaluations, func(e rules.Evaluation) bool { return e.GraveHarm.MustPage() })
	return isMajor && s.Plan != nil && s.Deployment != nil && allowsRollbackCommand(s.Plan, *s.Deployment, authority.RollbackTarget{Version: s.RollbackTarget}, s.Now)
}

// DescribeBlindness names a rule that can't see the present, because it is blind or behind, or returns "".
func (s WatchStatus) DescribeBlindness() string {
	for _, e := range s.Evaluations {
		isBehind := e.Verdict == rules.VerdictInconclusive && e.MaxPower == rules.PowerNone && e.MeasuredValue == nil && e.Reason != ""
		if e.Verdict == rules.VerdictBlind || isBehind {
			return fmt.Sprintf("Rule %q has no verdict now. %s", phrase.Rule(s.Plan, e.RuleName), e.Reason)
		}
	}
	return ""
}

// MayBecomeBreach reports whether a limit is exceeded, but not for long enough yet, or whether a test has found some
// evidence, but not enough.
func MayBecomeBreach(e rules.Evaluation) bool {
	if e.Verdict != rules.VerdictInconclusive {
		return false
	}
	if e.Sign == rules.SignColdStart || e.Sign == rules.SignDoubt || e.GraveHarm != nil {
		return true
	}
	if e.SequentialTest != nil {
		return e.SequentialTest.EValue >= 10
	}
	return e.MeasuredValue != nil && e.Limit != nil
}

// ExplainPowerLimits says why Bakewatch does less than the plan allows, in one line at most.
func (s WatchStatus) ExplainPowerLimits() []string {
	limit, isLimited := s.RulingOrEmpty().BindingLimit()
	switch {
	case isLimited && s.Outcome != "" && s.RollbackDecision == nil:
		return []string{"It wasn't rolled back: " + limit.Reason}
	case limit.Name == authority.BudgetPowerLimitName && s.Question != nil:
		return []string{joinSentences(explainWaiting(s.RulingOrEmpty()), "This rollback needs approval even if the budget resets.")}
	}
	return withoutEmpty([]string{explainWaiting(s.RulingOrEmpty())})
}

// ExplainWhyVersionStaysLive says why a breach isn't rolled back now.
func (s WatchStatus) ExplainWhyVersionStaysLive() []string {
	switch ruling := s.RulingOrEmpty(); {
	case ruling.DecidingRuleName == "":
		return nil
	case len(s.VotesWhenVersionKept) > 0:
		return []string{watcher.DescribeVotes(s.VotesWhenVersionKept)}
	case ruling.Power >= rules.PowerAsk:
		return []string{"The approval request ended without enough votes."}
	}
	return s.ExplainPowerLimits()
}

// IsBreachOutOfSight reports whether the ruling is about a breach that its rule doesn't see now: it is over, or metrics are missing.
func (s WatchStatus) IsBreachOutOfSight() bool {
	return !s.RulingOrEmpty().IsForMissingData && slices.ContainsFunc(s.Evaluations, func(e rules.Evaluation) bool {
		return e.RuleName == s.BreachedRuleName && e.Verdict != rules.VerdictBreached
	})
}

// IsAutoRollbackExpected reports whether AutoRollbackExpectedAt is set and still holds.
func (s WatchStatus) IsAutoRollbackExpected() bool {
	isAnyBreached := slices.ContainsFunc(s.Evaluations, func(e rules.Evaluation) bool { return e.Verdict == rules.VerdictBreached })
	return !s.AutoRollbackExpectedAt.IsZero() && (isAnyBreached || !s.IsBreachOutOfSight())
}

// DescribeAutoRollbackForecast says when Bakewatch rolls back by itself, or returns "".
func (s WatchStatus) DescribeAutoRollbackForecast() string {
	forecast := s.RulingOrEmpty().ExpectedAutoRollback
	if forecast.IsPossible && s.IsBreachOutOfSight() && !s.IsAutoRollbackExpected() {
		return forecastWhileUnseen
	}
	return forecast.Describe(s.FormatDeadline)
}

// DescribeNextStep says how the rollout or the bake continues.
func (s WatchStatus) DescribeNextStep() string {
	switch {
	case s.RolloutFailureText != "":
		return fmt.Sprintf("%s may be live in part, so it is watched until %s. It can't pass unless the rollout finishes.", s.Version, s.FormatDeadline(s.FailedRolloutEndsAt))
	case s.Stage != nil && s.Stage.HoldReason != "":
		return s.Stage.HoldReason
	case s.Stage != nil && !s.Stage.PromotableSince.IsZero():
		return fmt.Sprintf("Stage %s passed. Promote it.", s.Stage.Name)
	case s.Stage != nil && s.Now.After(s.Stage.BakeEndsAt):
		return fmt.Sprintf("Stage %s is on hold, because it hasn't passed in time.", s.Stage.Name)
	case s.Stage != nil:
		return fmt.Sprintf("Stage %s is watched until %s.", s.Stage.Name, s.FormatDeadline(s.Stage.BakeEndsAt))
	case s.BakeEndsAt.IsZero() && s.Plan != nil:
		return fmt.Sprintf("The rollout isn't finished. After it, %s is watched for %s.", s.Version, s.Plan.BakeDuration)
	case !s.BakeEndsAt.IsZero() && s.Now.After(s.BakeEndsAt):
		return fmt.Sprintf("The bake is over. %s is watched until the result is clear.", s.Version)
	case s.Finding() == "" && s.Plan != nil && slices.ContainsFunc(s.Evaluations, s.awaitsReport):
		return fmt.Sprintf("It is watched until %s, and can't pass until bakewatch evidence reports a good result.", s.FormatDeadline(s.BakeEndsAt))
	case s.Finding() == "" && slices.ContainsFunc(s.Evaluations, s.isAboveLimit):
		return fmt.Sprintf("That is above the limit. Bakewatch first rules out chance and a cold start. It is watched until %s.", s.FormatDeadline(s.BakeEndsAt))
	case s.Finding() == "" && !slices.ContainsFunc(s.Evaluations, isInColdStart):
		return fmt.Sprintf("If that stays so, it passes at %s.", s.FormatDeadline(s.BakeEndsAt))
	}
	return fmt.Sprintf("It is watched until %s.", s.FormatDeadline(s.BakeEndsAt))
}

// isAboveLimit is true from when errors exceed their max until the rule has decided.
func (s WatchStatus) isAboveLimit(e rules.Evaluation) bool {
	spec, _ := cmp.Or(s.Plan, &rules.Plan{}).FindRule(e.RuleName)
	return spec.Kind == "error-rate" && spec.EnforcementMode != rules.ModeShadow && phrase.IsUndecidedAboveLimit(e)
}

func isInColdStart(e rules.Evaluation) bool { return e.Sign == rules.SignColdStart }

func (s WatchStatus) awaitsReport(e rules.Evaluation) bool {
	spec, _ := s.Plan.FindRule(e.RuleName)
	return e.Verdict != rules.VerdictHealthy && spec.EnforcementMode != rules.ModeShadow && spec.ReadsReports()
}

// DoesAutoRollbackComeFirst reports whether Bakewatch is expected to roll back before the question's deadline matters.
func (s WatchStatus) DoesAutoRollbackComeFirst() bool {
	q, expected := s.Question, s.AutoRollbackExpectedAt
	staysLive := q.VoteTimeoutAction == rules.KeepOnVoteTimeout && q.EscalationLevel >= len(s.RulingOrEmpty().MatchedAuthority.Escalations)
	return s.IsAutoRollbackExpected() && (staysLive || q.CurrentLevelDeadline.IsZero() || !expected.After(q.CurrentLevelDeadline))
}

// DescribeRequiredVotes returns "1 vote from oncall and 1 from owners, or 1 from managers".
func DescribeRequiredVotes(q watcher.QuestionView) string {
	text := rules.DescribeRequiredVotes(q.RequiredVotesByGroup)
	for _, votes := range q.AlternativeQuorums {
		text += ", or " + rules.DescribeRequiredVotes(votes)
	}
	if q.VotesToKeep != nil {
		text += " (to keep it: " + rules.DescribeRequiredVotes(q.VotesToKeep) + ")"
	}
	number, groups, _ := strings.Cut(strings.ReplaceAll(text, " of ", " from "), " from ")
	if number == "1" {
		return "1 vote from " + groups
	}
	return number + " votes from " + groups
}

// RollbackSpec returns how the plan rolls this deployment back.
func (s WatchStatus) RollbackSpec() rules.RollbackSpec {
	if s.Plan == nil || s.Deployment == nil {
		return rules.RollbackSpec{}
	}
	rollback, _ := s.Plan.RollbackForStrategy(s.Deployment.Strategy)
	return rollback
}

// outcomeTexts continue "checkout 2.4.0 (production)", and say what comes next. DescribeOutcome adds the
// rollback's target.
var outcomeTexts = map[watcher.WatchOutcome]struct{ headline, next string }{
	watcher.OutcomePassed:                {" passed.", ""},
	watcher.OutcomeRolledBack:            {" was rolled back.", ""},
	watcher.OutcomeRollbackFailed:        {" couldn't be rolled back.", "Bakewatch does nothing more. Check which version is live, then deploy the right version yourself."},
	watcher.OutcomeRollbackResultUnknown: {": The result of the rollback is unknown.", "Bakewatch does nothing more. Check which version is live, and deploy the right version yourself if needed."},
	watcher.OutcomeKeptByVotes:           {" stays live by vote.", ""},
	watcher.OutcomeBreachedButLeftLive:   {" stays live although a rule was breached.", "Bakewatch has stopped watching it. To replace it, deploy another version yourself."},
	watcher.OutcomeUndecided:             {": The watch ended without a result.", "Bakewatch has stopped watching it. Check yourself whether it works."},
	watcher.OutcomeSuperseded:            {" was replaced by another version.", ""},
	watcher.OutcomeCancelled:             {" is no longer being watched.", ""},
}

// DescribeOutcome returns the end of a sentence that begins with the version, and what people must do, if anything.
func (s WatchStatus) DescribeOutcome() (ending, next string) {
	text, known := outcomeTexts[s.Outcome]
	if !known {
		text.headline = fmt.Sprintf(": The watch ended as %q. This version of Bakewatch doesn't know what that means.", s.Outcome)
	}
	if failure := describeFailedFallback(s.FallbackExecutorName, s.Outcome); failure != "" {
		return failure + ".", "Bakewatch does nothing more. " + replaceByHandText(&actions.Message{Flag: s.Lane.FeatureFlag})
	}
	if s.HasFailedInShadow {
		text.headline = shadowPassEnding + "."
	}
	if s.Lane.FeatureFlag != "" && text.next != "" {
		text.next = "Bakewatch does nothing more. Check the flag, and switch it back yourself if needed."
	}
	if s.Outcome == watcher.OutcomeBreachedButLeftLive && s.RollbackOffer.IsOpen() {
		text.next = "Bakewatch has stopped watching it. You can still roll it back."
	}
	if target := s.RollbackTarget; target != "" {
		with := strings.NewReplacer("rolled back", "rolled back to "+target, "the rollback", "the rollback to "+target, "the right version", target)
		text.headline, text.next = with.Replace(text.headline), with.Replace(text.next)
	}
	if s.IsCleared && !s.IsFalseAlarm {
		text.headline, text.next = strings.TrimSuffix(text.headline, ".")+", and is cleared.", describeClearing(s.Version)
	}
	return text.headline, text.next
}

// describeFailedFallback continues "checkout 2.4.0 (production)". It is empty for rollbacks and other outcomes.
func describeFailedFallback(name string, outcome watcher.WatchOutcome) string {
	switch {
	case name != "" && outcome == watcher.OutcomeRollbackFailed:
		return ": The fallback " + name + " failed"
	case name != "" && outcome == watcher.OutcomeRollbackResultUnknown:
		return ": The fallback " + name + " may have failed"
	}
	return ""
}

// DescribeProposedAction returns "roll back to 2.3.9", or what is run instead.
func (s WatchStatus) DescribeProposedAction() string {
	if fallback := s.RulingOrEmpty().FallbackExecutorName; fallback != "" {
		return "run " + fallback
	}
	return "roll back to " + s.RollbackTarget + describe.Company(s.RulingOrEmpty().Release)
}

// DescribeEffectOfSilence continues "Without an answer, " for the open question.
func (s WatchStatus) DescribeEffectOfSilence() string {
	rollsBack := "Bakewatch will " + s.DescribeProposedAction()
	switch q, more := s.Question, s.RulingOrEmpty().MatchedAuthority.Escalations; {
	case !q.IsVetoCountdown && q.EscalationLevel < len(more):
		return "Bakewatch will also ask " + more[q.EscalationLevel].AddedGroup
	case q.VoteTimeoutAction != rules.RollBackOnVoteTimeout, s.DisarmedReason != "":
		return describeWhatStays(s.Version, s.RulingOrEmpty(), s.findOutlook())
	}
	return rollsBack + prefixNonEmpty(" ", describeSilenceCondition(s.RulingOrEmpty(), s.Now, s.IsBreachOutOfSight()))
}

func (s WatchStatus) findOutlook() attention.Outlook {
	if s.Plan == nil || s.Deployment == nil || s.DisarmedReason != "" {
		return attention.Never
	}
	r := s.RulingOrEmpty()
	return attention.FindOutlook(&r, authority.RulingInput{Plan: *s.Plan, Deployment: *s.Deployment, RollbackTarget: r.RollbackTarget, Now: s.Now, WatchEndsAt: s.BakeEndsAt})
}
