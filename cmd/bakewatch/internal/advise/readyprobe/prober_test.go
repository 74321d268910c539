package readyprobe

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// slowTool is an executor that ignores its context, and a Prometheus without series.
type slowTool struct {
	actions.Executor
	rules.Sampler
	delay time.Duration
	calls atomic.Int32
}

func (s *slowTool) NewExecutor(map[string]any, actions.RollbackSubject) (actions.Executor, error) {
	return s, nil
}

func (s *slowTool) LiveVersion(context.Context) (string, error) {
	s.calls.Add(1)
	<-time.After(s.delay)
	return "1", nil
}

func (*slowTool) QueryInstant(context.Context, time.Time, []rules.Query) []rules.QueryResult {
	return nil
}

func (s *slowTool) newRequest(environment string, isTrusted bool) Request {
	r := Request{Plan: *watchertest.NewPlan(watchertest.WithRules()), Sampler: s, ExecutorFactories: map[string]actions.ExecutorFactory{"tool": s}, IsTrusted: isTrusted}
	r.Preview.RollbackSubject.Environment = environment
	return r
}

func TestRequestsShareOneCallAndDoNotWaitForIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, tool, began := &Prober{}, &slowTool{delay: 3 * time.Second}, time.Now()
		var asking sync.WaitGroup
		for range 200 {
			asking.Go(func() {
				if got := p.Probe(t.Context(), tool.newRequest("production", false)); !errors.Is(got.Executor.Err, errLate) || got.Metrics.Err != nil {
					t.Errorf("%+v", got)
				}
			})
		}
		if asking.Wait(); time.Since(began) != MaxWait {
			t.Errorf("waited %s", time.Since(began))
		}
		<-time.After(tool.delay)
		if got := p.Probe(t.Context(), tool.newRequest("production", false)).Executor; got.Err != nil || tool.calls.Load() != 1 {
			t.Errorf("the late answer is lost after %d calls: %+v", tool.calls.Load(), got)
		}
		<-time.After(answerLifetime)
		if p.Probe(t.Context(), tool.newRequest("production", false)); tool.calls.Load() != 2 {
			t.Error("an old answer counts")
		}
		<-time.After(time.Minute)
	})
}

func TestStrangersCannotUseUpThePipelinesCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, tool := &Prober{}, &slowTool{}
		for i := range 500 {
			p.Probe(t.Context(), tool.newRequest(fmt.Sprint(i), false))
		}
		if got := p.Probe(t.Context(), tool.newRequest("production", true)).Executor; got.Err != nil || tool.calls.Load() > 40 {
			t.Errorf("%d calls, %+v", tool.calls.Load(), got)
		}
		<-time.After(time.Minute)
	})
}
