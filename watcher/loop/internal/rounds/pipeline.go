// Package rounds runs the stages between evaluations and a ruling, and keeps what they wait for. The stages are listed in
// stages.go of package loop.
package rounds

import (
	"context"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/tasks"
)

// Round is the evaluations of a watch's rules on their way to a ruling. Evaluations[i] is of Lane.Evaluator.Rules[i].
type Round struct {
	*watcher.EvaluationRound
	Lane *lanes.State
	Now  time.Time
}

// Stage is one step on that way.
type Stage struct {
	Name string
	// Run may add to the round, and returns what it still lacks. It runs in the loop, so it must not block.
	Run func(context.Context, Round) []Wait
	// Overlaps lets the stage run while the one before it waits, so that their queries are under way together.
	Overlaps bool
}

// Wait keeps a round from being ruled on.
type Wait struct {
	For string
	// IsOver is asked at every tick. Without it, the wait lasts until the watch has new evidence, an interval at most.
	IsOver func() bool
}

// Pipeline takes rounds through its stages.
type Pipeline struct {
	Stages  []Stage
	loop    *tasks.Loop
	lanes   *lanes.Table
	waiting map[*evaluate.Watch][]Wait // those with IsOver
}

// NewPipeline returns a pipeline without stages.
func NewPipeline(loop *tasks.Loop, table *lanes.Table) *Pipeline {
	return &Pipeline{loop: loop, lanes: table, waiting: map[*evaluate.Watch][]Wait{}}
}

// Run combines a watch's evidence into a round, which replaces the one that waits, and takes it as far as it can go.
// It does nothing if the lane has moved on since the evidence was asked for.
func (p *Pipeline) Run(ctx context.Context, w *evaluate.Watch, now time.Time) {
	if delete(p.waiting, w); !w.IsCurrent() {
		return
	}
	r, isHeld := p.newRound(w, now), false
	for _, stage := range p.Stages {
		if isHeld && !stage.Overlaps {
			break
		}
		for _, wait := range stage.Run(ctx, r) {
			p.loop.Log.Debug("the ruling waits", "lane", w.Lane.String(), "stage", stage.Name, "for", wait.For)
			if isHeld = true; wait.IsOver != nil {
				p.waiting[w] = append(p.waiting[w], wait)
			}
		}
	}
}

func (p *Pipeline) newRound(w *evaluate.Watch, now time.Time) Round {
	h, isCatchingUp := p.lanes.Own(w.Lane), w.Combine(now)
	h.IdleUntil = time.Time{}
	return Round{Lane: h, Now: now, EvaluationRound: &watcher.EvaluationRound{
		WatchSeq: h.OpenWatch.Seq, VerifiesRollback: w.VerifiesRollback, Evaluations: w.Evaluations, CatchingUp: isCatchingUp, Lateness: w.Lateness(),
		HasEvaluationOfPreviousRound: w.IsQuerying(), ConsecutiveHealthyRounds: w.HealthyRounds, MetricsLostSince: w.MetricsLostSince,
		ReportEffects: w.ReportEffects,
	}}
}

// RunAll is Run for any number of watches.
func (p *Pipeline) RunAll(ctx context.Context, watches []*evaluate.Watch) {
	tasks.InPortions(ctx, p.loop, watches, func(ctx context.Context, w *evaluate.Watch) { p.Run(ctx, w, p.loop.Now()) }, nil)
}

// Resume goes on with the watches of which a wait is over. Each gets a new round: a breach may have become too old to count.
func (p *Pipeline) Resume(ctx context.Context) {
	var over []*evaluate.Watch
	for w, waits := range p.waiting {
		if !w.IsCurrent() || slices.ContainsFunc(waits, func(wait Wait) bool { return wait.IsOver() }) {
			delete(p.waiting, w)
			over = append(over, w)
		}
	}
	p.RunAll(ctx, over)
}
