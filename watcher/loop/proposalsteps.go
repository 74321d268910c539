package loop

import (
	"cmp"
	"context"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/tasks"
)

// This file takes the steps in Git that lanes ask for. All that it knows is in the journal, so the next
// active replica simply goes on.

const (
	maxRunningProposalSteps = 4 // each may hold a clone in memory
	proposalStepTimeout     = 2 * time.Minute
	// The pause between steps grows with the wait, because forges limit requests.
	minProposalPause, maxProposalPause = 2 * time.Second, time.Minute
	// quietProposalFailures in a row aren't worth a message.
	quietProposalFailures = 2
)

// proposalAdvancer is implemented by actions.RollbackRunner.
type proposalAdvancer interface {
	AdvanceProposal(context.Context, actions.Grant, proposal.Request) (proposal.Status, error)
}

// proposalFollower is a job of the loop.
type proposalFollower struct {
	Loop              *tasks.Loop
	Apply             lanes.ApplyFunc
	Runner            proposalAdvancer // nil in simulations
	ConfirmLease      func(context.Context) error
	Guards            func(service string) watcher.ActiveSafetyGuards
	PlanForDeployment func(rules.Deployment) *rules.Plan

	turns        lanes.Slots[map[uint64]*proposalTurn] // by watch
	runningCount int
}

type proposalTurn struct {
	isRunning    bool
	endedAt      time.Time
	withdraw     string // of the last step
	failureCount int
}

// Visit starts the lane's steps that are due.
func (f *proposalFollower) Visit(h *lanes.State, now time.Time) {
	for _, p := range h.Ledger.Proposals {
		if f.Runner == nil || !p.IsFollowed(now) || h.SuspendedReason != "" || f.runningCount >= maxRunningProposalSteps {
			continue
		}
		t := f.turnOf(h, p.WatchSeq)
		grant, request := h.NextProposalStep(p, f.guardsOf(h, p))
		pause := min(max(now.Sub(p.Since)/20, minProposalPause), maxProposalPause)
		if !t.isRunning && (now.Sub(t.endedAt).Abs() >= pause || request.Withdraw != t.withdraw) {
			f.startStep(h.ID, p.WatchSeq, t, grant, request)
		}
	}
}

// guardsOf counts a pull request as disarmed if any service that it moves is.
func (f *proposalFollower) guardsOf(h *lanes.State, p watcher.Proposal) watcher.ActiveSafetyGuards {
	guards, decision := f.Guards(h.ID.Service), h.Ledger.Release
	if decision == nil || decision.WatchSeq != p.WatchSeq || decision.ToolStep() == "" {
		return guards
	}
	for _, part := range decision.Parts {
		if part.Moves && part.IsOfTool && part.Service != "" {
			guards.DisarmedReason = cmp.Or(guards.DisarmedReason, f.Guards(part.Service).DisarmedReason)
		}
	}
	return guards
}

func (f *proposalFollower) turnOf(h *lanes.State, watchSeq uint64) *proposalTurn {
	turns := f.turns.Of(h)
	if *turns == nil {
		*turns = map[uint64]*proposalTurn{}
	}
	if (*turns)[watchSeq] == nil {
		(*turns)[watchSeq] = &proposalTurn{}
	}
	return (*turns)[watchSeq]
}

func (f *proposalFollower) startStep(lane rules.LaneID, watchSeq uint64, t *proposalTurn, grant actions.Grant, request proposal.Request) {
	t.isRunning, t.withdraw = true, request.Withdraw
	f.runningCount++
	f.Loop.Go(func() {
		ctx, cancel := context.WithTimeout(f.Loop.Ctx, proposalStepTimeout)
		defer cancel()
		report := watcher.ProposalReport{WatchSeq: watchSeq}
		if err := f.ConfirmLease(ctx); err != nil {
			report.Err = actions.MarkErrorSafeToRetry(err)
		} else {
			report.Status, report.Err = f.Runner.AdvanceProposal(ctx, grant, request)
		}
		f.Loop.Send(func(ctx context.Context) { f.endStep(ctx, lane, t, report) })
	})
}

func (f *proposalFollower) endStep(ctx context.Context, lane rules.LaneID, t *proposalTurn, report watcher.ProposalReport) {
	f.runningCount--
	t.isRunning, t.endedAt = false, f.Loop.Now()
	if t.failureCount++; report.Err == nil {
		t.failureCount = 0
	} else if t.failureCount <= quietProposalFailures && t.withdraw == "" && actions.ClassifyError(report.Err) != actions.ErrorClassPermanent {
		f.Loop.Log.Warn("a step in Git failed; retrying", "lane", lane.String(), "watch", report.WatchSeq, "err", report.Err)
		return
	}
	report.Plan = f.PlanForDeployment(rules.Deployment{Service: lane.Service, Environment: lane.Environment, FeatureFlag: lane.FeatureFlag})
	_ = f.Apply(ctx, lane, watcher.LaneInput{Proposal: &report}) // after an error, the next step finds the same
}
