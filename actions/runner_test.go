package actions_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/panics"
)

// fakeExecutor gives the answers of a test.
type fakeExecutor struct {
	rollbackErrors     []error // of each call of Rollback; the last one repeats
	liveVersionAnswers []any   // of each call of LiveVersion, a version or an error; the last one repeats
	isIdempotent       bool
	onRollback         func(ctx context.Context) // runs inside Rollback

	rollbackIdempotencyKeys []string
	rollbackCallTimes       []time.Time
	liveVersionQueryCount   int
}

func (x *fakeExecutor) NewExecutor(map[string]any, actions.RollbackSubject) (actions.Executor, error) {
	return x, nil
}

func (x *fakeExecutor) Rollback(ctx context.Context, key string) error {
	x.rollbackIdempotencyKeys, x.rollbackCallTimes = append(x.rollbackIdempotencyKeys, key), append(x.rollbackCallTimes, time.Now())
	if x.onRollback != nil {
		x.onRollback(ctx)
	}
	if len(x.rollbackErrors) == 0 {
		return nil
	}
	return x.rollbackErrors[min(len(x.rollbackIdempotencyKeys), len(x.rollbackErrors))-1]
}

func (x *fakeExecutor) LiveVersion(ctx context.Context) (string, error) {
	x.liveVersionQueryCount++
	if ctx.Err() != nil {
		return "", ctx.Err()
	}
	if len(x.liveVersionAnswers) == 0 {
		return "", actions.ErrLiveVersionUnknowable
	}
	switch answer := x.liveVersionAnswers[min(x.liveVersionQueryCount, len(x.liveVersionAnswers))-1].(type) {
	case string:
		return answer, nil
	case error:
		return "", answer
	case hangingLiveVersionAnswer:
		<-ctx.Done()
		return "", ctx.Err()
	default:
		panic(panics.Deliberate)
	}
}

func (x *fakeExecutor) IsIdempotent() bool { return x.isIdempotent }

// hangingLiveVersionAnswer makes LiveVersion hang.
type hangingLiveVersionAnswer struct{}

const (
	versionToRollBack, targetVersion = "2.4.0", "2.3.9"
	rollbackTimeout                  = 5 * time.Minute
)

func newGrant(t *testing.T) actions.Grant {
	t.Helper()
	return newGrantWithTimeout(t, rollbackTimeout)
}

func newRollbackRunner(x *fakeExecutor) actions.RollbackRunner {
	return actions.RollbackRunner{FindExecutorFactoryByName: func(name string) (actions.ExecutorFactory, bool) { return x, name == "tool" }}
}

var (
	errSafeToRetry    = actions.MarkErrorSafeToRetry(errors.New("503"))
	errPermanent      = actions.MarkErrorPermanent(errors.New("no such service"))
	errOutcomeUnknown = actions.MarkErrorOutcomeUnknown(errors.New("connection reset"))
	errWithoutClass   = errors.New("something else")
)

// expectedResult also has the number of calls of Rollback.
type expectedResult struct {
	status            actions.RollbackResultStatus
	liveVersion       string
	rollbackCallCount int
	reason            string
}

func newExpectedSuccess(liveVersion string, rollbackCalls int) expectedResult {
	return expectedResult{actions.ResultDone, liveVersion, rollbackCalls, ""}
}

