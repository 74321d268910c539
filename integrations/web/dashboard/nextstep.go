package dashboard

import (
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

// countdown is the time until the next step of a watch.
type countdown struct {
	EndsAt      time.Time
	Left, Total time.Duration
	Label       string // follows the time: "left to answer"
}

// Text returns "11 min 24 s", because "11:24" reads as a time of day. assets/live.js counts it down.
func (c countdown) Text() string {
	switch seconds := int(c.Left.Seconds()); {
	case seconds < 60:
		return fmt.Sprintf("%d s", seconds)
	case seconds < 3600:
		return fmt.Sprintf("%d min %02d s", seconds/60, seconds%60)
	default:
		return fmt.Sprintf("%d h %02d min", seconds/3600, seconds/60%60)
	}
}

// Used returns how much of the time is over.
func (c countdown) Used() time.Duration { return c.Total - c.Left }

// Countdown returns nil if the time of the next step isn't known.
func (w *shownWatch) Countdown() *countdown {
	from, to, label := w.OpenedAt, w.BakeEndsAt, "left to watch"
	switch q := w.Question; {
	case w.Outcome != "", w.State == stateSuspended, w.State == stateFallback, w.AwaitsMerge():
		return nil
	case w.State == stateRollingBack:
		from, to, label = w.RollbackStartedAt, w.RollbackStartedAt.Add(time.Duration(w.RollbackSpec().ExpectedDuration)), "left, as far as the plan expects"
		if !to.After(w.Now) {
			return nil
		}
	case w.State == stateVerifying:
		from, to, label = w.VerificationEndsAt.Add(-time.Duration(w.RollbackSpec().VerifyTimeout)), w.VerificationEndsAt, "left to recover"
	case q != nil && w.DoesAutoRollbackComeFirst():
		from, to, label = q.AskedAt, w.AutoRollbackExpectedAt, "until the rollback"
	case q != nil && q.IsVetoCountdown:
		from, to, label = q.State.CurrentLevelAskedAt, q.CurrentLevelDeadline, "left to object"
	case q != nil:
		from, to, label = q.State.CurrentLevelAskedAt, q.CurrentLevelDeadline, "left to answer"
	case w.IsAutoRollbackExpected():
		to, label = w.AutoRollbackExpectedAt, "until the rollback"
	case w.Stage != nil:
		from, to, label = w.Stage.StartedAt, w.Stage.BakeEndsAt, "left in this stage"
	}
	if to.IsZero() {
		return nil
	}
	left := max(to.Sub(w.Now), 0).Truncate(time.Second)
	return &countdown{to, left, max(to.Sub(from), left, time.Second).Truncate(time.Second), label}
}

// NextStep says what happens if no one does anything.
func (w *shownWatch) NextStep() string {
	switch {
	case w.Continuation != nil && w.Continuation.Outcome == w.Outcome:
		return "Later, a rollback was requested, but nothing changed."
	case w.Continuation != nil:
		return "Later, a rollback was requested: " + newShownWatch(*w.Continuation, w.Now).Headline().Sentence + "."
	case w.hasSuccessor:
		return "There was another deployment since."
	case w.Outcome != "":
		_, next := w.DescribeOutcome()
		return next
	case w.State == stateSuspended:
		return "Bakewatch doesn’t act on this service until you restart it."
	case w.Question != nil:
		return w.describeSilence()
	case w.AwaitsMerge():
		return "After the merge, Bakewatch checks that the service recovers."
	case w.State == stateRollingBack, w.State == stateFallback:
		return "Next, Bakewatch checks that the service recovers. It notifies you if anything fails."
	case w.State == stateVerifying:
		return "Bakewatch notifies you if the service hasn’t recovered by " + w.FormatDeadline(w.VerificationEndsAt) + "."
	}
	return joinSentences(w.DescribeAutoRollbackForecast(), w.DescribeNextStep())
}

func (w *shownWatch) describeSilence() string {
	q, forecast := w.Question, w.DescribeAutoRollbackForecast()
	switch {
	case w.DoesAutoRollbackComeFirst():
		return forecast
	case q.CurrentLevelDeadline.IsZero():
		return joinSentences("No notification was delivered yet, so the time hasn’t started. Without an answer, "+w.DescribeEffectOfSilence()+".", forecast)
	}
	return joinSentences("Without an answer by "+w.FormatDeadline(q.CurrentLevelDeadline)+", "+w.DescribeEffectOfSilence()+".", forecast)
}

// Remarks says who decided what, and why Bakewatch does no more.
func (w *shownWatch) Remarks() (remarks []string) {
	switch {
	case w.hasSuccessor: // what was live then is in the timeline
	case w.RollbackDecision != nil:
		remarks = []string{w.VerificationText}
		if w.Outcome == "" {
			remarks = append(messages.DescribeWhoDecidedRollback(*w.RollbackDecision), w.describeMeasuredVersion())
		}
	case w.Question == nil && w.Outcome == "" && len(w.VotesWhenVersionKept) > 0:
		remarks = []string{w.Version + " was kept: " + watcher.DescribeVotes(w.VotesWhenVersionKept)}
	case w.Question == nil && w.Outcome == "", w.Outcome == watcher.OutcomeBreachedButLeftLive:
		remarks = w.ExplainWhyVersionStaysLive()
	}
	if w.IsFalseAlarm {
		remarks = append(remarks, "It was reported as a false alarm.")
	}
	if w.DisarmedReason != "" && w.BreachedRuleName == "" {
		remarks = append(remarks, "Rollbacks are disarmed: "+w.DisarmedReason)
	}
	return withoutEmpty(append(remarks, w.GitText, w.LiveMismatch.Text)...)
}

// describeMeasuredVersion keeps people from taking the target's figures for those of the bad version, and a fallback for a rollback.
func (w *shownWatch) describeMeasuredVersion() string {
	switch {
	case w.RulingOrEmpty().FallbackExecutorName != "":
		return w.Version + " stays live, because it can’t be rolled back."
	case w.State == stateVerifying:
		return "The rules now measure " + w.RollbackTarget + "."
	}
	return ""
}

func (w *shownWatch) needsManualRollback() bool {
	return !w.hasSuccessor && (w.Outcome == watcher.OutcomeRollbackFailed || w.Outcome == watcher.OutcomeRollbackResultUnknown)
}

// SuggestedCommand returns what people may want to type next, with a comment, or "".
func (w *shownWatch) SuggestedCommand() string {
	switch {
	case w.LiveMismatch.AnnounceCommand != "":
		return "# To watch what is live:\n" + w.LiveMismatch.AnnounceCommand
	case w.commandForRelease() != "":
		return w.commandForRelease()
	case w.needsManualRollback() && w.FallbackExecutorName == "":
		return fmt.Sprintf("# To see how to roll back by hand:\nbakewatch show %d", w.WatchSeq)
	case w.State == stateBreached && messages.CanPeopleRequestRollback(w.Ruling):
		return fmt.Sprintf("# %s:\nbakewatch rollback %d --reason …", messages.DescribeRollbackCommand(w.Ruling), w.WatchSeq)
	}
	return ""
}

// Hint returns one short sentence for a list, or "" if the state says it all.
func (w *shownWatch) Hint() string {
	switch w.State {
	case stateWell, stateTooEarly:
		return ""
	case stateAwaitsMerge, stateRollingBack, stateFallback, stateVerifying:
		return w.describeMeasuredVersion()
	case stateRollingOut:
		if w.Stage == nil {
			return "Then watched for " + formatDuration(time.Duration(w.Plan.BakeDuration)) + "."
		}
	case stateWorse:
		return "Not a breach yet."
	case stateBreached:
		return phrase.Symptom(joinSentences(w.DescribeAutoRollbackForecast(), joinSentences(w.Remarks()...)))
	case stateBlind, stateNoData, stateLowTraffic:
		return phrase.Symptom(w.Finding())
	}
	return phrase.Symptom(w.NextStep())
}
