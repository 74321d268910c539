package intake

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/loop"
)

// queryHeader keeps the URL's parameters in a dead letter.
const queryHeader = "Url-Query"

// refuseEvent returns the answer for an error, and writes a dead letter unless the error is from NATS.
func (r *Receiver) refuseEvent(ctx context.Context, e httpEvent, reason error) web.EventResponse {
	unverified, isUnverified := errors.AsType[unverifiedRequestError](reason)
	invalid, isInvalid := errors.AsType[*events.InvalidEventError](reason)
	status := http.StatusBadRequest
	switch {
	case isUnverified:
		status = unverified.status
	case !isInvalid:
		r.Log.Error("can't store an event that came over HTTP", "path", e.path, "err", reason)
		r.countRefusedHTTPEvent(http.StatusServiceUnavailable)
		return web.NewEventRefusal(http.StatusServiceUnavailable, fmt.Errorf("NATS didn't confirm the event, so send it again: %w", reason))
	case invalid.IsForbidden:
		status = http.StatusForbidden
	}
	if e.SourceName != "" && (!isInvalid || invalid.SourceName == "") {
		reason = fmt.Errorf("[events.%s] %w", e.SourceName, reason)
	}
	r.countRefusedHTTPEvent(status)
	response := web.NewEventRefusal(status, reason)
	if isUnverified && !r.UnverifiedLetters.Allow() {
		return response
	}
	letter, err := e.toDeadLetter(reason, isUnverified)
	if err == nil {
		response.DeadLetter, err = r.Conn.StoreHTTPDeadLetter(ctx, letter)
	}
	if err != nil {
		r.Log.Error("can't write dead letter", "err", err)
	}
	r.Log.Warn("event refused", "path", fmt.Sprintf("%.100s", e.path), "status", status, "dead_letter", response.DeadLetter, "reason", reason)
	return response
}

// countRefusedHTTPEvent counts what may be a missed deployment. Stored events are counted when they leave the stream.
func (r *Receiver) countRefusedHTTPEvent(status int) {
	result := "not-understood"
	switch status {
	case http.StatusConflict:
		return
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusTooManyRequests:
		result = "not-trusted"
	case http.StatusServiceUnavailable:
		result = "to-be-retried"
	}
	r.Metrics.Events.WithLabelValues(result).Inc()
}

// toDeadLetter signs the letter of an authenticated sender. That replaces the request's credentials in a replay.
func (e httpEvent) toDeadLetter(reason error, isUnverified bool) (nats.DeadLetter, error) {
	letter := nats.DeadLetter{Path: e.path, Reason: reason.Error(), IsUnverified: isUnverified, Headers: maps.Clone(e.Headers), Body: e.Data}
	if isUnverified {
		return letter, nil
	}
	if len(e.Query) > 0 {
		letter.Headers.Set(queryHeader, e.Query.Encode())
	}
	signature, err := e.config.SignAsSource(e.SourceName, signedContentOfDeadLetter(letter), e.StoredAt)
	maps.Copy(letter.Headers, signature)
	return letter, err
}

// signedContentOfDeadLetter has a subject with spaces, so that its signature is valid for no message on NATS.
func signedContentOfDeadLetter(letter nats.DeadLetter) signing.SignedContent {
	headers := map[string]string{}
	for name, values := range letter.Headers {
		if !signing.IsSignatureHeader(name) {
			headers[name] = strings.Join(values, "\n")
		}
	}
	return signing.SignedContent{Subject: "dead letter " + letter.Path, Headers: headers, Body: letter.Body}
}

// deadLetterReplayer handles refused events again, with the time and the rights that they arrived with.
type deadLetterReplayer struct {
	*Receiver
	owner *loop.Owner
}

// ServeReplays starts to answer requests to replay a dead letter, until ctx ends.
func (r *Receiver) ServeReplays(ctx context.Context, owner *loop.Owner) error {
	return r.Conn.StartDeadLetterReplayServer(ctx, deadLetterReplayer{r, owner}.replayDeadLetter)
}

