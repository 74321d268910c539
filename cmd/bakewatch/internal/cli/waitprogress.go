package cli

import (
	"fmt"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/watcher"
)

// waitProgressInterval is short enough for CI systems that end silent jobs.
const waitProgressInterval = 30 * time.Second

// printProgressIfDue writes one line about the last request. It goes to stderr, so that stdout has only the result.
func (w *watchWaiter) printProgressIfDue(requestError error) {
	switch {
	case time.Now().Before(w.progressDueAt):
		return
	case requestError == nil:
		fmt.Fprintln(w.stderr, replaceUnprintable(describeWatchProgress(w.lastWatchView, w.now())))
	case !w.progressDueAt.IsZero(): // the first failure has its own line
		fmt.Fprintln(w.stderr, "Still no answer:", replaceUnprintable(requestError.Error()))
	}
	w.progressDueAt = time.Now().Add(waitProgressInterval - time.Second) // the next answer may come a little sooner
}

// describeWatchProgress returns such as "checkout 2.4.0: 12m left. 5xx healthy (0.2%), latency inconclusive."
func describeWatchProgress(view watcher.WatchView, now time.Time) string {
	if view.WatchSeq == 0 && view.VersionText != "" {
		return view.Lane.Service + ": " + view.VersionText
	}
	left := func(until time.Time) string { return phrase.Duration(until.Sub(now).Round(time.Second)) + " left" }
	status, state := newWatchStatus(view, now), "Waiting for a clear result"
	switch q := view.Question; {
	case q != nil && q.CurrentLevelDeadline.After(now) && !status.DoesAutoRollbackComeFirst():
		state = "People are asked whether to " + status.DescribeProposedAction() + ", " + left(q.CurrentLevelDeadline)
	case q != nil:
		state = "People are asked whether to " + status.DescribeProposedAction()
	case view.VerificationEndsAt.After(now):
		state = "Checking the recovery, " + left(view.VerificationEndsAt)
	case view.RollbackDecision != nil:
		state = "Decided to " + status.DescribeProposedAction()
	case view.Stage != nil && view.Stage.BakeEndsAt.After(now):
		state = left(view.Stage.BakeEndsAt) + " in stage " + view.Stage.Name
	case view.FailedRolloutEndsAt.After(now):
		state = "The rollout failed, but may be live in part, " + left(view.FailedRolloutEndsAt)
	case view.BakeEndsAt.IsZero():
		state = "The rollout isn't finished"
	case view.BakeEndsAt.After(now):
		state = left(view.BakeEndsAt)
	}
	verdicts := make([]string, len(view.Evaluations))
	for i, e := range view.Evaluations {
		verdicts[i] = phrase.Rule(view.Plan, e.RuleName) + " " + e.Verdict.String()
		if figure := phrase.Figure(e); figure != "" {
			verdicts[i] += " (" + figure + ")"
		}
	}
	return joinNonEmpty(" ", view.Lane.Service, view.Version+":", state+".", strings.Join(verdicts, ", ")+".", status.DescribeAutoRollbackForecast(), view.NoTrafficText)
}
