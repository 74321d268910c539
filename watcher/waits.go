package watcher

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
)

// maxGuardWait is for how long the guards' waits, one after the other, can put off the end of a watch or a question.
const maxGuardWait = 2 * time.Hour

// waitsQuietly is true for a claim that a guard holds back, such as a usual start.
func waitsQuietly(e rules.Evaluation) bool { return e.Reasoning != nil && e.Sign == rules.SignDoubt }

// waitsToRollBack is true for a breach that a guard limits until a known time.
func waitsToRollBack(e rules.Evaluation) bool {
	return isGuarded(e) && !e.AutoRollbackExpectedAt.IsZero()
}

func isGuarded(e rules.Evaluation) bool { return len(guardsOf(e)) > 0 }

func guardsOf(e rules.Evaluation) []string {
	if e.Reasoning == nil {
		return nil
	}
	return e.Reasoning.Guards
}

// describeHold says why a version that no rule breaches must not go further now, or returns "".
func (w *Watch) describeHold(evaluations []rules.Evaluation) string {
	for _, e := range evaluations {
		switch spec, _ := w.Plan.FindRule(e.RuleName); {
		case seesGraveHarm(e):
			return e.GraveHarm.Text
		case waitsQuietly(e) && spec.EnforcementMode != rules.ModeShadow:
			return e.Reason
		}
	}
	return ""
}

// waitsForGuards reports whether a watch that would have ended by now must stay open.
func (l Lane) waitsForGuards(in LaneInput, end time.Time) bool {
	w, evaluations := l.OpenWatch, in.EvaluationRound.Evaluations
	if !in.Now.Before(end.Add(maxGuardWait)) {
		return false
	}
	breached, _ := w.OneBreachedAndOneUnjudgedReason(withVerdictsAtBakeEnd(evaluations))
	if breached == "" || slices.ContainsFunc(evaluations, waitsQuietly) {
		return w.describeHold(evaluations) != ""
	}
	return slices.ContainsFunc(evaluations, waitsToRollBack) && l.mayBreachStillBeRolledBack(in)
}

// mustSilenceWait reports whether an overdue question stays open, because silence rolls back when a guard's wait ends.
func (w *Watch) mustSilenceWait(ruling authority.Ruling, now time.Time) bool {
	deadline, _ := w.Question.CurrentLevelDeadline()
	return ruling.SilenceNeedsEvidence && slices.ContainsFunc(ruling.Evaluations, waitsToRollBack) && now.Before(deadline.Add(maxGuardWait))
}

// hasSilenceLostPower reports whether people rely on a rollback that a guard now rules out. They are asked again, unless that would drop votes.
func (w *Watch) hasSilenceLostPower(ruling authority.Ruling) bool {
	if w.Question == nil || w.Question.IsVetoCountdown || len(w.Question.Votes) > 0 {
		return false
	}
	return w.maySilenceRollBack() && ruling.AnnouncedTimeoutAction() == rules.KeepOnVoteTimeout && slices.ContainsFunc(ruling.Evaluations, isGuarded)
}
