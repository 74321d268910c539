package watcher

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/target"
)

// Rollout returns how far the deployment has come. A rollout without stages is taken to end when its time is up.
func (w *Watch) Rollout() rules.Rollout {
	r := rules.Rollout{EndedAt: w.BakeStartedAt, HasFailed: w.HasRolloutFailed()}
	switch {
	case w.HasRolloutFailed(): // the service must do its work, but the version owes no share of it
		r.Stage, r.StageStartedAt = "0%", w.rolloutFailedAt
	case w.Stage != nil:
		r.Stage, r.StageStartedAt = w.Stage.Name, w.Stage.StartedAt
	case r.EndedAt.IsZero() && w.mayBeHeldAtGate(): // it may wait for its first traffic for hours
		r.Stage, r.StageStartedAt = "0%", w.OpenedAt
	case w.start.owesNoShare():
		r.Stage, r.StageStartedAt = "0%", w.OpenedAt
	case r.EndedAt.IsZero():
		r.EndedAt = findRolloutDeadline(w)
	}
	return r
}

// maxTimeWithoutData is how long the series of a version may take to appear. Short bakes allow less.
const maxTimeWithoutData = 2 * time.Minute

// newSignNote tells once what is no breach, but what people would want to know now.
func (l Lane) newSignNote(in LaneInput) (Entry, bool) {
	if !l.inputHasUsableEvaluations(in) || in.IsJournalBusy || l.OpenWatch.Ruling.Power > rules.PowerNone {
		return Entry{}, false
	}
	w, evaluations := l.OpenWatch, in.EvaluationRound.Evaluations
	for i, e := range evaluations {
		if e.Sign != rules.SignColdStart && e.Verdict != rules.VerdictNoData {
			continue
		}
		switch spec, _ := w.Plan.FindRule(e.RuleName); {
		case spec.EnforcementMode == rules.ModeShadow, spec.WatchesLife() && spec.Origin != "" && (spec.Kind != rules.KindPods || e.Sign == rules.SignNotJudged), isQuiet(w.Plan, e):
		case spec.Origin == rules.OriginExceptions:
		case e.Verdict == rules.VerdictInconclusive && !w.wasColdStartNoted:
			return Entry{Kind: EntryNoted, NoteTopic: NoteTopicColdStart, Text: e.Summarize()}, true
		case e.Verdict == rules.VerdictNoData && !slices.Contains(w.rulesNotedWithoutData, e.RuleName) && w.shouldHaveData(evaluations, e.EvaluatedInstant):
			text := fmt.Sprintf("Rule %q can't judge %s. %s", e.RuleName, w.Deployment.Version, e.Reason)
			return Entry{Kind: EntryNoted, NoteTopic: NoteTopicCannotJudge, Text: text, Evaluations: EvaluationsWithoutQueries(evaluations[i : i+1])}, true
		}
	}
	return Entry{}, false
}

// shouldHaveData reports whether the version serves users or, if no rule can tell, has had the time to.
func (w *Watch) shouldHaveData(evaluations []rules.Evaluation, at time.Time) bool {
	then := at.Add(-min(maxTimeWithoutData, time.Duration(w.Plan.BakeDuration)/2))
	for _, e := range evaluations {
		if spec, _ := w.Plan.FindRule(e.RuleName); spec.Kind == rules.KindWork && e.Verdict != rules.VerdictNoData {
			return e.Verdict == rules.VerdictHealthy && e.Sign != rules.SignIdle && e.MeasuredValue != nil && then.After(w.Deployment.OccurredAt)
		}
	}
	r := w.Rollout()
	return r.HasEndedBy(then) || r.Stage != "" && then.After(r.StageStartedAt)
}

func applyCannotJudgeNote(w *Watch, e Entry) {
	for _, evaluation := range e.Evaluations {
		w.rulesNotedWithoutData = append(slices.Clip(w.rulesNotedWithoutData), evaluation.RuleName)
	}
}

// isInDoubt reports whether a rule needs a few more minutes. That is no reason for a whole further bake.
func (w *Watch) isInDoubt(evaluations []rules.Evaluation) bool {
	return slices.ContainsFunc(evaluations, func(e rules.Evaluation) bool {
		spec, _ := w.Plan.FindRule(e.RuleName)
		return e.Sign == rules.SignDoubt && spec.EnforcementMode != rules.ModeShadow
	})
}

// isQuiet reports whether a rule has nothing to say, and no pass would rest on it anyway.
func isQuiet(plan *rules.Plan, e rules.Evaluation) bool {
	if plan == nil || e.Sign != rules.SignNotJudged {
		return false
	}
	spec, _ := plan.FindRule(e.RuleName)
	return spec.IsSideRule()
}

// countsConnections matches the selector of a proxy that sees no requests.
var countsConnections = regexp.MustCompile(`^\w*_connections_`)

// withCaveatsOfPass adds what the pass doesn't rest on.
func (w *Watch) withCaveatsOfPass(text string, evaluations []rules.Evaluation) string {
	if w.trouble.symptom != "" {
		text += " It was degraded for a while: " + w.trouble.symptom
	} else if len(w.harmSeen) > 0 && serving.IsInShadow(w.Plan) {
		text += " It was degraded for a while: " + target.FirstSentence(w.harmSeen[0].Reason)
	}
	if witness := w.findSoleWitness(evaluations); witness != "" {
		text += " Its " + witness + " ran well. Requests weren't judged."
	}
	if countsConnections.MatchString(read.FindServiceRequests(*w.Plan)) {
		text += " Only its connections were judged, and no answers."
	}
	for _, e := range evaluations {
		if spec, _ := w.Plan.FindRule(e.RuleName); spec.Origin == rules.OriginShape && e.Verdict == rules.VerdictBreached {
			text += fmt.Sprintf(" Rule %q is still breached, but a guess holds no version back. %s", phrase.Rule(w.Plan, e.RuleName), e.Summarize())
			continue
		}
		switch e.Sign {
		case rules.SignNotJudged:
			if !isQuiet(w.Plan, e) {
				text += fmt.Sprintf(" Rule %q wasn't judged. %s", phrase.Rule(w.Plan, e.RuleName), e.Reason)
			}
		case rules.SignIdle, rules.SignRemark:
			text += " " + e.Reason
		default:
		}
	}
	return strings.TrimSpace(text)
}

// describeMissingWork returns why the version does no work, or "".
func (w *Watch) describeMissingWork() string {
	if i := slices.IndexFunc(w.Ruling.Evaluations, func(e rules.Evaluation) bool { return e.Sign.MeansNoWork() }); i >= 0 {
		return w.Ruling.Evaluations[i].Reason
	}
	return w.NoTrafficText
}
