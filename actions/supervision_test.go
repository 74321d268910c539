package actions_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bakewatch/bakewatch/actions"
)

func TestEveryCallNeedsAConfirmation(t *testing.T) {
	for name, c := range map[string]struct {
		tool          fakeExecutor
		confirmations []error // the last one repeats
		want          expectedResult
	}{
		"refused":              {fakeExecutor{}, []error{errPermanent}, expectedResult{actions.ResultFailed, "", 0, "Nothing was changed: no such service."}},
		"refused for a retry":  {fakeExecutor{rollbackErrors: []error{errSafeToRetry}}, []error{nil, errPermanent}, expectedResult{actions.ResultFailed, "", 1, "Nothing was changed: no such service."}},
		"server answers late":  {fakeExecutor{}, []error{errWithoutClass, nil}, newExpectedSuccess("", 1)},
		"server never answers": {fakeExecutor{}, []error{errWithoutClass}, expectedResult{actions.ResultFailed, "", 0, "Nothing was changed: couldn't confirm that the rollback may start: something else."}},
		"only live fails":      {fakeExecutor{liveVersionAnswers: []any{errWithoutClass, targetVersion}}, []error{nil}, newExpectedSuccess(targetVersion, 1)},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				asked := 0
				g := newGrant(t).WithSupervision(actions.Supervision{ConfirmCall: func(context.Context) error {
					asked++
					return c.confirmations[min(asked, len(c.confirmations))-1]
				}})
				c.want.checkResult(t, newRollbackRunner(&c.tool).Run(t.Context(), g), &c.tool)
			})
		})
	}
}

func TestAnUndoDuringTheCallEndsTheRollbackLongBeforeItsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := &fakeExecutor{liveVersionAnswers: []any{versionToRollBack, targetVersion, versionToRollBack}, onRollback: func(context.Context) { <-time.After(3 * time.Second) }}
		began := time.Now()
		got := newRollbackRunner(x).Run(t.Context(), newGrant(t))
		if got.Status != actions.ResultFailed || !strings.Contains(got.FailureOrDoubtReason, "auto-sync") || time.Since(began) > 10*time.Second {
			t.Errorf("got %+v after %s", got, time.Since(began))
		}
	})
}

func TestAnInterruptedRollbackGetsTheRestOfItsTimeout(t *testing.T) {
	for name, c := range map[string]struct {
		age, wait time.Duration
		answers   []any
		want      actions.RollbackResultStatus
	}{
		"ends in time":     {time.Minute, time.Minute, append(slices.Repeat([]any{versionToRollBack, errWithoutClass, actions.ErrLiveVersionUnknowable}, 20), targetVersion), actions.ResultDone},
		"never ends":       {time.Minute, 4 * time.Minute, []any{versionToRollBack}, actions.ResultUnknown},
		"started long ago": {time.Hour, 0, []any{versionToRollBack}, actions.ResultUnknown},
		"without live":     {time.Minute, 0, []any{actions.ErrLiveVersionNotConfigured}, actions.ResultUnknown},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				x, began, wasToldAtOnce := &fakeExecutor{liveVersionAnswers: c.answers}, time.Now(), false
				got := newRollbackRunner(x).Resume(t.Context(), newGrant(t).WithSupervision(actions.Supervision{
					IntendedAt: began.Add(-c.age), OnDelay: func(context.Context, actions.RollbackDelay) { wasToldAtOnce = time.Since(began) == 0 },
				}))
				if got.Status != c.want || time.Since(began) != c.wait || wasToldAtOnce != (c.wait > 0) || len(x.rollbackCallTimes) > 0 {
					t.Errorf("got %+v after %s and %d calls; told: %t", got, time.Since(began), len(x.rollbackCallTimes), wasToldAtOnce)
				}
			})
		})
	}
}
