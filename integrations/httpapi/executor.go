package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/cenkalti/backoff/v4"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/internal/versionname"
	"github.com/bakewatch/bakewatch/rules"
)

type executorFactory struct {
	receiver        *outbound.Receiver
	recipe          Recipe
	fixedParameters map[string]any // of the daemon's file
}

// NewExecutor makes the executor for one subject.
func (f *executorFactory) NewExecutor(with map[string]any, subject actions.RollbackSubject) (actions.Executor, error) {
	var plan RollbackOptions
	if err := outbound.DecodeAndCheckRollbackOptions(with, &plan); err != nil {
		return nil, err
	}
	parameters, err := f.recipe.bindParameters(newPlaceholderLookup(subject, rollbackJob{}, nil))
	if err := cmp.Or(err, f.recipe.checkPlanParameters(plan.Parameters, f.fixedParameters)); err != nil {
		return nil, err
	}
	return &executor{executorFactory: f, subject: subject, parameters: mergeMaps(parameters, plan.Parameters)}, nil
}

// Describe says in one line what a rollback does.
func (f *executorFactory) Describe() string {
	return fmt.Sprintf("sends a request to %s", f.receiver.Endpoint)
}

type executor struct {
	*executorFactory
	jobReporter
	subject    actions.RollbackSubject
	parameters map[string]any
}

// rollbackJob has Bakewatch's idempotency key and the tool's ID for one rollback.
type rollbackJob struct{ key, id string }

// IsIdempotent returns what the recipe promises about the tool.
func (e *executor) IsIdempotent() bool { return e.recipe.IsIdempotent != nil && *e.recipe.IsIdempotent }

// Rollback sends one request. If the tool only accepted it, Rollback asks for progress until the context ends.
func (e *executor) Rollback(ctx context.Context, key string) error {
	if e.subject.DeploymentStrategy == string(rules.StrategyFeatureToggle) && e.recipe.sendsVersionWithoutFlag() {
		return actions.MarkErrorPermanent(errFlagNotSent)
	}
	answer, err := e.send(ctx, e.recipe.RollbackRequest, rollbackJob{key: key})
	if err != nil {
		return err
	}
	e.reportJob(ctx, e.describeJob(answer))
	isRunningByDefault := answer.statusCode == http.StatusAccepted || e.recipe.ProgressRequest != nil
	if answer.state == stateRunning || answer.state == "" && isRunningByDefault {
		if answer, err = e.waitForOutcome(ctx, rollbackJob{key: key, id: answer.jobID}); err != nil {
			return actions.MarkErrorOutcomeUnknown(fmt.Errorf("the rollback was accepted, but its outcome is unknown: %w", err))
		}
	}
	switch {
	case answer.state == stateFailed:
		return actions.MarkErrorPermanent(answer.stateError())
	case answer.state == stateUnknown:
		return actions.MarkErrorOutcomeUnknown(answer.stateError())
	case e.subject.TargetVersion == "": // a plan's `otherwise` leaves the version as it is
	case answer.version != "" && !versionname.MayMean(answer.version, e.subject.TargetVersion):
		live := e.receiver.RedactedExcerpt(answer.source, answer.version)
		return actions.MarkErrorOutcomeUnknown(fmt.Errorf("%s reported success, but %q is live, not %q", answer.source, live, e.subject.TargetVersion))
	}
	return nil
}

// waitForOutcome asks for progress until the state is final or the context ends.
func (e *executor) waitForOutcome(ctx context.Context, job rollbackJob) (toolAnswer, error) {
	switch {
	case e.recipe.ProgressRequest == nil:
		return toolAnswer{}, errors.New("the executor has no progress request or status_url")
	case e.recipe.RollbackRequest.JobIDExpression != "" && job.id == "":
		return toolAnswer{}, errors.New("the response has no id to ask for progress with")
	}
	pauses := backoff.NewExponentialBackOff(
		backoff.WithInitialInterval(100*time.Millisecond), backoff.WithMaxInterval(15*time.Second), backoff.WithMaxElapsedTime(0))
	for {
		answer, err := e.send(ctx, e.recipe.ProgressRequest, job)
		e.reportJob(ctx, e.describeJob(answer))
		switch {
		case err == nil && answer.state == stateRunning:
			err = answer.stateError()
		case answer.statusCode == http.StatusNotFound: // the tool may not know the job yet
		case err == nil, isPointlessToAskAgain(err):
			return answer, err
		}
		pause := pauses.NextBackOff()
		if classed, ok := errors.AsType[*actions.Error](err); ok {
			pause = max(pause, classed.RetryAfter)
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return answer, fmt.Errorf("%w; before that, %w", ctx.Err(), err)
		}
	}
}

// LiveVersion sends the recipe's live request.
func (e *executor) LiveVersion(ctx context.Context) (string, error) {
	if e.recipe.LiveRequest == nil {
		return "", fmt.Errorf("%w: the executor has no live request or live_url", actions.ErrLiveVersionNotConfigured)
	}
	answer, err := e.send(ctx, e.recipe.LiveRequest, rollbackJob{})
	switch {
	case isPointlessToAskAgain(err):
		return "", fmt.Errorf("%w: %w", actions.ErrLiveVersionUnknowable, err)
	case err != nil:
		return "", err
	case !rules.IsValidVersion(answer.version):
		return "", fmt.Errorf("%w: the response of %s has no valid version", actions.ErrLiveVersionUnknowable, answer.source)
	}
	return answer.version, nil
}

// CheckRollback sends the recipe's check request, if it has one, and then its preconditions.
func (e *executor) CheckRollback(ctx context.Context) error {
	if e.recipe.CheckRequest == nil {
		return actions.ErrNoDryRun
	}
	answer, err := e.send(ctx, e.recipe.CheckRequest, rollbackJob{})
	if err != nil {
		return err
	}
	if cmp.Or(answer.state, stateDone) != stateDone {
		return actions.MarkErrorPermanent(answer.stateError())
	}
	return e.checkPreconditions(ctx)
}

func isPointlessToAskAgain(err error) bool {
	return actions.ClassifyError(err) == actions.ErrorClassPermanent || errors.Is(err, errUnreadableResponse)
}
