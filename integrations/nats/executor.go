package nats

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
	"github.com/bakewatch/bakewatch/rules"
)

// executor asks a deployment tool that is subscribed on NATS. docs/integrations/nats.md has the protocol.
type executor struct {
	*executorFactory
	parameters map[string]any
	rollback   actions.RollbackSubject
}

// RollbackRequest is the body of a request on rollback.<environment>.<service>.
type RollbackRequest struct {
	IdempotencyKey string `json:"key"`
	actions.RollbackSubject
	Parameters map[string]any `json:"parameters,omitempty"` // the plan's
	// ProgressSubject repeats the reply subject, which a stream doesn't keep.
	ProgressSubject string `json:"progress"`
	// StartBy lets the tool drop a request that has waited in a queue: a newer version may be live by then.
	StartBy time.Time `json:"start_by"`
}

// IsIdempotent returns what the options promise about the tool.
func (e *executor) IsIdempotent() bool { return e.options.IsToolIdempotent }

// Rollback sends one request, and waits for its outcome until the context ends.
func (e *executor) Rollback(ctx context.Context, key string) error {
	request, err := e.prepareRequest(ctx, wire.RollbackPrefix, e.options.ProgressSubjects)
	if err != nil {
		return err
	}
	defer request.conn.Close()
	err = request.send(ctx, RollbackRequest{
		IdempotencyKey: key, RollbackSubject: e.rollback, Parameters: e.parameters,
		ProgressSubject: request.replySubject, StartBy: time.Now().Add(time.Duration(e.options.ReplyTimeout)).UTC(),
	})
	if err != nil {
		return err
	}
	return (&requestedRollback{executor: e, request: request, key: key}).waitForOutcome(ctx)
}

// LiveVersion asks on rollback-live.<environment>.<service>.
func (e *executor) LiveVersion(ctx context.Context) (string, error) {
	if !e.options.CanAskLiveVersion {
		return "", fmt.Errorf("%w: the executor doesn't have live = true", actions.ErrLiveVersionNotConfigured)
	}
	version, err := e.requestLiveVersion(ctx)
	switch {
	case actions.ClassifyError(err) == actions.ErrorClassPermanent:
		return "", fmt.Errorf("%w: %w", actions.ErrLiveVersionUnknowable, err)
	case err == nil && version == "":
		return "", errors.New("the tool can't name one live version now")
	}
	return version, err
}

// requestLiveVersion returns "" if the tool can't tell at the moment.
func (e *executor) requestLiveVersion(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, DefaultTimeout)
	defer cancel()
	request, err := e.prepareRequest(ctx, wire.LiveVersionPrefix, "")
	if err != nil {
		return "", err
	}
	defer request.conn.Close()
	err = request.send(ctx, map[string]any{
		"service": e.rollback.Service, "environment": e.rollback.Environment, "strategy": e.rollback.DeploymentStrategy,
		"flag": e.rollback.FeatureFlag, "slot": e.rollback.Slot, "parameters": e.parameters,
	})
	for err == nil {
		select {
		case <-ctx.Done():
			err = fmt.Errorf("no tool replied on %s: %w", request.subject, ctx.Err())
		case m := <-request.messages:
			var reply struct {
				Version *string `json:"version"`
				Stream  string  `json:"stream"`
			}
			isJSON := json.Unmarshal(m.Data, &reply) == nil
			if isJSON && reply.Version != nil && (*reply.Version == "" || rules.IsValidVersion(*reply.Version)) {
				return *reply.Version, nil
			}
			if err = request.checkSomeoneIsSubscribed(m); err == nil && reply.Stream == "" {
				err = actions.MarkErrorPermanent(fmt.Errorf(`the reply on %s must be {"version": "…"}`, request.subject))
			}
		}
	}
	return "", err
}

// CheckRollback connects, subscribes and asks for the live version. It sends nothing on the rollback's subject,
// because a tool could take any message there for a rollback.
func (e *executor) CheckRollback(ctx context.Context) error {
	request, err := e.prepareRequest(ctx, wire.RollbackPrefix, e.options.ProgressSubjects)
	if err != nil {
		return err
	}
	request.conn.Close()
	if e.options.CanAskLiveVersion {
		_, err = e.requestLiveVersion(ctx)
	}
	return err
}
