package daemon

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strings"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	"github.com/bakewatch/bakewatch/integrations/web"
)

// queryHeader keeps the URL's parameters in a dead letter.
const queryHeader = "Url-Query"

// refuseEvent returns the answer for an error, and writes a dead letter unless the error is from NATS.
func (r httpEventReceiver) refuseEvent(ctx context.Context, e httpEvent, reason error) web.EventResponse {
	unverified, isUnverified := errors.AsType[unverifiedRequestError](reason)
	invalid, isInvalid := errors.AsType[*events.InvalidEventError](reason)
	status := http.StatusBadRequest
	switch {
	case isUnverified:
		status = unverified.status
	case !isInvalid:
		r.cfg.Log.Error("can't store an event that came over HTTP", "path", e.path, "err", reason)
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
	if isUnverified && !r.unverifiedLetterLimiter.Allow() {
		return response
	}
	letter, err := e.toDeadLetter(reason, isUnverified)
	if err == nil {
		response.DeadLetter, err = r.natsConn.StoreHTTPDeadLetter(ctx, letter)
	}
	if err != nil {
		r.cfg.Log.Error("can't write dead letter", "err", err)
	}
	r.cfg.Log.Warn("event refused", "path", fmt.Sprintf("%.100s", e.path), "status", status, "dead_letter", response.DeadLetter, "reason", reason)
	return response
}

// countRefusedHTTPEvent counts what may be a missed deployment. Stored events are counted when they leave the stream.
func (d *Daemon) countRefusedHTTPEvent(status int) {
	result := "not-understood"
	switch status {
	case http.StatusConflict:
		return
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusTooManyRequests:
		result = "not-trusted"
	case http.StatusServiceUnavailable:
		result = "to-be-retried"
	}
	d.metrics.deploymentEventsCounter.WithLabelValues(result).Inc()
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
	signature, err := e.config.signAsSource(e.SourceName, signedContentOfDeadLetter(letter), e.StoredAt)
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
