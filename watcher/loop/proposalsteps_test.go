package loop

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/jobtest"
)

type proposalRunner struct {
	calls atomic.Int64
	err   error
	last  atomic.Pointer[proposal.Request]
}

func (r *proposalRunner) AdvanceProposal(_ context.Context, _ actions.Grant, request proposal.Request) (proposal.Status, error) {
	r.calls.Add(1)
	r.last.Store(&request)
	return request.Last, r.err
}

func TestStepsOfTenSeconds(t *testing.T) {
	for name, c := range map[string]struct {
		age               time.Duration
		stepErr, leaseErr error
		calls, reports    int
	}{
		"a new pull request is followed closely": {calls: 5, reports: 5},
		"an old one spares the forge":            {age: time.Hour, calls: 1, reports: 1},
		"the first failures are kept quiet":      {stepErr: errors.New("down"), calls: 5, reports: 3},
		"a refusal is told at once":              {stepErr: actions.MarkErrorPermanent(errors.New("no")), calls: 5, reports: 5},
		"nothing is written without the lease":   {leaseErr: errors.New("lost"), reports: 3},
	} {
		t.Run(name, func(t *testing.T) {
			b, r := jobtest.New(t.Context()), &proposalRunner{err: c.stepErr}
			f := proposalFollower{
				Loop: b.Loop, Apply: b.Apply, Runner: r, ConfirmLease: func(context.Context) error { return c.leaseErr },
				Guards:            func(string) watcher.ActiveSafetyGuards { return watcher.ActiveSafetyGuards{} },
				PlanForDeployment: func(rules.Deployment) *rules.Plan { return nil },
			}
			h := b.Deploy("shop")
			intent := actions.RollbackIntent{Subject: actions.RollbackSubject{FromVersion: "2", TargetVersion: "1"}}
			h.Ledger.Proposals = []watcher.Proposal{{WatchSeq: 1, Intent: intent, Status: proposal.Status{State: proposal.Open}, Since: b.Now.Add(-c.age)}}
			for range 10 {
				f.Visit(h, b.Now)
				f.Visit(h, b.Now) // while the step runs
				b.Loop.Settle(t.Context())
				b.Now = b.Now.Add(time.Second)
			}
			if calls := int(r.calls.Load()); calls != c.calls || len(b.Inputs) != c.reports {
				t.Errorf("%d steps and %d reports, want %d and %d", calls, len(b.Inputs), c.calls, c.reports)
			}
		})
	}
}

func TestPullRequestIsNotMergedWhileAnyOfItsPartsIsDisarmed(t *testing.T) {
	t.Parallel()
	b, r := jobtest.New(t.Context()), &proposalRunner{}
	f := proposalFollower{
		Loop: b.Loop, Apply: b.Apply, Runner: r, ConfirmLease: func(context.Context) error { return nil },
		Guards: func(service string) watcher.ActiveSafetyGuards {
			return watcher.ActiveSafetyGuards{DisarmedReason: map[string]string{"worker": "migration"}[service]}
		},
		PlanForDeployment: func(rules.Deployment) *rules.Plan { return nil },
	}
	h := b.Deploy("shop")
	h.Ledger.Proposals = []watcher.Proposal{{WatchSeq: 1, Status: proposal.Status{State: proposal.Open}, Since: b.Now}}
	h.Ledger.Release = &release.Decision{WatchSeq: 1, Whole: release.Whole{
		Reach: release.Reach{Coupling: release.Inseparable, Step: "2 to 1"}, GoesTogether: true,
		Parts: []release.Part{{Workload: release.Workload{Service: "worker"}, IsOfTool: true, Moves: true}},
	}}
	f.Visit(h, b.Now)
	b.Loop.Settle(t.Context())
	if why := r.last.Load().NeedsPeople; why != "rollbacks are disarmed" {
		t.Errorf("it needs people because %q", why)
	}
}
