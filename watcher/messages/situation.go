package messages

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/deployed"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/ownsigns"
	"github.com/bakewatch/bakewatch/internal/judge/percentile"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/watcher"
)

// Any page may be the first that its reader sees. So each answers five things, in this order: how bad it is, what was deployed,
// why that is suspected, what happens next, and what to type. This file has the first three.

// maxOtherBreachesInPage leaves the rest to the chat.
const maxOtherBreachesInPage = 2

// maxAgeOfPresent is the delay of a managed Prometheus, and one evaluation.
const maxAgeOfPresent = 2 * time.Minute

// addSituation is for a message whose title has the symptom, which it returns. The cause leaves out what the text that follows says.
func addSituation(m *actions.Message, w *watcher.Watch, latest []rules.Evaluation, follows string) (symptom string) {
	_, comparison := SplitFirstSentence(findLatestReason(*w.Ruling, latest))
	shown := findShownEvaluation(*w.Ruling, latest)
	addPageLines(m, comparison...)
	addImpact(m, w, shown)
	addDeployment(m, w)
	addWholeLine(m, describeRollbackDoubt(w))
	addCause(m, *w.Ruling, joinSentences(append(comparison, follows)...))
	return describeSymptom(w, latest)
}

// describeSymptom has no period.
func describeSymptom(w *watcher.Watch, latest []rules.Evaluation) string {
	symptom, _ := SplitFirstSentence(findLatestReason(*w.Ruling, latest))
	if spec, _ := w.Plan.FindRule(w.Ruling.DecidingRuleName); spec.Name != spec.Kind && phrase.IsAboutQuery(symptom) {
		return spec.Name + ": " + symptom // "The query returns 30" alone says nothing
	}
	return symptom
}

// addBackground is for a message whose title is about something else, such as a rollback that failed.
func addBackground(m *actions.Message, w *watcher.Watch) {
	latest := w.JournaledEvaluationsToShow()
	switch finding := findLatestReason(*w.Ruling, latest); {
	case finding == "":
		addDeployment(m, w)
		addPageLines(m, describeUnknownCause(w))
		return
	case w.RollbackDecision != nil:
		addPageLines(m, "At the decision: "+finding)
	default:
		addPageLines(m, "Last finding: "+finding)
	}
	shown := findShownEvaluation(*w.Ruling, latest)
	shown.Latency = percentile.InPastTense(shown.Latency)
	addImpact(m, w, shown)
	addDeployment(m, w)
	addCause(m, *w.Ruling, joinSentences(m.Lines...))
}

// addBackgroundOfNote never describes the open watch in a note about an earlier one.
func addBackgroundOfNote(m *actions.Message, e messageContext) {
	if w := e.watchAfter; w != nil && cmp.Or(e.NotedEndedWatchSeq, w.Seq) == w.Seq {
		addBackground(m, w)
	} else {
		addWholeLine(m, e.DeployedText)
	}
}

func describeUnknownCause(w *watcher.Watch) string {
	return "It is unknown whether " + w.Deployment.Version + " is at fault."
}

// findShownEvaluation prefers a later evaluation of the same breach, because a ruling keeps the figures of its own moment.
func findShownEvaluation(r authority.Ruling, latest []rules.Evaluation) rules.Evaluation {
	ruled := r.DecidingEvaluation()
	for _, e := range latest {
		if e.RuleName == r.DecidingRuleName && e.Verdict == rules.VerdictBreached && e.EvaluatedInstant.After(ruled.EvaluatedInstant) {
			return e
		}
	}
	return ruled
}

func findLatestReason(r authority.Ruling, latest []rules.Evaluation) string {
	if len(r.Reasons) == 0 {
		return ""
	}
	if shown := findShownEvaluation(r, latest); shown.EvaluatedInstant.After(r.DecidingEvaluation().EvaluatedInstant) {
		return shown.Summarize()
	}
	return r.Reasons[0]
}

// addImpact adds the breach in the plan's own terms, and what else is wrong.
func addImpact(m *actions.Message, w *watcher.Watch, shown rules.Evaluation) {
	r := w.Ruling
	if m.At.Sub(shown.EvaluatedInstant) > maxAgeOfPresent {
		shown.Latency = percentile.InPastTense(shown.Latency)
	}
	addPageLines(m, describeInPlanTerms(shown, w.Plan))
	for i, reason := range r.Reasons[min(1, len(r.Reasons)):] {
		other := findEvaluationOfReason(*r, reason)
		line := joinSentences("Also:", reason, describeInPlanTerms(other, w.Plan))
		if i < maxOtherBreachesInPage || other.Sign.MeansNoWork() { // that may be why this pages
			addPageLines(m, line)
		} else {
			addChatLines(m, line)
		}
	}
	addPageLines(m, describeFailingPods(w), describeRuleThatCannotCount(w), ownsigns.Summarize(w.OwnSigns))
}