func (e expectedResult) checkResult(t *testing.T, got actions.RollbackResult, x *fakeExecutor) {
	t.Helper()
	if want := (actions.RollbackResult{IdempotencyKey: "key", Status: e.status, LiveVersion: e.liveVersion, FailureOrDoubtReason: e.reason}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if len(x.rollbackIdempotencyKeys) != e.rollbackCallCount {
		t.Errorf("%d calls, want %d", len(x.rollbackIdempotencyKeys), e.rollbackCallCount)
	}
	if keys := slices.Compact(slices.Clone(x.rollbackIdempotencyKeys)); len(keys) > 1 {
		t.Errorf("the key changed: %q", keys)
	}
}

func TestRun(t *testing.T) {
	untilTimeout := func(ctx context.Context) { <-ctx.Done() }
	for name, c := range map[string]struct {
		tool fakeExecutor
		want expectedResult
	}{
		"done, live version unknown":          {fakeExecutor{}, newExpectedSuccess("", 1)},
		"done, target live":                   {fakeExecutor{liveVersionAnswers: []any{versionToRollBack, targetVersion}}, newExpectedSuccess(targetVersion, 1)},
		"target live before":                  {fakeExecutor{liveVersionAnswers: []any{targetVersion}}, newExpectedSuccess(targetVersion, 1)},
		"target live after a while":           {fakeExecutor{liveVersionAnswers: []any{versionToRollBack, versionToRollBack, versionToRollBack, versionToRollBack, targetVersion}}, newExpectedSuccess(targetVersion, 1)},
		"target live after a failed query":    {fakeExecutor{liveVersionAnswers: []any{versionToRollBack, versionToRollBack, errWithoutClass, targetVersion}}, newExpectedSuccess(targetVersion, 1)},
		"old version live after failed query": {fakeExecutor{liveVersionAnswers: []any{versionToRollBack, errOutcomeUnknown, versionToRollBack}}, expectedResult{actions.ResultFailed, versionToRollBack, 1, "The executor reported success, but 2.4.0 is live."}},
		"old version still live":              {fakeExecutor{liveVersionAnswers: []any{versionToRollBack}}, expectedResult{actions.ResultFailed, versionToRollBack, 1, "The executor reported success, but 2.4.0 is live."}},
		"old version live, then unknown":      {fakeExecutor{liveVersionAnswers: []any{versionToRollBack, versionToRollBack, actions.ErrLiveVersionUnknowable}}, expectedResult{actions.ResultFailed, versionToRollBack, 1, "The executor reported success, but 2.4.0 is live."}},
		"every query fails":                   {fakeExecutor{liveVersionAnswers: []any{errWithoutClass}}, expectedResult{actions.ResultUnknown, "", 1, "The executor reported success, but the live version is unknown: something else."}},
		"another version live before":         {fakeExecutor{liveVersionAnswers: []any{"2.5.0"}}, expectedResult{actions.ResultFailed, "2.5.0", 0, "Nothing was changed: 2.5.0 is live now, not 2.4.0."}},
		"permanent error":                     {fakeExecutor{rollbackErrors: []error{errPermanent}}, expectedResult{actions.ResultFailed, "", 1, "Nothing was changed: no such service."}},
		"third try works":                     {fakeExecutor{rollbackErrors: []error{errSafeToRetry, errSafeToRetry, nil}}, newExpectedSuccess("", 3)},
		"third try works, idempotent tool":    {fakeExecutor{rollbackErrors: []error{errOutcomeUnknown, errWithoutClass, nil}, isIdempotent: true}, newExpectedSuccess("", 3)},
		"permanent error after a retry":       {fakeExecutor{rollbackErrors: []error{errSafeToRetry, errPermanent}}, expectedResult{actions.ResultFailed, "", 2, "Nothing was changed: no such service."}},
		"unknown outcome":                     {fakeExecutor{rollbackErrors: []error{errOutcomeUnknown}}, expectedResult{actions.ResultUnknown, "", 1, "It is unclear whether anything was changed: connection reset."}},
		"error without a class":               {fakeExecutor{rollbackErrors: []error{errWithoutClass}}, expectedResult{actions.ResultUnknown, "", 1, "It is unclear whether anything was changed: something else."}},
		"unknown outcome after a retry":       {fakeExecutor{rollbackErrors: []error{errSafeToRetry, errOutcomeUnknown}}, expectedResult{actions.ResultUnknown, "", 2, "It is unclear whether anything was changed: connection reset."}},
		"unknown outcome, then permanent":     {fakeExecutor{rollbackErrors: []error{errOutcomeUnknown, errPermanent}, isIdempotent: true}, expectedResult{actions.ResultUnknown, "", 2, "It is unclear whether anything was changed: no such service."}},
		"unknown outcome, target live":        {fakeExecutor{rollbackErrors: []error{errOutcomeUnknown}, liveVersionAnswers: []any{versionToRollBack, targetVersion}}, newExpectedSuccess(targetVersion, 1)},
		"unknown outcome, old version live":   {fakeExecutor{rollbackErrors: []error{errOutcomeUnknown}, liveVersionAnswers: []any{versionToRollBack}}, expectedResult{actions.ResultUnknown, "", 1, "It is unclear whether anything was changed: connection reset."}},
		"panic in the query":                  {fakeExecutor{liveVersionAnswers: []any{7}}, expectedResult{actions.ResultUnknown, "", 0, "It is unclear whether anything was changed: there was an internal error (see Bakewatch's log)."}},
		"panic in the rollback":               {fakeExecutor{onRollback: func(context.Context) { panic(panics.Deliberate) }}, expectedResult{actions.ResultUnknown, "", 1, "It is unclear whether anything was changed: there was an internal error (see Bakewatch's log)."}},
		"timeout":                             {fakeExecutor{onRollback: untilTimeout, rollbackErrors: []error{context.DeadlineExceeded}}, expectedResult{actions.ResultUnknown, "", 1, "It is unclear whether anything was changed: context deadline exceeded."}},
		"timeout, target live":                {fakeExecutor{onRollback: untilTimeout, rollbackErrors: []error{context.DeadlineExceeded}, liveVersionAnswers: []any{versionToRollBack, targetVersion}}, newExpectedSuccess(targetVersion, 1)},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c.want.checkResult(t, newRollbackRunner(&c.tool).Run(t.Context(), newGrant(t)), &c.tool)
			})
		})
	}
}

