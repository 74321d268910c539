package cause

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/jobtest"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/rounds"
)

func TestBreachWaitsForTheOtherWatchesAndIsSharedOnlyIfTheyBreakToo(t *testing.T) {
	for _, ofOthers := range []float64{0, 1} {
		b := jobtest.New(t.Context())
		f := New(Config{Loop: b.Loop, Lanes: b.Lanes, Queries: b.Queries, Rounds: b.Rounds, PlansInEnvironment: func(string) []rules.Plan { return nil }})
		b.SetStages(rounds.Stage{Run: f.Attribute})
		cart, others := b.Deploy("cart"), []*lanes.State{b.Deploy("search"), b.Deploy("mail"), b.Deploy("stock"), b.Deploy("ads")}
		if b.Measure(cart, 1); len(b.Inputs) > 0 {
			t.Fatal("the breach was ruled on before the other watches were evaluated")
		}
		for _, h := range others {
			b.Measure(h, ofOthers)
		}
		b.Rounds.Resume(t.Context())
		if got := cart.Evaluator.Evaluations[0].Attribution; len(b.Inputs) != 5 || (got.SharedOutage != nil) != (ofOthers > 0) {
			t.Errorf("the others measure %v: %d rulings, %s", ofOthers, len(b.Inputs), got)
		}
	}
}

func TestWaitForOtherWatchesEndsWhileTheBreachStillCounts(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		tick, interval := time.Unix(0, 0), time.Duration(rapid.IntRange(1, 600).Draw(t, "interval"))*time.Second
		delay := interval * time.Duration(rapid.IntRange(0, 199).Draw(t, "delay in percent")) / 100
		hasCaughtUp := rapid.Bool().Draw(t, "it has just caught up")
		end := endOfWaitForOtherWatches(tick, tick.Add(delay), interval, hasCaughtUp).Sub(tick)
		switch {
		case end-delay > interval*2/3, end >= 2*interval:
			t.Fatalf("the wait ends too late, %s after the tick", end)
		case hasCaughtUp && delay < interval && end-delay != interval*2/3:
			t.Fatalf("after catching up, the wait takes only %s", end-delay)
		case !hasCaughtUp && delay <= interval/2 && (end < interval*2/3 || end >= interval):
			t.Fatalf("the wait ends %s after the tick, want after all queries of the tick and before the next", end)
		}
	})
}
