package webhook

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/rules"
)

type executorFactory struct {
	*signedClient
	statusEndpoint, liveVersionEndpoint outbound.EndpointURL
	isIdempotent                        bool
}

// NewExecutor makes the executor for one subject.
func (b *executorFactory) NewExecutor(with map[string]any, subject actions.RollbackSubject) (actions.Executor, error) {
	var w RollbackOptions
	if err := outbound.DecodeAndCheckRollbackOptions(with, &w); err != nil {
		return nil, err
	}
	return &executor{executorFactory: b, rollbackParameters: w.Parameters, rollbackSubject: subject}, nil
}

// Describe says in one line what a rollback does.
func (b *executorFactory) Describe() string {
	return fmt.Sprintf("posts a signed request to %s", b.endpoint)
}

type executor struct {
	*executorFactory
	rollbackParameters map[string]any
	rollbackSubject    actions.RollbackSubject
}

// RollbackRequest is the body of a rollback's request.
type RollbackRequest struct {
	IdempotencyKey string `json:"key"`
	actions.RollbackSubject
	Parameters map[string]any `json:"parameters,omitempty"` // the plan's
}

// IsIdempotent returns what the options promise about the receiver.
func (e *executor) IsIdempotent() bool { return e.isIdempotent }

// Rollback sends one request. If the receiver only accepted it, Rollback polls its status until the context
// ends.
func (e *executor) Rollback(ctx context.Context, key string) error {
	body, err := json.Marshal(RollbackRequest{IdempotencyKey: key, RollbackSubject: e.rollbackSubject, Parameters: e.rollbackParameters})
	if err != nil {
		return actions.MarkErrorPermanent(fmt.Errorf("encode the request: %w", err))
	}
	response, err := e.postJSON(ctx, key, body)
	if err != nil {
		return err
	}
	status, err := parseRollbackStatus(response)
	switch {
	case err != nil:
		return actions.MarkErrorOutcomeUnknown(fmt.Errorf("%s: %w", e.endpoint, err))
	case status.State == "" && response.StatusCode != http.StatusAccepted:
		return nil
	case status.State == "", status.State == RollbackRunning:
		return e.waitForOutcome(ctx, key)
	}
	return e.finalStatusError(status, e.endpoint)
}

// LiveVersion sends the subject in headers.
func (e *executor) LiveVersion(ctx context.Context) (string, error) {
	if e.liveVersionEndpoint.IsZero() {
		return "", fmt.Errorf("%w: the executor has no live_url", actions.ErrLiveVersionNotConfigured)
	}
	header := http.Header{"Accept": {"application/json"}}
	for name, value := range map[string]string{
		"Bakewatch-Service": e.rollbackSubject.Service, "Bakewatch-Environment": e.rollbackSubject.Environment,
		"Bakewatch-Strategy": e.rollbackSubject.DeploymentStrategy, "Bakewatch-Flag": e.rollbackSubject.FeatureFlag, "Bakewatch-Slot": e.rollbackSubject.Slot,
	} {
		if !isValidHeader(name, value) {
			return "", fmt.Errorf("%w: the value of %s is not allowed in a header", actions.ErrLiveVersionUnknowable, name)
		}
		if value != "" {
			header.Set(name, value)
		}
	}
	response, err := e.sendSigned(ctx, http.MethodGet, e.liveVersionEndpoint, rand.Text(), header, nil)
	switch {
	case actions.ClassifyError(err) == actions.ErrorClassPermanent:
		return "", fmt.Errorf("%w: %w", actions.ErrLiveVersionUnknowable, err)
	case err != nil:
		return "", err
	}
	var live struct {
		Version string `json:"version"`
	}
	if err := json.Unmarshal(response.Body, &live); err != nil || response.IsTruncated || !rules.IsValidVersion(live.Version) {
		return "", fmt.Errorf(`%w: the response of %s must be {"version": "…"}`, actions.ErrLiveVersionUnknowable, e.liveVersionEndpoint)
	}
	return live.Version, nil
}

// finalStatusError returns the error of a final state.
func (e *executor) finalStatusError(status RollbackStatus, source outbound.EndpointURL) error {
	if status.State == RollbackDone {
		if status.LiveVersion != "" && !rules.IsSameVersion(status.LiveVersion, e.rollbackSubject.TargetVersion) {
			return actions.MarkErrorOutcomeUnknown(fmt.Errorf("%s reported success, but %q is live, not %q", source, e.httpClient.RedactedExcerpt(source, status.LiveVersion), e.rollbackSubject.TargetVersion))
		}
		return nil
	}
	err := fmt.Errorf("%s reported state %q", source, status.State)
	if status.Reason != "" {
		err = fmt.Errorf("%w: %s", err, e.httpClient.RedactedExcerpt(source, status.Reason))
	}
	if status.State == RollbackFailedUnchanged {
		return actions.MarkErrorPermanent(err)
	}
	return actions.MarkErrorOutcomeUnknown(err)
}
