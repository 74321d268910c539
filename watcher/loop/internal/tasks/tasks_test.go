package tasks_test

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bakewatch/bakewatch/watcher/loop/internal/tasks"
)

func TestSimulatedResultsKeepTheirOrder(t *testing.T) {
	t.Parallel()
	loop := tasks.NewLoop(time.Now, slog.New(slog.DiscardHandler))
	loop.Simulate(t.Context())
	var got, want []int
	var all []func()
	for i := range 100 {
		want = append(want, i)
		all = append(all, func() { loop.Send(func(context.Context) { got = append(got, i) }) })
	}
	loop.GoAll(all)
	loop.Settle(t.Context())
	if !slices.Equal(got, want) {
		t.Errorf("results came as %v", got)
	}
}

func TestSlowTaskDelaysNoOther(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		loop := tasks.NewLoop(time.Now, slog.New(slog.DiscardHandler))
		hasRun := false
		loop.GoAll([]func(){func() { <-t.Context().Done() }, func() { hasRun = true }})
		synctest.Wait()
		if !hasRun {
			t.Error("the second task waits for the first")
		}
	})
}
