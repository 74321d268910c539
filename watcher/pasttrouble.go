package watcher

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/target"
)

// This file has the trouble that doesn't stop a pass, because it has ended.

// breachesOfPattern are more than an outage and its relapse.
const breachesOfPattern = 3

// pastTrouble is what the end of a watch must know about its breaches.
type pastTrouble struct {
	symptom string // of the last one; empty: there was none
	ends    int
	// isOwn means that it came three times, or met a running version while the old one beside it was fine.
	isOwn bool
	// wasRequested means that a person asked for a rollback. No rule can tell whether their reason is gone.
	wasRequested bool
}

func (t pastTrouble) with(w *Watch, evaluations []rules.Evaluation) pastTrouble {
	for _, e := range evaluations {
		if !stopsPass(w.Plan, e) {
			continue
		}
		if t.symptom == "" || !guard.HasEnded(e.Reasoning) {
			t.symptom = target.FirstSentence(phrase.WithoutEarlier(e.Reason))
		}
		comesBack := e.Reasoning != nil && e.Reasoning.ComesBack && !guard.HasOtherCause(e.Reasoning)
		t.isOwn = t.isOwn || comesBack || sparedOldVersion(w, e)
	}
	return t
}

// busyControlShare of the version's requests tell a control with users from a standby that answers only health checks.
const busyControlShare = 0.5

// sparedOldVersion leaves out the trouble of a start, which no old instance has.
func sparedOldVersion(w *Watch, e rules.Evaluation) bool {
	startedAt := w.BakeStartedAt
	if startedAt.IsZero() && w.Stage != nil {
		startedAt = w.Stage.StartedAt
	}
	isAfterStart := !startedAt.IsZero() && e.Attribution.BeganAt.After(startedAt.Add(maxTimeWithoutData))
	hadUsers := w.Controls.Last().Result == control.Fine || slices.ContainsFunc(e.Comparisons, func(c rules.ComparisonResult) bool {
		return c.ControlKind == rules.ControlPreviousVersion && c.ControlTotalEvents >= busyControlShare*e.TotalEvents
	})
	return isAfterStart && e.Attribution.HasHealthyControl && hadUsers
}

// mayBeOutage reports whether the version can pass once the trouble is over, even if no one answered its question.
func (t pastTrouble) mayBeOutage() bool {
	return t.symptom != "" && !t.isOwn && !t.wasRequested && t.ends < breachesOfPattern
}

func stopsPass(plan *rules.Plan, e rules.Evaluation) bool {
	spec, _ := plan.FindRule(e.RuleName)
	return e.Verdict == rules.VerdictBreached && spec.EnforcementMode != rules.ModeShadow && e.Sign != rules.SignNotJudged
}

// mayBeOverSoon reports whether each breach has ended, or is doubted by a guard and is no older than most outages get.
func mayBeOverSoon(w *Watch, in LaneInput) bool {
	wait := course.ReleaseOf(w.Plan, w.Deployment).Wait
	return w.trouble.mayBeOutage() && !slices.ContainsFunc(in.EvaluationRound.Evaluations, func(e rules.Evaluation) bool {
		beganAt := e.Attribution.BeganAt
		isYoung := isGuarded(e) && !e.Reasoning.ShowsNoLoss && beganAt.After(w.BakeStartedAt.Add(maxTimeWithoutData)) && in.Now.Sub(beganAt) < wait
		return stopsPass(w.Plan, e) && !guard.HasEnded(e.Reasoning) && !isYoung
	})
}

// isSilenceAgainst reports whether a question without an answer counts against the version.
func isSilenceAgainst(w *Watch, evaluations []rules.Evaluation) bool {
	if !w.WasQuestionUnanswered {
		return false
	}
	return !w.trouble.mayBeOutage() || slices.ContainsFunc(evaluations, func(e rules.Evaluation) bool {
		return e.MeasuredValue == nil && e.Verdict != rules.VerdictHealthy && slices.Contains(w.Ruling.BreachedRuleNames, e.RuleName)
	})
}

// hasOutlivedTrouble ends an extension that trouble has caused, as soon as the rules have cleared the version.
func hasOutlivedTrouble(w *Watch, now time.Time, evaluations []rules.Evaluation) bool {
	return w.BakeExtensionCount > 0 && w.trouble.mayBeOutage() && !w.hasJustRecovered(now) && wouldPass(w, withVerdictsAtBakeEnd(evaluations))
}
