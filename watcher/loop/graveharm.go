package loop

import (
	"context"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/rounds"
)

// maxGraveHarmHold is how long grave harm waits for a ruling, whose page would say more.
const maxGraveHarmHold = 5 * time.Second

// noteHeldGraveHarm hands it to the lane by itself if later stages have held its last round back.
func (o *Owner) noteHeldGraveHarm(ctx context.Context, r rounds.Round) []rounds.Wait {
	switch h := o.stateOf(r.Lane); {
	case !isGraveHarmDue(r) || h.OpenWatch.HasGraveHarm() || r.VerifiesRollback:
		h.graveHarmDueAt = time.Time{}
	case h.graveHarmDueAt.IsZero():
		h.graveHarmDueAt = r.Now
	case r.Now.Sub(h.graveHarmDueAt) >= maxGraveHarmHold:
		evaluator := h.Evaluator
		_ = o.applyInputAndStartRollback(ctx, h.ID, watcher.LaneInput{HeldEvaluations: r.Evaluations}) // the next round tries again
		if !evaluator.IsCurrent() {
			return []rounds.Wait{{For: "a round of the lane as it is now"}}
		}
	}
	return nil
}

func isGraveHarmDue(r rounds.Round) bool {
	return slices.ContainsFunc(r.Evaluations, func(e rules.Evaluation) bool { return e.GraveHarm.MustPage() })
}

// noteHarmOfRollback lets no other stage delay that page. While the rollback runs, it is all that a round is for.
func (o *Owner) noteHarmOfRollback(ctx context.Context, r rounds.Round) []rounds.Wait {
	evaluator := r.Lane.Evaluator
	if r.Lane.OpenWatch.RollbackDecision == nil {
		return nil
	}
	if isGraveHarmDue(r) {
		_ = o.applyInputAndStartRollback(ctx, r.Lane.ID, watcher.LaneInput{HeldEvaluations: r.Evaluations}) // the next round tries again
	}
	if !r.VerifiesRollback || !evaluator.IsCurrent() {
		return []rounds.Wait{{For: "the rollback"}}
	}
	return nil
}
