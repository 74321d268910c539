package loop

import (
	"context"
	"slices"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/rounds"
)

// stages is the way from a watch's evaluations to a ruling. A round stops at a stage that waits.
//
// A rule that waits for its baseline says so in its evaluation, and the round is marked as catching up. That rules out a
// pass, but doesn't hold back the breach of another rule.
func (o *Owner) stages() []rounds.Stage {
	return []rounds.Stage{
		{Name: "rollback", Run: o.noteHarmOfRollback},
		{Name: "first verdict", Run: o.timeFirstVerdict},
		{Name: "observer", Run: o.reportRound},
		{Name: "grave harm", Run: o.noteHeldGraveHarm},
		{Name: "instances", Run: o.causes.CountInstances},
		{Name: "cause", Run: o.causes.Attribute, Overlaps: true},
		{Name: "own signs", Run: o.signs.Look, Overlaps: true},
		{Name: "callers", Run: o.causes.LookAtCallers, Overlaps: true},
		{Name: "control", Run: o.controls.Offer},
		{Name: "rollback target", Run: o.versions.AwaitTarget},
		{Name: "added part", Run: o.releases.BarAddedPart},
		{Name: "release", Run: o.releases.AwaitSurvey},
		// A new stage goes above this line: each of the last two hands the round to the lane.
		{Name: "live version", Run: o.versions.AwaitLiveVersion},
		{Name: "ruling", Run: newRulingStage(o.applyInputAndStartRollback)},
	}
}

func (o *Owner) timeFirstVerdict(_ context.Context, r rounds.Round) []rounds.Wait {
	if h := o.stateOf(r.Lane); h.awaitsFirstVerdict && slices.ContainsFunc(r.Evaluations, evaluate.IsUpToDate) {
		h.awaitsFirstVerdict = false
		o.MetricsRecorder.ObserveTimeToFirstVerdict(r.Now.Sub(h.OpenWatch.OpenedAt))
	}
	return nil
}

func (o *Owner) reportRound(_ context.Context, r rounds.Round) []rounds.Wait {
	if o.OnRound != nil {
		o.OnRound(r.Lane.OpenWatch, r.Evaluations)
	}
	return nil
}

func newRulingStage(apply lanes.ApplyFunc) func(context.Context, rounds.Round) []rounds.Wait {
	pages := lossPages{byLoss: map[metricsLoss]metricsLossPage{}}
	return func(ctx context.Context, r rounds.Round) []rounds.Wait {
		evaluator := r.Lane.Evaluator
		r.MetricsLossPagedByWatchSeq = pages.findWatchThatPaged(r.Lane.OpenWatch, evaluator, r.Now)
		_ = apply(ctx, r.Lane.ID, watcher.LaneInput{EvaluationRound: r.EvaluationRound}) // the next round tries again
		pages.remember(r.Lane, evaluator, r.Now)
		return nil
	}
}
