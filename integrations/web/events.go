package web

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"
)

// EventsPath accepts deployment events. The paths of sources are below it.
const EventsPath = "/events"

// maxEventBodyBytes is for a whole request, also if it is a batch.
const maxEventBodyBytes = 1 << 20

// EventRequest is a request with one event or a batch.
type EventRequest struct {
	Path    string
	Query   url.Values
	Headers http.Header
	Body    []byte
	// BodyErr says why Body is incomplete.
	BodyErr error
	// AccessErr says why the sender may not use a path that has no secret.
	AccessErr error

	sender *sender
}

// EventReceiver authenticates, reads and stores events.
type EventReceiver interface {
	// HasEventSecret reports whether ReceiveEvents checks a secret for this path.
	HasEventSecret(path string) bool
	ReceiveEvents(context.Context, EventRequest) EventResponse
}

func (a *apiServer) handleEvents(w http.ResponseWriter, r *http.Request) {
	a.receiveEvents(w, r, checkAccessWithoutSecret(r))
}

// receiveEvents also gets the requests that the door has refused. The receiver then answers, and tells people.
func (a *apiServer) receiveEvents(w http.ResponseWriter, r *http.Request, accessErr error) {
	if r.Method != http.MethodPost {
		w.Header().Set("Allow", http.MethodPost)
		writeEventResponse(w, NewEventRefusal(http.StatusMethodNotAllowed, errors.New("send events with POST")))
		return
	}
	in := EventRequest{Path: eventPath(r), Query: r.URL.Query(), Headers: r.Header, AccessErr: accessErr, sender: senderOf(r)}
	in.Body, in.BodyErr = readEventBody(w, r)
	writeEventResponse(w, a.EventReceiver.ReceiveEvents(r.Context(), in))
}

// eventPath ignores a slash at the end, which some tools add.
func eventPath(r *http.Request) string { return strings.TrimSuffix(r.URL.Path, "/") }

// checkAccessWithoutSecret accepts programs that have a password or, on a private daemon, run on this machine.
func checkAccessWithoutSecret(r *http.Request) error {
	switch from := senderOf(r); {
	case r.Header.Get("Origin") != "" || r.Header.Get("Sec-Fetch-Site") != "":
		return errors.New("the request comes from a web page")
	case from.hasPassword():
		return nil
	case from.isAtPrivateDaemon:
		return checkRequestIsLocal(r)
	}
	return errors.New("no password was checked") // it has single sign-on, or a reload has just removed the secret
}

// ErrEventTooLarge is a possible BodyErr.
var ErrEventTooLarge = errors.New("the body is larger than 1 MiB; send less, such as links instead of long texts")

func readEventBody(w http.ResponseWriter, r *http.Request) ([]byte, error) {
	body, err := io.ReadAll(io.LimitReader(r.Body, maxEventBodyBytes+1))
	switch {
	case err != nil:
		return body, errors.New("the body is cut off or malformed") // err can quote the request, and chats hear this
	case len(body) > maxEventBodyBytes:
		// Many clients read the answer only after they have sent everything.
		_, _ = io.Copy(io.Discard, http.MaxBytesReader(w, r.Body, 32*maxEventBodyBytes))
		return body, ErrEventTooLarge
	}
	return body, nil
}
