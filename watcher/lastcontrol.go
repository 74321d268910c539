package watcher

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/control/permit"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
)

// Without the key control, one starts just before an automatic rollback. Old code then runs only where it was about to run anyway.

// newLastControlNote comes before the ruling that would roll back. If none may start, the watch goes on without a word.
func newLastControlNote(l Lane, in LaneInput) (Entry, bool) {
	w, round := l.OpenWatch, in.EvaluationRound
	if !isControlWanted(l, in) || permit.IsAskedFor(w.Plan, w.Deployment.Strategy) {
		return Entry{}, false
	}
	ruling := decideRulingOnRound(l, in)
	rule, dueAt := ruling.DecidingRuleName, ruling.ExpectedAutoRollback.ExpectedAt
	if ruling.Power == rules.PowerAuto {
		dueAt = in.Now
	}
	isDue := !dueAt.IsZero() && dueAt.Sub(in.Now) <= control.LeadTime
	if !isDue || !slices.Contains(round.RulesWantingControl, rule) || !ruling.DecidingEvaluation().Control.MayPrecedeRollback {
		return Entry{}, false
	}
	if cmp.Or(findControlObstacle(l, in), permit.FindObstacleFor(l.rulingInput(in, round.Evaluations), rule), round.ControlObstacle) != "" {
		return Entry{}, false
	}
	e := newControlIntent(l, rule, in.Now)
	e.Control.AwaitedUntil = dueAt.Add(control.LeadTime)
	applyControlNote(&l, e)
	return e, decideRulingOnRound(l, in).Power < rules.PowerAuto // or another breach doesn't wait for it
}

// withControlAwaited holds back the breaches that such a control may yet answer for.
func (w *Watch) withControlAwaited(evaluations []rules.Evaluation, now time.Time) []rules.Evaluation {
	until := w.Controls.Last().AwaitedUntil
	if !w.Controls.IsRunning() || !now.Before(until) {
		return evaluations
	}
	evaluations = slices.Clone(evaluations)
	for i := range evaluations {
		e := &evaluations[i]
		if e.Verdict == rules.VerdictBreached && e.MaxPower == rules.PowerAuto && (e.Control.IsAwaited || e.Control.IsWanted) {
			guard.Doubt{Name: guard.AwaitedControl, Reason: "The rollback waits for the control's result."}.Limit(e)
			e.AutoRollbackExpectedAt = until
		}
	}
	return evaluations
}
