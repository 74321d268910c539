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
	isDue := slices.ContainsFunc(r.Evaluations, func(e rules.Evaluation) bool { return e.GraveHarm.MustPage() })
	switch h := o.stateOf(r.Lane); {
	case !isDue || h.OpenWatch.HasGraveHarm():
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