func TestResume(t *testing.T) {
	for name, c := range map[string]struct {
		tool fakeExecutor
		want expectedResult
	}{
		"target live":                                        {fakeExecutor{liveVersionAnswers: []any{targetVersion}}, newExpectedSuccess(targetVersion, 0)},
		"target live, idempotent tool":                       {fakeExecutor{liveVersionAnswers: []any{targetVersion}, isIdempotent: true}, newExpectedSuccess(targetVersion, 0)},
		"target live after failed queries":                   {fakeExecutor{liveVersionAnswers: []any{errWithoutClass, errSafeToRetry, targetVersion}}, newExpectedSuccess(targetVersion, 0)},
		"live version unknown":                               {fakeExecutor{}, expectedResult{actions.ResultUnknown, "", 0, "The rollback was interrupted. The live version is unknown: can't tell which version is live."}},
		"every query fails":                                  {fakeExecutor{liveVersionAnswers: []any{errWithoutClass}}, expectedResult{actions.ResultUnknown, "", 0, "The rollback was interrupted. The live version is unknown: something else."}},
		"old version live":                                   {fakeExecutor{liveVersionAnswers: []any{versionToRollBack}}, expectedResult{actions.ResultUnknown, versionToRollBack, 0, "The rollback was interrupted. 2.4.0 is still live. It isn't repeated, because the executor is not idempotent."}},
		"another version live":                               {fakeExecutor{liveVersionAnswers: []any{"2.5.0"}, isIdempotent: true}, expectedResult{actions.ResultUnknown, "2.5.0", 0, "The rollback was interrupted. 2.5.0 is live now."}},
		"idempotent tool":                                    {fakeExecutor{isIdempotent: true}, newExpectedSuccess("", 1)},
		"idempotent tool, old version live":                  {fakeExecutor{isIdempotent: true, liveVersionAnswers: []any{versionToRollBack, targetVersion}}, newExpectedSuccess(targetVersion, 1)},
		"idempotent tool, third try works":                   {fakeExecutor{isIdempotent: true, rollbackErrors: []error{errSafeToRetry, errOutcomeUnknown, nil}}, newExpectedSuccess("", 3)},
		"idempotent tool, every query fails":                 {fakeExecutor{isIdempotent: true, liveVersionAnswers: []any{errWithoutClass}}, expectedResult{actions.ResultUnknown, "", 1, "The executor reported success, but the live version is unknown: something else."}},
		"permanent error, but the first try may have worked": {fakeExecutor{isIdempotent: true, rollbackErrors: []error{errPermanent}}, expectedResult{actions.ResultUnknown, "", 1, "It is unclear whether anything was changed: no such service."}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c.want.checkResult(t, newRollbackRunner(&c.tool).Resume(t.Context(), newGrant(t)), &c.tool)
			})
		})
	}
}

func TestRetriesEndAtTheTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x, began := &fakeExecutor{rollbackErrors: []error{errSafeToRetry}}, time.Now()
		got := newRollbackRunner(x).Run(t.Context(), newGrant(t))
		if got.Status != actions.ResultFailed || got.FailureOrDoubtReason != "Nothing was changed: 503." {
			t.Errorf("got %+v", got)
		}
		if took := time.Since(began); took > rollbackTimeout || took < rollbackTimeout/2 {
			t.Errorf("took %s of %s", took, rollbackTimeout)
		}
		for i := 1; i < len(x.rollbackCallTimes); i++ {
			if pause := x.rollbackCallTimes[i].Sub(x.rollbackCallTimes[i-1]); pause > 30*time.Second {
				t.Errorf("waited %s before call %d", pause, i+1)
			}
		}
	})
}

func TestRetryAfterIsRespected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := &fakeExecutor{rollbackErrors: []error{&actions.Error{Class: actions.ErrorClassSafeToRetry, RetryAfter: time.Minute, Err: errors.New("429")}, nil}}
		got := newRollbackRunner(x).Run(t.Context(), newGrant(t))
		if got.Status != actions.ResultDone || len(x.rollbackCallTimes) != 2 || x.rollbackCallTimes[1].Sub(x.rollbackCallTimes[0]) < time.Minute {
			t.Errorf("got %+v after calls at %v", got, x.rollbackCallTimes)
		}
	})
}

func TestRetryAfterEndsAtTheTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x, began := &fakeExecutor{rollbackErrors: []error{&actions.Error{Class: actions.ErrorClassSafeToRetry, RetryAfter: time.Hour, Err: errors.New("429")}}}, time.Now()
		got := newRollbackRunner(x).Run(t.Context(), newGrant(t))
		if got.Status != actions.ResultFailed || len(x.rollbackIdempotencyKeys) != 1 || time.Since(began) > rollbackTimeout {
			t.Errorf("got %+v after %s", got, time.Since(began))
		}
	})
}

func TestAnExecutorThatNeverReturnsIsGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stuck := make(chan struct{})
		defer close(stuck)
		x, began := &fakeExecutor{onRollback: func(context.Context) { <-stuck }}, time.Now()
		got := newRollbackRunner(x).Run(t.Context(), newGrant(t))
		if got.Status != actions.ResultUnknown || got.FailureOrDoubtReason != "The executor may still be running: it hasn't returned 55s after its timeout." || time.Since(began) > rollbackTimeout+time.Minute {
			t.Errorf("got %+v after %s", got, time.Since(began))
		}
	})
}

func TestTheZeroGrantPermitsNothing(t *testing.T) {
	x := &fakeExecutor{liveVersionAnswers: []any{versionToRollBack}}
	r := actions.RollbackRunner{FindExecutorFactoryByName: func(string) (actions.ExecutorFactory, bool) { return x, true }}
	for name, run := range map[string]func(context.Context, actions.Grant) actions.RollbackResult{"Run": r.Run, "Resume": r.Resume} {
		if got := run(t.Context(), actions.Grant{}); got.Status != actions.ResultFailed || len(x.rollbackIdempotencyKeys) > 0 || x.liveVersionQueryCount > 0 {
			t.Errorf("%s: %+v after %d calls and %d questions", name, got, len(x.rollbackIdempotencyKeys), x.liveVersionQueryCount)
		}
	}
}

