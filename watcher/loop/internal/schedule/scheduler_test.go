package schedule_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/jobtest"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/schedule"
)

func newTicker(t *testing.T, b *jobtest.Bench) func() schedule.Report {
	t.Helper()
	s := schedule.New(schedule.Config{
		Loop: b.Loop, Lanes: b.Lanes, Queries: b.Queries, Rounds: b.Rounds, BuildRules: jobtest.Build,
		Apply:              func(context.Context, rules.LaneID, watcher.LaneInput) error { return nil },
		Guard:              func(_ context.Context, _ *lanes.State, do func() error) error { return do() },
		MatchVersion:       func(*lanes.State, time.Time) time.Time { return evaluate.Never },
		AreEventsQueuingUp: func(time.Time) bool { return false },
	})
	return func() schedule.Report {
		defer b.Loop.Settle(t.Context())
		return s.Tick(t.Context(), b.Now, func(*lanes.State) bool { return true })
	}
}

func TestWatchesShareOneRequestAndGetOneRoundForAnInstant(t *testing.T) {
	b := jobtest.New(t.Context())
	for i := range 250 {
		b.Deploy(fmt.Sprint("service-", i))
	}
	tick := newTicker(t, b)
	tick()
	if got := tick(); got != (schedule.Report{OpenWatches: 250}) || b.Calls.Load() != 1 || len(b.Inputs) != 250 {
		t.Errorf("%+v after %d requests and %d rounds", got, b.Calls.Load(), len(b.Inputs))
	}
}

func TestServerInTroubleIsAskedOnceAnInstantAndOneRequestCatchesUp(t *testing.T) {
	b := jobtest.New(t.Context())
	h, tick := b.Deploy("cart"), newTicker(t, b)
	b.Answer = rules.QueryResult{Err: rules.NewQueryError(rules.QueryServerError, "down")}
	for range 60 {
		tick()
		b.Now = b.Now.Add(time.Second)
	}
	if got := h.Evaluator.Evaluations[0]; b.Calls.Load() != 4 || got.Verdict != rules.VerdictBlind {
		t.Fatalf("%s after %d requests in a minute", got.Verdict, b.Calls.Load())
	}
	b.Answer = jobtest.Value(0)
	tick()
	if got := h.Evaluator.Evaluations[0]; b.Calls.Load() != 5 || got.Verdict != rules.VerdictHealthy || !got.EvaluatedInstant.Equal(h.Evaluator.Latest(b.Now)) {
		t.Errorf("%+v after %d requests", got, b.Calls.Load())
	}
}
