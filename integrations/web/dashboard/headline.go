package dashboard

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

// shownWatch is a watch with the texts that pages show about it.
type shownWatch struct {
	messages.WatchStatus
	State state
	// hasSuccessor means that advice about this watch is out of date.
	hasSuccessor bool
	// Continuation is the watch that has reopened this one, or nil.
	Continuation *watcher.WatchView
	// fullVersion and fullTarget aren't shortened, so that an order can name them.
	fullVersion, fullTarget string
}

func newShownWatch(view watcher.WatchView, now time.Time) *shownWatch {
	w := &shownWatch{State: stateOfWatch(&view), fullVersion: view.Version, fullTarget: view.RollbackTarget}
	if version, target := shortenVersion(view.Version), shortenVersion(view.RollbackTarget); version != target {
		view.Version, view.RollbackTarget = version, target
	}
	formatDeadline := func(t time.Time) string { return formatClock(t, now) }
	w.WatchStatus = messages.WatchStatus{WatchView: view, Now: now, FormatDeadline: formatDeadline}
	return w
}

// Name returns "checkout 2.4.0" or, of a feature flag, "checkout dark-mode on".
func (w *shownWatch) Name() string { return w.serviceAndFlag() + " " + w.Version }

func (w *shownWatch) serviceAndFlag() string {
	return strings.TrimSpace(w.Lane.Service + " " + w.Lane.FeatureFlag)
}

// Place returns the environment and the feature flag.
func (w *shownWatch) Place() string { return formatLanePlace(w.Lane) }

// headline is the one sentence that people need, and the one or two that support it.
type headline struct{ Sentence, Support string }

// Headline says what is wrong and what it is compared with, or what became of the version.
func (w *shownWatch) Headline() headline {
	ruling, worst := w.RulingOrEmpty(), w.worstEvaluation()
	switch {
	case w.Outcome == watcher.OutcomeUndecided:
		return headline{w.Name() + " couldn’t be judged", w.Reason}
	case w.Outcome != "":
		return w.describeEnd()
	case w.State == stateSuspended:
		return headline{w.Name() + " isn’t being watched", w.LaneSuspendedReason}
	case w.RollbackDecision != nil:
		return headline{w.describeRollback(), w.Version + ": " + phrase.Symptom(w.Reason)}
	case w.Question != nil && ruling.PersonRollbackRequest != nil && ruling.PersonRollbackRequest.IsByBakewatch:
		return headline{"Roll back the rest of the release?", w.Reason}
	case w.Question != nil && ruling.PersonRollbackRequest != nil:
		return headline{ruling.PersonRollbackRequest.RequestedBy + " wants to roll back " + w.Name(), "“" + ruling.PersonRollbackRequest.Reason + "”"}
	case w.Question != nil && stateOfRule(worst) == stateWell, w.State == stateWell && len(w.VotesWhenVersionKept) > 0 && w.IsBreachOutOfSight():
		return headline{w.Name() + " is healthy again", "When people were asked: " + phrase.Symptom(w.Reason)}
	case worst.GraveHarm.MustPage() && worst.Verdict != rules.VerdictBreached:
		return headline{w.Name() + ": " + strings.TrimSuffix(phrase.Symptom(worst.GraveHarm.Text), "."), "No rule is breached yet."}
	case stateOfRule(worst) == stateBreached, stateOfRule(worst) == stateWorse:
		return headline{w.describeSymptom(phrase.NameQuery(worst.Reason, worst)), joinSentences(w.describeSupport(worst), w.describeInPlanTerms(worst), describeDoubtAboutCause(w.currentCause()))}
	case w.IsBreachOutOfSight():
		return headline{w.describeSymptom(w.Finding()), "That was measured earlier. Now: " + worst.Summarize()}
	case w.Finding() != "":
		_, more := messages.SplitFirstSentence(w.Finding())
		return headline{w.describeSymptom(w.Finding()), joinSentences(more...)}
	case stateOfRule(worst) == stateTooEarly:
		return headline{w.Name() + " is being watched", "No problem was found so far."}
	}
	return headline{w.Name() + " is healthy so far", "No rule is breached."}
}

func (w *shownWatch) describeEnd() headline {
	ending, _ := w.DescribeOutcome()
	if w.hasSuccessor {
		ending = strings.Replace(ending, "stays live", "stayed live", 1)
	}
	why := phrase.Symptom(w.Reason)
	switch {
	case w.Outcome == watcher.OutcomeKeptByVotes && len(w.VotesWhenVersionKept) > 0:
		why = watcher.DescribeVotes(w.VotesWhenVersionKept)
	case w.Outcome == watcher.OutcomePassed: // perhaps despite a breach
		why = joinSentences(why, joinSentences(w.ExplainPowerLimits()...))
	}
	result := w.DescribeDoubtOfBlame()
	if w.IsWorse {
		result = serving.WorseText
	}
	return headline{w.Name() + strings.TrimSuffix(ending, "."), joinSentences(why, result)}
}

