package daemon

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"golang.org/x/time/rate"

	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// httpEventTimeout is below the 10s that GitHub and GitLab wait for an answer.
const httpEventTimeout = 8 * time.Second

// httpEventReceiver reads the events that arrive over HTTP, and publishes them as native events. It
// needs no lease, so it works on every replica.
type httpEventReceiver struct {
	*Daemon
	unverifiedLetterLimiter *rate.Limiter // keeps strangers from flooding the disk and the log
}

func (d *Daemon) newHTTPEventReceiver() httpEventReceiver {
	return httpEventReceiver{d, rate.NewLimiter(1, 100)}
}

// httpEvent is one event that came over HTTP. StoredAt is when it first arrived.
type httpEvent struct {
	events.Message
	path   string
	config *activeConfig // the same for all checks, even during a reload
}

// HasEventSecret implements web.EventReceiver.
func (r httpEventReceiver) HasEventSecret(path string) bool {
	source := r.activeConfig.Load().eventCatalog().SourceByPath(path)
	return source != nil && source.HasSecret()
}

// ReceiveEvents implements web.EventReceiver. The events of a batch are stored or refused one by one, so
// that a bad one doesn't leave other deployments unwatched.
func (r httpEventReceiver) ReceiveEvents(ctx context.Context, in web.EventRequest) web.EventResponse {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), httpEventTimeout) // some tools don't wait for the answer
	defer cancel()
	config := r.activeConfig.Load()
	source := config.eventCatalog().SourceByPath(in.Path)
	e := httpEvent{config.toMessageWithoutSecrets(in, source), config.redactSecrets(in.Path), config}
	e.StoredAt = time.Now()
	if err := config.authenticateEventRequest(in, source); err != nil {
		return r.refuseEvent(ctx, e, err)
	}
	if !events.IsBatch(e.Message) {
		return r.receiveEvent(ctx, e)
	}
	messages, err := events.SplitBatch(e.Message)
	if err != nil {
		return r.refuseEvent(ctx, e, err)
	}
	var responses []web.EventResponse
	for _, e.Message = range messages {
		responses = append(responses, r.receiveEvent(ctx, e))
	}
	return web.NewBatchResponse(responses)
}

func (r httpEventReceiver) receiveEvent(ctx context.Context, e httpEvent) web.EventResponse {
	deployment, err := r.readAndPublishHTTPEvent(ctx, e, func(rules.Deployment) error { return nil })
	if nothing, ok := errors.AsType[*events.NothingToWatchError](err); ok {
		r.cfg.Log.Info("event ignored", "path", e.path, "reason", nothing.Reason)
		return web.EventResponse{Status: http.StatusOK, Detail: "ignored: " + nothing.Reason}
	}
	if err != nil {
		return r.refuseEvent(ctx, e, err)
	}
	response := web.NewStoredEventResponse(deployment, r.describeMissingPlan(deployment))
	if source := e.config.eventCatalog().SourceByName(e.SourceName); source != nil && len(deployment.Evidence) > 0 && !source.May(eventsource.RightEvidence) {
		response.Warning = strings.TrimSpace(fmt.Sprintf("%s The evidence is ignored: %v.", response.Warning, newMissingRightError(source, eventsource.RightEvidence)))
	}
	return response
}

// unverifiedRequestError refuses a request that anyone could have sent.
type unverifiedRequestError struct {
	status int
	error
}

func (f *activeConfig) authenticateEventRequest(in web.EventRequest, source *eventsource.Source) error {
	switch {
	case errors.Is(in.BodyErr, web.ErrEventTooLarge):
		return unverifiedRequestError{http.StatusRequestEntityTooLarge, in.BodyErr}
	case in.BodyErr != nil:
		return unverifiedRequestError{http.StatusBadRequest, in.BodyErr}
	case source == nil || !source.HasSecret():
		return f.checkPathWithoutSecret(in.Path, in.AccessErr)
	case f.secretsBySource[source.Name] == nil:
		return unverifiedRequestError{http.StatusServiceUnavailable, errors.New("the daemon can't read the source's secret; see its log")}
	}
	switch err := f.secretsBySource[source.Name].Authenticate(in); {
	case errors.Is(err, web.ErrTooManyWrongSecrets):
		return unverifiedRequestError{http.StatusTooManyRequests, err}
	case err != nil:
		return unverifiedRequestError{http.StatusUnauthorized, err}
	case !source.May(eventsource.RightAnnounce):
		return unverifiedRequestError{http.StatusForbidden, errors.New(`may has no "announce"`)}
	}
	return nil
}

func (f *activeConfig) checkPathWithoutSecret(path string, accessErr error) error {
	if path != web.EventsPath && f.eventCatalog().SourceByPath(path) == nil {
		return unverifiedRequestError{http.StatusNotFound, errors.New("no source has this path; add [events.NAME] to the daemon's file")}
	}
	if f.loadedConfig.DaemonConfig.SignatureRequirements.RequiresSignatures() {
		accessErr = errors.New("[trust] requires signatures")
	}
	if accessErr != nil {
		return unverifiedRequestError{http.StatusForbidden, fmt.Errorf("this path has no secret, and %w; send the event to an [events.NAME] with secret_file or token_file", accessErr)}
	}
	return nil
}