func (r deadLetterReplayer) replayDeadLetter(ctx context.Context, letter nats.DeadLetter) (string, error) {
	replay := r.replayNATSEvent
	if letter.Path != "" {
		replay = r.replayHTTPEvent
	}
	d, err := replay(ctx, letter)
	if err != nil {
		return "", err
	}
	return strings.TrimSpace(fmt.Sprintf("Accepted %s %s in %s (%s). %s", d.Service, d.Version, d.Environment, d.Step, r.describeMissingPlan(d))), nil
}

func (r deadLetterReplayer) replayNATSEvent(ctx context.Context, letter nats.DeadLetter) (deployment rules.Deployment, err error) {
	if phrase.Quotes(letter.Reason, signing.ErrReplayed.Error()) {
		return deployment, errors.New(letter.Reason) // the ReplayDetector may have forgotten the first use
	}
	in, err := r.Conn.ReadOriginalEvent(ctx, letter)
	if err != nil {
		return deployment, err
	}
	if deployment, err = r.Settings.ReadEvent(in); err != nil {
		return deployment, err
	}
	if deployment.OccurredAt.After(in.StoredAt) {
		deployment.OccurredAt = in.StoredAt // the sender's clock was ahead
	}
	if owning, err := r.Partition.ClaimIfPlanned(ctx, deployment.LaneID()); err != nil {
		return deployment, err
	} else if owning != "" && owning != r.Partition.Name {
		return deployment, fmt.Errorf("%s belongs to partition %s, so replay the event with --cluster %[2]s", deployment.LaneID(), owning)
	}
	if err := r.checkNoNewerDeployment(deployment); err != nil {
		return deployment, err
	}
	return deployment, r.handleDeploymentEvent(ctx, r.owner.SubmitDeploymentEvent, in)
}

func (r deadLetterReplayer) replayHTTPEvent(ctx context.Context, letter nats.DeadLetter) (rules.Deployment, error) {
	e, err := authenticateHTTPDeadLetter(r.Settings.Load(), letter)
	if err != nil {
		return rules.Deployment{}, err
	}
	return r.readAndPublishHTTPEvent(ctx, e, r.checkNoNewerDeployment)
}

func authenticateHTTPDeadLetter(f *settings.Snapshot, letter nats.DeadLetter) (httpEvent, error) {
	query, _ := url.ParseQuery(letter.Headers.Get(queryHeader))
	e := httpEvent{events.Message{Query: query, Headers: letter.Headers, Data: letter.Body, StoredAt: letter.RefusedAt}, letter.Path, f}
	source := f.EventCatalog().SourceByPath(letter.Path)
	if source != nil {
		e.SourceName = source.Name
	}
	switch {
	case letter.IsUnverified:
		return e, fmt.Errorf("anyone could have sent this event, so send it again from your tool. It was refused with: %s", letter.Reason)
	case letter.Truncation != "":
		return e, fmt.Errorf("%s, so send the event again from your tool", letter.Truncation)
	case source == nil || !source.HasSecret():
		return e, checkPathWithoutSecret(f, letter.Path, nil)
	}
	signed, err := signing.VerifySignature(signedContentOfDeadLetter(letter), letter.Headers)
	if err != nil || f.FindSourceByKey(signed.PublicKey) != source {
		return e, fmt.Errorf("the event wasn't sent with the current secret of [events.%s], so send it again from your tool", source.Name)
	}
	e.StoredAt = signed.SignedAt
	return e, nil
}

// checkNoNewerDeployment is stricter than the lane, which would take an old event about the target of a
// running rollback as news that the target is live.
func (r deadLetterReplayer) checkNoNewerDeployment(d rules.Deployment) error {
	lanes, err := r.owner.ListLanesInDetail()
	for _, lane := range lanes {
		if lane.Lane == d.LaneID() && d.OccurredAt.Before(lane.LiveSince) {
			return fmt.Errorf("the event about %s %s is outdated, because %s went live after it", d.Service, d.Version, lane.LiveVersion)
		}
	}
	return err
}