func findEvaluationOfReason(r authority.Ruling, reason string) rules.Evaluation {
	for _, e := range r.Evaluations {
		if e.RuleName != r.DecidingRuleName && e.Summarize() == reason {
			return e
		}
	}
	return rules.Evaluation{}
}

// describeInPlanTerms gives latency in milliseconds, and names any rule but the two whose symptom does that.
func describeInPlanTerms(e rules.Evaluation, plan *rules.Plan) string {
	spec, isOfPlan := plan.FindRule(e.RuleName)
	latency := e.Latency
	if guard.HasEnded(e.Reasoning) { // it would be of the recovery
		latency = ""
	}
	if NewRouteTable(e.Breakdown).HasWorseRow() {
		latency = prefixNonEmpty("For the whole service, ", latency)
	}
	switch fall := describeFall(e); {
	case !isOfPlan, spec.Name == "error-rate", spec.Name == "latency":
		return latency
	case spec.Kind == "adoption" && fall != "":
		return fmt.Sprintf("%q %s.", spec.Name, fall)
	}
	return joinSentences(latency, fmt.Sprintf("The rule is %q.", phrase.Rule(plan, spec.Name)))
}

// describeRemainingBreach is describeInPlanTerms for the deciding rule, if that is still breached.
func describeRemainingBreach(w *watcher.Watch, evaluations []rules.Evaluation) string {
	for _, e := range evaluations {
		if e.RuleName == w.Ruling.DecidingRuleName && e.Verdict == rules.VerdictBreached {
			return describeInPlanTerms(e, w.Plan)
		}
	}
	return ""
}

// describeFall returns such as "fell from 10% to 3.6%", or "".
func describeFall(e rules.Evaluation) string {
	now, unit := e.ShownValue(), quantity.Unit(e.Unit)
	if now == nil || *now == 0 { // its series may be missing
		return ""
	}
	for _, c := range e.Comparisons {
		isUsual := c.ControlKind == rules.ControlBeforeDeployment && c.MissingReason == ""
		if isUsual && *now < c.ControlLevelOrLimit {
			return "fell from " + quantity.Format(c.ControlLevelOrLimit, unit) + " to " + quantity.Format(*now, unit)
		}
	}
	return ""
}

// describeRuleThatCannotCount keeps people from taking the breach for all that is wrong.
func describeRuleThatCannotCount(w *watcher.Watch) string {
	deciding := w.Ruling.DecidingEvaluation()
	if deciding.Sign.MeansNoWork() || deciding.Sign == rules.SignCrashLoop { // that says why
		return ""
	}
	if hasNoReadyPod(w) { // and so does this
		return ""
	}
	for _, e := range w.Ruling.Evaluations {
		spec, _ := w.Plan.FindRule(e.RuleName)
		isMissed := spec.EnforcementMode != rules.ModeShadow && !spec.IsSideRule() && !spec.WatchesLife() && (e.Sign != rules.SignNotJudged || spec.Kind == "error-rate")
		if isMissed && e.RuleName != deciding.RuleName && (e.Verdict == rules.VerdictNoData || e.Verdict == rules.VerdictBlind) {
			return fmt.Sprintf("Rule %q can't count, so more may be wrong. %s.", phrase.Rule(w.Plan, e.RuleName), rules.FirstSentenceWithoutPeriod(e.Reason))
		}
	}
	return ""
}

func addDeployment(m *actions.Message, w *watcher.Watch) {
	addWholeLine(m, describeDeployment(w.Deployment, w.Change, w.OpenedAt, m.At.UTC()))
}

func describeDeployment(d rules.Deployment, c deployed.Change, openedAt, now time.Time) string {
	d.OccurredAt = cmp.Or(d.OccurredAt, openedAt)
	return deployed.Describe(d, c, now)
}

// addCause says whether and why the release is suspected, as far as the rest of the message doesn't.
func addCause(m *actions.Message, r authority.Ruling, said string) {
	addWholeLine(m, phrase.DropSaid(describeCause(r), said))
}

func describeCause(r authority.Ruling) string {
	e := r.DecidingEvaluation()
	cause := e.Attribution.String()
	if why := e.Reasoning; why != nil && e.Attribution.Cause == rules.CauseThisDeployment { // it has the doubts, and the attribution the signs
		verdict, doubts := SplitFirstSentence(why.Blame)
		cause = joinSentences(slices.Concat([]string{verdict + "."}, e.Attribution.Reasons, doubts)...)
	}
	if cause == "" && r.PersonRollbackRequest == nil && r.Release == nil {
		cause = "The cause is unclear."
	}
	return joinSentences(cause, findDoubtAboutHarm(e))
}

// findDoubtAboutHarm returns why users may not be affected, or "".
func findDoubtAboutHarm(e rules.Evaluation) string {
	if e.Reasoning == nil || !phrase.Quotes(e.Reasoning.Harm, e.MaxPowerReason) {
		return ""
	}
	return e.MaxPowerReason
}
