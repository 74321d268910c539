package actions_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bakewatch/bakewatch/actions"
)

func TestRollbackStartsOrPagesWithinAMinute(t *testing.T) {
	takes := func(d time.Duration) func(context.Context) { return func(context.Context) { <-time.After(d) } }
	for name, c := range map[string]struct {
		tool       fakeExecutor
		confirmErr error
		isResumed  bool
		want       string // empty: no page
	}{
		"the journal can't be read":     {confirmErr: errors.New("too many consumers"), want: "It hasn't started: couldn't confirm that the rollback may start: too many consumers."},
		"the tool is busy":              {tool: fakeExecutor{rollbackErrors: []error{errSafeToRetry}}, want: "It hasn't started: 503."},
		"each attempt fails slowly":     {tool: fakeExecutor{rollbackErrors: []error{errSafeToRetry}, onRollback: takes(28 * time.Second)}, want: "It hasn't started"},
		"attempts end without a result": {tool: fakeExecutor{rollbackErrors: []error{errOutcomeUnknown}, isIdempotent: true}, want: "Its last attempt failed"},
		"a crash came before the call":  {tool: fakeExecutor{liveVersionAnswers: []any{versionToRollBack}}, isResumed: true, want: "nothing shows that the rollback has started"},
		"a slow call":                   {tool: fakeExecutor{onRollback: takes(3 * time.Minute)}},
		"a slow second attempt":         {tool: fakeExecutor{rollbackErrors: []error{errSafeToRetry, nil}, onRollback: takes(25 * time.Second)}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var first sync.Once
				var page string
				began := time.Now()
				grant := newGrant(t).WithSupervision(actions.Supervision{
					IntendedAt:  began,
					ConfirmCall: func(context.Context) error { return c.confirmErr },
					OnStuck: func(_ context.Context, why string) {
						first.Do(func() {
							page = why
							if time.Since(began) > time.Minute {
								t.Errorf("paged after %s", time.Since(began))
							}
						})
					},
				})
				run := newRollbackRunner(&c.tool).Run
				if c.isResumed {
					run = newRollbackRunner(&c.tool).Resume
				}
				run(t.Context(), grant)
				if (page == "") != (c.want == "") || !strings.Contains(page, c.want) {
					t.Errorf("paged %q, want %q", page, c.want)
				}
			})
		})
	}
}
