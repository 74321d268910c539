package actions

import (
	"context"
	"time"

	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
)

// A rollback waits for its survey, which may start Helm a few times. One in Git has to fetch the repository anyway.
const (
	surveyTimeout    = 15 * time.Second
	gitSurveyTimeout = 45 * time.Second
)

// FindSurveyor returns what knows the subject's release and how long to wait for it, or nil. It does no IO.
func (r RollbackRunner) FindSurveyor(rollback rules.RollbackSpec, subject RollbackSubject) (release.Surveyor, time.Duration) {
	var err error // the rollback itself reports it
	defer panics.Into(&err)
	x, err := r.createExecutor(rollback.ExecutorName, rollback.ExecutorOptions, subject)
	surveyor, ok := x.(release.Surveyor)
	if err != nil || !ok {
		return nil, 0
	}
	if _, isGit := x.(proposal.Proposer); isGit {
		return surveyor, gitSurveyTimeout
	}
	return surveyor, surveyTimeout
}

// takesReleaseStep reports whether there is more to do than making the target live.
func (g Grant) takesReleaseStep() bool {
	order := g.intent.Subject.Release
	return order.Step != "" && !order.Follows
}

// mustGoAlone reports whether a part has waited in vain for its tool's step, which must not leave it unprotected.
func (g Grant) mustGoAlone(result RollbackResult) bool {
	subject := g.intent.Subject
	wasUndone := result.FailureOrDoubtReason == describeUndo(subject.FromVersion)
	return subject.Release.MayGoAlone && result.Status != ResultDone && !wasUndone
}

// awaitingExecutor is that of a part which another part's tool has moved.
type awaitingExecutor struct{ Executor }

func (awaitingExecutor) Rollback(context.Context, string) error { return nil }
func (awaitingExecutor) IsIdempotent() bool                     { return true }

// findLeftovers also looks after the rollback's timeout, because they may be why it never ended.
func findLeftovers(ctx context.Context, x Executor) release.Leftovers {
	finder, ok := unwrapExecutor(x).(release.LeftoverFinder)
	if !ok {
		return release.Leftovers{}
	}
	timeout := surveyTimeout
	if deadline, _ := ctx.Deadline(); ctx.Err() != nil || time.Until(deadline) < timeout {
		timeout = notesTimeout
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	return finder.FindLeftovers(ctx)
}
