package web

import (
	"context"
	"errors"
	"fmt"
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

type passedPasswordCheckKey struct{}

// MountEventReceiver serves EventsPath and all paths below it. A source's secret replaces the server's password.
func (m *MountedHandlers) MountEventReceiver(receiver EventReceiver, webConfigFile string) {
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPost {
			w.Header().Set("Allow", http.MethodPost)
			writeEventResponse(w, NewEventRefusal(http.StatusMethodNotAllowed, errors.New("send events with POST")))
			return
		}
		in := EventRequest{Path: eventPath(r), Query: r.URL.Query(), Headers: r.Header, AccessErr: checkAccessWithoutSecret(r, webConfigFile), sender: senderOf(r)}
		in.Body, in.BodyErr = readEventBody(w, r)
		writeEventResponse(w, receiver.ReceiveEvents(r.Context(), in))
	})
	passwordUnlessSecret := func(inside, password http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if receiver.HasEventSecret(eventPath(r)) {
				inside.ServeHTTP(w, r)
				return
			}
			password.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), passedPasswordCheckKey{}, true)))
		})
	}
	if m.LoginMiddlewares == nil {
		m.LoginMiddlewares = map[string]LoginMiddleware{}
	}
	for _, pattern := range []string{EventsPath, EventsPath + "/"} {
		m.SelfAuthenticatingHandlers[pattern], m.LoginMiddlewares[pattern] = handler, passwordUnlessSecret
	}
}

// eventPath ignores a slash at the end, which some tools add.
func eventPath(r *http.Request) string { return strings.TrimSuffix(r.URL.Path, "/") }

// checkAccessWithoutSecret accepts programs that have a password or, if there are no passwords, run on this machine.
func checkAccessWithoutSecret(r *http.Request, webConfigFile string) error {
	if r.Header.Get("Origin") != "" || r.Header.Get("Sec-Fetch-Site") != "" {
		return errors.New("the request comes from a web page")
	}
	if r.Context().Value(passedPasswordCheckKey{}) == nil {
		return errors.New("no password was checked") // matters only if a reload has just removed the secret
	}
	if hasUsers, _ := HasPasswordUsers(webConfigFile); hasUsers {
		return nil
	}
	return checkRequestIsLocal(r)
}

// ErrEventTooLarge is a possible BodyErr.
var ErrEventTooLarge = errors.New("the body is larger than 1 MiB; send less, such as links instead of long texts")

func readEventBody(w http.ResponseWriter, r *http.Request) ([]byte, error) {
	body, err := io.ReadAll(io.LimitReader(r.Body, maxEventBodyBytes+1))
	switch {
	case err != nil:
		return body, fmt.Errorf("read the body: %w", err)
	case len(body) > maxEventBodyBytes:
		// Many clients read the answer only after they have sent everything.
		_, _ = io.Copy(io.Discard, http.MaxBytesReader(w, r.Body, 32*maxEventBodyBytes))
		return body, ErrEventTooLarge
	}
	return body, nil
}
