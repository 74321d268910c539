package intake

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/internal/userfile"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// httpEventTimeout is below the 10s that GitHub and GitLab wait for an answer.
const httpEventTimeout = 8 * time.Second

// httpEvent is one event that came over HTTP. StoredAt is when it first arrived.
type httpEvent struct {
	events.Message
	path   string
	config *settings.Snapshot // the same for all checks, even during a reload
}

// HasEventSecret implements web.EventReceiver.
func (r *Receiver) HasEventSecret(path string) bool {
	source := r.Settings.Load().EventCatalog().SourceByPath(path)
	return source != nil && source.HasSecret()
}

// ReceiveEvents implements web.EventReceiver. The events of a batch are stored or refused one by one, so
// that a bad one doesn't leave other deployments unwatched.
func (r *Receiver) ReceiveEvents(ctx context.Context, in web.EventRequest) web.EventResponse {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), httpEventTimeout) // some tools don't wait for the answer
	defer cancel()
	config := r.Settings.Load()
	source := config.EventCatalog().SourceByPath(in.Path)
	e := httpEvent{toMessageWithoutSecrets(config, in, source), config.Redact(in.Path), config}
	e.StoredAt = time.Now()
	if err := authenticateEventRequest(config, in, source); err != nil {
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

func (r *Receiver) receiveEvent(ctx context.Context, e httpEvent) web.EventResponse {
	deployment, err := r.readAndPublishHTTPEvent(ctx, e, func(rules.Deployment) error { return nil })
	if nothing, ok := errors.AsType[*events.NothingToWatchError](err); ok {
		r.Log.Info("event ignored", "path", e.path, "reason", nothing.Reason)
		return web.EventResponse{Status: http.StatusOK, Detail: "ignored: " + nothing.Reason}
	}
	if err != nil {
		return r.refuseEvent(ctx, e, err)
	}
	response := web.NewStoredEventResponse(deployment, r.describeMissingPlan(deployment))
	if source := e.config.EventCatalog().SourceByName(e.SourceName); source != nil && len(deployment.Evidence) > 0 && !source.May(eventsource.RightEvidence) {
		response.Warning = strings.TrimSpace(fmt.Sprintf("%s The evidence is ignored: %v.", response.Warning, newMissingRightError(source, eventsource.RightEvidence)))
	}
	return response
}

// unverifiedRequestError refuses a request that anyone could have sent.
type unverifiedRequestError struct {
	status int
	error
}

func authenticateEventRequest(f *settings.Snapshot, in web.EventRequest, source *eventsource.Source) error {
	switch {
	case errors.Is(in.BodyErr, web.ErrEventTooLarge):
		return unverifiedRequestError{http.StatusRequestEntityTooLarge, in.BodyErr}
	case in.BodyErr != nil:
		return unverifiedRequestError{http.StatusBadRequest, in.BodyErr}
	case source == nil || !source.HasSecret():
		return checkPathWithoutSecret(f, in.Path, in.AccessErr)
	case f.Secrets[source.Name] == nil:
		return unverifiedRequestError{http.StatusServiceUnavailable, errors.New("the daemon can't read the source's secret; see its log")}
	}
	switch err := f.Secrets[source.Name].Authenticate(in); {
	case errors.Is(err, web.ErrTooManyWrongSecrets):
		return unverifiedRequestError{http.StatusTooManyRequests, err}
	case err != nil:
		return unverifiedRequestError{http.StatusUnauthorized, err}
	case !source.May(eventsource.RightAnnounce):
		return unverifiedRequestError{http.StatusForbidden, errors.New(`may has no "announce"`)}
	}
	return nil
}

func checkPathWithoutSecret(f *settings.Snapshot, path string, accessErr error) error {
	refuse := func(status int, reason error) error {
		return unverifiedRequestError{status, fmt.Errorf("this path has no secret, and %w; send the event to an [events.NAME] with secret_file or token_file", reason)}
	}
	switch {
	case errors.Is(accessErr, web.ErrNoCredential): // some clients send their password only after this status
		return refuse(http.StatusUnauthorized, accessErr)
	case errors.Is(accessErr, web.ErrTooManyWrongPasswords):
		return refuse(http.StatusTooManyRequests, accessErr)
	case path != web.EventsPath && f.EventCatalog().SourceByPath(path) == nil:
		return unverifiedRequestError{http.StatusNotFound, errors.New("no source has this path; add [events.NAME] to the config file")}
	case f.DaemonConfig.SignatureRequirements.RequiresSignatures():
		return refuse(http.StatusForbidden, errors.New("[trust] requires signatures"))
	case accessErr != nil:
		return refuse(http.StatusForbidden, accessErr)
	}
	return nil
}

var credentialParameterName = regexp.MustCompile(`(?i)token|secret|passw|^(api.?)?key$|^auth$|^sig(nature)?$`)

// toMessageWithoutSecrets returns the parts of a request that may be read and stored. The source may be nil.
func toMessageWithoutSecrets(f *settings.Snapshot, in web.EventRequest, source *eventsource.Source) events.Message {
	msg := events.Message{Headers: map[string][]string{}, Query: url.Values{}, Data: []byte(f.Redact(string(events.UnwrapFormPayload(userfile.Decode(in.Body)))))}
	if source != nil {
		msg.SourceName = source.Name
	}
	for name, values := range in.Headers {
		if f.EventCatalog().KeepsHeader(source, name) {
			for _, value := range values {
				msg.Headers[name] = append(msg.Headers[name], f.Redact(value))
			}
		}
	}
	for name := range in.Query {
		if !credentialParameterName.MatchString(name) {
			msg.Query.Set(f.Redact(name), f.Redact(in.Query.Get(name)))
		}
	}
	return msg
}
