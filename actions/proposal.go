package actions

import (
	"context"
	"errors"
	"fmt"

	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/internal/proposal"
)

// AdvanceProposal takes the next step in Git for a rollback that has run.
func (r RollbackRunner) AdvanceProposal(ctx context.Context, g Grant, request proposal.Request) (_ proposal.Status, err error) {
	defer panics.Into(&err)
	if g.intentSeq == 0 {
		return proposal.Status{}, MarkErrorPermanent(ErrNoJournaledIntent)
	}
	x, err := r.createExecutor(g.intent.ExecutorName, g.intent.ExecutorOptions, g.intent.Subject)
	if then := g.intent.Then; then != nil && err == nil {
		request.IsSecondStep = true
		request.Sources, _ = x.(proposal.SourceFinder)
		x, err = r.createExecutor(then.ExecutorName, then.ExecutorOptions, g.intent.Subject)
	}
	if err != nil {
		return proposal.Status{}, err
	}
	proposer, ok := x.(proposal.Proposer)
	if !ok {
		return proposal.Status{}, MarkErrorPermanent(errors.New("its executor is not of the kind git"))
	}
	if request.Key = g.IdempotencyKey(); r.LinkToWatch != nil {
		request.Link = r.LinkToWatch(g.intent.Subject.WatchID)
	}
	return proposer.Advance(ctx, request)
}

// proposingExecutor makes the first step of a proposal the rollback itself.
type proposingExecutor struct {
	Executor
	runner RollbackRunner
	grant  Grant
	status *proposal.Status
}

func (x proposingExecutor) Rollback(ctx context.Context, _ string) error {
	status, err := x.runner.AdvanceProposal(ctx, x.grant, proposal.Request{Last: proposal.Status{State: proposal.Pending}})
	if err == nil {
		*x.status = status
	}
	return err
}

// WithProposal returns the result of a rollback that only changes Git. While a pull request is open, it isn't final.
func (r RollbackResult) WithProposal(status proposal.Status) RollbackResult {
	r.Proposal, r.Status, r.FailureOrDoubtReason = status, ResultFailed, status.Text
	if status.State == proposal.Agreed {
		r.Status, r.FailureOrDoubtReason = ResultDone, ""
		r.Notes = fmt.Sprintf("%s It is live once your deployment tool has applied it.", status.Text)
	}
	return r
}