// worstEvaluation returns the rule that the headline is about.
func (w *shownWatch) worstEvaluation() rules.Evaluation {
	if len(w.Evaluations) == 0 {
		return rules.Evaluation{}
	}
	return slices.MinFunc(w.Evaluations, w.compareEvaluationsWorstFirst)
}

func (w *shownWatch) compareEvaluationsWorstFirst(a, b rules.Evaluation) int {
	return cmp.Or(compareTrueFirst(a.RuleName == w.BreachedRuleName, b.RuleName == w.BreachedRuleName), compareWorstFirst(stateOfRule(a), stateOfRule(b)))
}

func compareTrueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

func (w *shownWatch) describeRollback() string {
	switch fallback := w.RulingOrEmpty().FallbackExecutorName; {
	case fallback != "":
		return w.Name() + " can’t be rolled back, so Bakewatch runs " + fallback
	case w.AwaitsMerge():
		return w.Name() + " stays live until a pull request is merged"
	case w.State == stateVerifying && (w.RollbackResult == nil || w.RollbackResult.Proposal.State == ""):
		return w.serviceAndFlag() + " is back on " + w.RollbackTarget
	}
	return w.serviceAndFlag() + " is being rolled back to " + w.RollbackTarget
}

// describeSymptom returns "checkout 2.4.0 fails 4.1% of requests" or "checkout 2.4.0: 6 restarts".
func (w *shownWatch) describeSymptom(reason string) string {
	if share, fails := phrase.CutFailingShare(reason); fails {
		return w.Name() + " fails " + share
	}
	return w.Name() + ": " + strings.TrimSuffix(phrase.Symptom(reason), ".")
}

var sentenceFormatsByControl = map[rules.ControlGroupKind]string{
	rules.ControlPreviousVersion:  "%[2]s has %[1]s in the same minutes.",
	rules.ControlToggleOff:        "Without the feature it is %[1]s.",
	rules.ControlBeforeDeployment: "Usually it is %[1]s.",
	rules.ControlLastWeek:         "Last week it was %[1]s.",
	rules.ControlLoadTest:         "In the load test it was %[1]s.",
}

// describeComparisons names the first control group that has data, and the share of the traffic or the limit.
func (w *shownWatch) describeComparisons(e rules.Evaluation) string {
	var control, limit string
	for _, c := range slices.Backward(e.Comparisons) {
		if format := sentenceFormatsByControl[c.ControlKind]; format != "" && c.MissingReason == "" {
			if _, fails := phrase.CutFailingShare(e.Reason); fails && c.ControlKind == rules.ControlPreviousVersion {
				format = "%[2]s fails %[1]s in the same minutes."
			}
			level := quantity.Format(c.ControlLevelOrLimit, cmp.Or(quantity.Unit(c.Unit), quantity.UnitRatio))
			control = fmt.Sprintf(format, level, cmp.Or(shortenVersion(w.Deployment.PreviousVersion), "The old version"))
		}
	}
	if e.Limit != nil && e.Latency == "" {
		limit = "The limit is " + quantity.Format(*e.Limit, quantity.Unit(e.Unit)) + "."
	}
	return joinSentences(control, cmp.Or(w.describeTrafficShare(e), limit))
}

// describeInPlanTerms adds what the symptom of some kinds of rules leaves open.
func (w *shownWatch) describeInPlanTerms(e rules.Evaluation) string {
	switch spec, _ := cmp.Or(w.Plan, &rules.Plan{}).FindRule(e.RuleName); spec.Kind {
	case "security-scan":
		return phrase.FindSeverities(e.Reason)
	case "latency", "adoption", "query":
		return w.DescribeInPlanTerms()
	}
	return ""
}

// describeTrafficShare says how many people a canary reaches, or returns "".
func (w *shownWatch) describeTrafficShare(e rules.Evaluation) string {
	i := slices.IndexFunc(e.Comparisons, func(c rules.ComparisonResult) bool {
		return c.ControlKind == rules.ControlPreviousVersion && c.MissingReason == ""
	})
	if i < 0 || e.TotalEvents == 0 || !phrase.IsAboutRequests(phrase.Symptom(e.Reason)) {
		return ""
	}
	share := e.TotalEvents / (e.TotalEvents + e.Comparisons[i].ControlTotalEvents)
	return fmt.Sprintf("%s gets %.0f%% of the traffic.", w.Version, max(1, 100*share))
}

// currentCause may differ from that of the ruling, because an excuse ends with its cause.
func (w *shownWatch) currentCause() rules.BreachAttribution {
	if worst := w.worstEvaluation(); worst.Reasoning != nil {
		return worst.Attribution
	}
	return w.RulingOrEmpty().BreachAttribution()
}

// describeDoubtAboutCause returns "" if a rollback is likely to help.
func describeDoubtAboutCause(a rules.BreachAttribution) string {
	switch {
	case a.SharedOutage != nil:
		return a.SharedOutage.String() + " Check what they share first."
	case a.Cause == rules.CauseThisDeployment:
		return ""
	}
	return rules.BreachAttribution{Cause: a.Cause, SuspectName: a.SuspectName}.String()
}
