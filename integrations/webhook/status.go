package webhook

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/cenkalti/backoff/v4"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/outbound"
)

// RollbackState is the state of a rollback.
type RollbackState string

// The states of a rollback.
const (
	RollbackRunning         RollbackState = "running"
	RollbackDone            RollbackState = "done"    // the target is live
	RollbackFailedUnchanged RollbackState = "failed"  // nothing changed
	RollbackOutcomeUnknown  RollbackState = "unknown" // someone must check what is live
)

// RollbackStatus is the response of status_url. The response to the rollback may have it as well.
type RollbackStatus struct {
	State       RollbackState `json:"state"`
	LiveVersion string        `json:"live,omitempty"`
	Reason      string        `json:"reason,omitempty"`
}

// parseRollbackStatus returns an empty status if the response isn't a JSON object.
func parseRollbackStatus(response outbound.Response) (status RollbackStatus, err error) {
	if response.IsTruncated {
		return status, fmt.Errorf("status %d, but the response is longer than %d KiB", response.StatusCode, outbound.MaxResponseBytes>>10)
	}
	if !bytes.HasPrefix(bytes.TrimSpace(response.Body), []byte("{")) {
		return status, nil
	}
	if err := json.Unmarshal(response.Body, &status); err != nil {
		return status, errors.New("the response is not valid JSON")
	}
	if !slices.Contains([]RollbackState{"", RollbackRunning, RollbackDone, RollbackFailedUnchanged, RollbackOutcomeUnknown}, status.State) {
		return status, errors.New("the state in the response must be running, done, failed or unknown")
	}
	return status, nil
}

// waitForOutcome polls the status until it is final or the context ends.
func (e *executor) waitForOutcome(ctx context.Context, key string) error {
	if e.statusEndpoint.IsZero() {
		return actions.MarkErrorOutcomeUnknown(fmt.Errorf("%s accepted the rollback, but without a status_url its outcome is unknown", e.endpoint))
	}
	wait := &pollBackOff{BackOff: backoff.NewExponentialBackOff(
		backoff.WithInitialInterval(500*time.Millisecond), backoff.WithMaxInterval(15*time.Second), backoff.WithMaxElapsedTime(0))}
	status, err := backoff.RetryWithData(func() (RollbackStatus, error) {
		status, err := e.fetchRollbackStatusIfFinal(ctx, key)
		wait.retryAfter = 0
		var classed *actions.Error
		if errors.As(err, &classed) {
			wait.retryAfter = classed.RetryAfter
		}
		return status, err
	}, backoff.WithContext(wait, ctx))
	if err != nil {
		return actions.MarkErrorOutcomeUnknown(fmt.Errorf("the rollback was accepted, but its outcome is unknown: %w", err))
	}
	return e.finalStatusError(status, e.statusEndpoint)
}

// pollBackOff respects Retry-After.
type pollBackOff struct {
	backoff.BackOff
	retryAfter time.Duration
}

// NextBackOff implements backoff.BackOff.
func (p *pollBackOff) NextBackOff() time.Duration { return max(p.BackOff.NextBackOff(), p.retryAfter) }

// fetchRollbackStatusIfFinal makes one call. It has its own webhook-id, because receivers drop duplicates. A 404 may
// mean that the server doesn't know the key yet; other refusals are final.
func (e *executor) fetchRollbackStatusIfFinal(ctx context.Context, key string) (RollbackStatus, error) {
	header := http.Header{"Accept": {"application/json"}, "Idempotency-Key": {key}}
	response, err := e.sendSigned(ctx, http.MethodGet, e.statusEndpoint, rand.Text(), header, nil)
	if err != nil {
		if actions.ClassifyError(err) == actions.ErrorClassPermanent && response.StatusCode != http.StatusNotFound {
			return RollbackStatus{}, backoff.Permanent(err)
		}
		return RollbackStatus{}, err
	}
	status, err := parseRollbackStatus(response)
	switch {
	case err != nil:
		return RollbackStatus{}, backoff.Permanent(fmt.Errorf("%s: %w", e.statusEndpoint, err))
	case status.State == "":
		return RollbackStatus{}, backoff.Permanent(fmt.Errorf(`the response of %s must be {"state": "…"}`, e.statusEndpoint))
	case status.State == RollbackRunning:
		return RollbackStatus{}, fmt.Errorf("%s: still running", e.statusEndpoint)
	}
	return status, nil
}
