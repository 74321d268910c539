package rounds_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/jobtest"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/rounds"
)

func waitUntil(isOver *bool) rounds.Stage {
	return rounds.Stage{Run: func(context.Context, rounds.Round) []rounds.Wait {
		if *isOver {
			return nil
		}
		return []rounds.Wait{{For: "the test", IsOver: func() bool { return *isOver }}}
	}}
}

func TestRoundIsRuledOnOnceWhenItsWaitIsOver(t *testing.T) {
	b, isOver, overlapped := jobtest.New(t.Context()), false, 0
	b.SetStages(waitUntil(&isOver), rounds.Stage{Overlaps: true, Run: func(context.Context, rounds.Round) []rounds.Wait { overlapped++; return nil }})
	b.Measure(b.Deploy("cart"), 1)
	if b.Rounds.Resume(t.Context()); len(b.Inputs) != 0 || overlapped != 1 {
		t.Fatalf("while it waits: %d rulings, and the overlapping stage ran %d times", len(b.Inputs), overlapped)
	}
	isOver = true
	b.Rounds.Resume(t.Context())
	if b.Rounds.Resume(t.Context()); len(b.Inputs) != 1 || b.Inputs[0].EvaluationRound.Evaluations[0].Verdict != rules.VerdictBreached {
		t.Errorf("got %+v, want one ruling on the breach", b.Inputs)
	}
}

func TestBreachThatWaitedIsNotRuledOnIfItIsOutdated(t *testing.T) {
	for name, outdate := range map[string]func(*jobtest.Bench, *lanes.State){
		"another version is judged": func(_ *jobtest.Bench, h *lanes.State) { h.StartEvaluator(jobtest.Build) },
		"it is too old":             func(b *jobtest.Bench, _ *lanes.State) { b.Now = b.Now.Add(time.Minute) },
	} {
		b, isOver := jobtest.New(t.Context()), false
		b.SetStages(waitUntil(&isOver))
		h := b.Deploy("cart")
		b.Measure(h, 1)
		outdate(b, h)
		isOver = true
		b.Rounds.Resume(t.Context())
		if slices.ContainsFunc(b.Inputs, func(in watcher.LaneInput) bool {
			return in.EvaluationRound.Evaluations[0].Verdict == rules.VerdictBreached
		}) {
			t.Errorf("%s, but the breach was ruled on", name)
		}
	}
}
