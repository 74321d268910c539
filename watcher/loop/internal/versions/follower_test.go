package versions

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/jobtest"
)

func TestLanesTakeTurnsToAskTheExecutorAndGetItsAnswer(t *testing.T) {
	b, asked := jobtest.New(t.Context()), []string{}
	f := New(Config{
		Loop: b.Loop, Lanes: b.Lanes, Queries: b.Queries, Apply: b.Apply,
		QueryLiveVersion: func(_ context.Context, _ rules.RollbackSpec, s actions.RollbackSubject) (string, error) {
			asked = append(asked, s.Service)
			return "2", nil
		},
	})
	b.Deploy("cart")
	b.Deploy("mail")
	for _, want := range []string{"cart", "cart mail", "cart mail", "cart mail cart"} {
		for _, h := range b.Lanes.All {
			f.Visit(h, b.Now)
		}
		f.SendQueries(b.Now)
		if b.Loop.Settle(t.Context()); strings.Join(asked, " ") != want {
			t.Fatalf("asked about %q, want %q", asked, want)
		}
		b.Now = b.Now.Add(routineLiveQueryInterval / 3)
	}
	if got := b.Inputs[len(b.Inputs)-1].LiveVersion; got == nil || got.Version != "2" || got.SameAnswerCount != 2 {
		t.Errorf("the lane got %+v", got)
	}
}

func TestVersionThatComesBackAfterAGapIsNotNew(t *testing.T) {
	var h versionHistory
	for _, label := range []string{"1", "2", "1"} {
		h.record([]rules.SeenVersion{{Label: label, Instances: 3}}, true)
	}
	if len(h.versions) != 2 || h.versions[0].IsNew || !h.versions[1].IsNew || h.versions[1].Instances != 0 {
		t.Errorf("got %+v", h.versions)
	}
}

func TestRolloutIsNoFailureOfTheExecutor(t *testing.T) {
	rollingOut := fmt.Errorf("%w: %w", actions.ErrLiveVersionUnknowable, release.ProgressError{Text: "1 of 2 pods updated"})
	if isFailure(rollingOut) || !isFailure(actions.ErrLiveVersionUnknowable) {
		t.Error("a rollout would be logged as a warning, or a failure wouldn't")
	}
}