func TestAGrantNeedsAJournaledIntentWithAKeyAndATarget(t *testing.T) {
	good := actions.RollbackIntent{IdempotencyKey: "k", Subject: actions.RollbackSubject{TargetVersion: targetVersion}}
	for name, c := range map[string]struct {
		intent actions.RollbackIntent
		seq    uint64
		ok     bool
	}{
		"complete":         {good, 1, true},
		"not journaled":    {good, 0, false},
		"without a key":    {actions.RollbackIntent{Subject: good.Subject}, 1, false},
		"without a target": {actions.RollbackIntent{IdempotencyKey: "k"}, 1, false},
		"only a sequence":  {actions.RollbackIntent{}, 1, false},
	} {
		t.Run(name, func(t *testing.T) {
			g, err := actions.NewGrant(c.intent, c.seq)
			if (err == nil) != c.ok || !c.ok && !errors.Is(err, actions.ErrNoJournaledIntent) || !c.ok && g.IdempotencyKey() != "" {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestAMissingOrMisconfiguredExecutorFails(t *testing.T) {
	missing := actions.RollbackRunner{FindExecutorFactoryByName: func(string) (actions.ExecutorFactory, bool) { return nil, false }}
	if got := missing.Run(t.Context(), newGrant(t)); got.Status != actions.ResultFailed || got.FailureOrDoubtReason != "Nothing was changed: the config file has no [executor.tool]." {
		t.Errorf("got %+v", got)
	}
	misconfigured := actions.RollbackRunner{FindExecutorFactoryByName: func(string) (actions.ExecutorFactory, bool) { return refusingExecutorFactory{}, true }}
	if got := misconfigured.Run(t.Context(), newGrant(t)); got.Status != actions.ResultFailed || got.FailureOrDoubtReason != "Nothing was changed: no such option." {
		t.Errorf("got %+v", got)
	}
}

type refusingExecutorFactory struct{}

func (refusingExecutorFactory) NewExecutor(map[string]any, actions.RollbackSubject) (actions.Executor, error) {
	return nil, errors.New("no such option")
}

func TestClassifyError(t *testing.T) {
	for name, c := range map[string]struct {
		err  error
		want actions.ErrorClass
	}{
		"retryable": {errSafeToRetry, actions.ErrorClassSafeToRetry}, "permanent": {errPermanent, actions.ErrorClassPermanent},
		"unknown": {errOutcomeUnknown, actions.ErrorClassOutcomeUnknown}, "none": {errWithoutClass, actions.ErrorClassOutcomeUnknown}, "no error": {nil, actions.ErrorClassOutcomeUnknown},
		"wrapped": {fmt.Errorf("checkout: %w", errPermanent), actions.ErrorClassPermanent},
		"joined":  {errors.Join(errWithoutClass, errSafeToRetry), actions.ErrorClassSafeToRetry},
	} {
		t.Run(name, func(t *testing.T) {
			if got := actions.ClassifyError(c.err); got != c.want {
				t.Errorf("got %d, want %d", got, c.want)
			}
		})
	}
}

func TestANewerVersionIsNotRolledBack(t *testing.T) {
	for name, c := range map[string]struct {
		run    func(actions.RollbackRunner, context.Context, actions.Grant) actions.RollbackResult
		result actions.RollbackResultStatus
	}{
		"Run":    {actions.RollbackRunner.Run, actions.ResultFailed},
		"Resume": {actions.RollbackRunner.Resume, actions.ResultUnknown},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				x := &fakeExecutor{isIdempotent: true}
				got := c.run(newRollbackRunner(x), t.Context(), newGrant(t).WithBlockingNewerVersion("2.5.0"))
				if got.Status != c.result || len(x.rollbackIdempotencyKeys) > 0 || !strings.Contains(got.FailureOrDoubtReason, "2.5.0 was deployed in the meantime") {
					t.Errorf("%+v, %d calls", got, len(x.rollbackIdempotencyKeys))
				}
			})
		})
	}
}

func TestInterruptedRollbackWhoseExecutorIsGoneIsUnknown(t *testing.T) {
	r := actions.RollbackRunner{FindExecutorFactoryByName: func(string) (actions.ExecutorFactory, bool) { return nil, false }}
	if got := r.Resume(t.Context(), newGrant(t)); got.Status != actions.ResultUnknown {
		t.Errorf("got %+v", got)
	}
}
