package web

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/printable"
	"github.com/bakewatch/bakewatch/watcher"
)

var (
	errInvalidRequest      = watcher.ErrInvalidRequest
	errRequestTooLarge     = errors.New("the request is too large")
	errContentTypeNotJSON  = errors.New("the body must be JSON")
	errPathNotFound        = errors.New("this path doesn't exist or doesn't support the method")
	errCrossOrigin         = errors.New("the request comes from a page of another site")
	errLoginRequired       = errors.New("you are not logged in")
	errNoLoginConfigured   = errors.New("can't tell who you are")
	errInvalidLink         = errors.New("this link is invalid")
	errProviderUnavailable = errors.New("the login service doesn't respond")
	errWebConfigUnreadable = errors.New("the web config file can't be read")
)

// ErrNoCredential refuses a request at the door.
var ErrNoCredential = errors.New("the request has no valid credential")

// hintedError replaces the hint of its problem.
type hintedError struct {
	error
	hint string
}

func (e hintedError) Unwrap() error { return e.error }

// Problem is an error response (RFC 9457) with a hint.
type Problem struct {
	Title  string      `json:"title"`
	Status int         `json:"status"`
	Detail string      `json:"detail"`
	Hint   string      `json:"hint,omitempty"`
	Code   ProblemCode `json:"code,omitempty"`
}

// ProblemCode names a problem for programs.
type ProblemCode string

// The codes of problems.
const (
	CodeInvalid        ProblemCode = "invalid"
	CodeNotLoggedIn    ProblemCode = "not-logged-in"
	CodeUnknownPerson  ProblemCode = "unknown-person"
	CodeNoRoute        ProblemCode = "no-route"
	CodeNotFound       ProblemCode = "not-found"
	CodeConflict       ProblemCode = "conflict"
	CodeRefused        ProblemCode = "refused"
	CodeOtherPartition ProblemCode = "other-partition"
	CodeStandby        ProblemCode = "standby" // the order wasn't taken, so it may be sent again
	codeForbidden      ProblemCode = "forbidden"
	codeUnavailable    ProblemCode = "unavailable"
	codeInternal       ProblemCode = "internal"
)

// ErrOtherPartition is a watcher.ErrNotActive that no takeover ends.
var ErrOtherPartition = fmt.Errorf("%w", watcher.ErrNotActive)

// standbyError is a watcher.ErrNotActive from before an order has reached the desk.
type standbyError struct{ error }

func (e standbyError) Unwrap() error { return e.error }

// problemsByError maps errors to responses. The first match counts.
var problemsByError = []struct {
	err    error
	status int
	code   ProblemCode
	title  string
	hint   string
}{
	{errInvalidRequest, http.StatusBadRequest, CodeInvalid, "Invalid request", "See " + APIPathPrefix + "openapi.json."},
	{ErrTooManyWrongSecrets, http.StatusTooManyRequests, codeForbidden, "Too many wrong tokens", "Check the token, and try again."},
	{ErrTooManyWrongPasswords, http.StatusTooManyRequests, codeForbidden, "Too many wrong passwords", "Check the password, and try again."},
	{ErrNoCredential, http.StatusUnauthorized, CodeNotLoggedIn, "Not logged in", "Send a password or token."},
	{errLoginRequired, http.StatusUnauthorized, CodeNotLoggedIn, "Not logged in", "Log in at " + LoginPath + ", or send a password or token. [http] in the config file says which of them work."},
	{
		errNoLoginConfigured, http.StatusForbidden, codeForbidden, "No login configured",
		"In the config file, set up passwords ([http] web_config_file with basic_auth_users, basic in [person.NAME]) or an OpenID provider ([http.oidc], oidc in [person.NAME]). On a machine that only operators can reach, you can set believe_local instead.",
	},
	{watcher.ErrSenderNotTrusted, http.StatusForbidden, codeForbidden, "Sender not trusted", "Send the credentials with which you send this service's events."},
	{authority.ErrIdentityNotProven, http.StatusForbidden, CodeUnknownPerson, "Unknown person", "Add this identity to [person.NAME] in the config file."},
	{errCrossOrigin, http.StatusForbidden, codeForbidden, "Request from another site", "Use a page of this server."},
	{errInvalidLink, http.StatusNotFound, CodeNotFound, "Invalid link", "Open the complete link from the newest message."},
	{errPathNotFound, http.StatusNotFound, CodeNoRoute, "Not found", "See " + APIPathPrefix + "openapi.json."},
	{watcher.ErrNotFound, http.StatusNotFound, CodeNotFound, "Not found", "See " + APIPathPrefix + "watches."},
	{watcher.ErrJournalConflict, http.StatusConflict, CodeConflict, "Conflict", "Try again: something else changed at the same time."},
	{errRequestTooLarge, http.StatusRequestEntityTooLarge, CodeInvalid, "Request too large", "Send at most 16 KiB."},
	{ErrEventTooLarge, http.StatusRequestEntityTooLarge, CodeInvalid, "Request too large", "Send summaries of reports, as bakewatch evidence does."},
	{errContentTypeNotJSON, http.StatusUnsupportedMediaType, CodeInvalid, "Not JSON", "Set Content-Type: application/json."},
	{watcher.ErrRefused, http.StatusUnprocessableEntity, CodeRefused, "Refused", "Check the current state of the watch."},
	{ErrOtherPartition, http.StatusServiceUnavailable, CodeOtherPartition, "Not the active replica", "Send the request to the partition that owns the service."},
	{watcher.ErrNotActive, http.StatusServiceUnavailable, codeUnavailable, "Not the active replica", "Send the request to the active replica."},
	{errProviderUnavailable, http.StatusServiceUnavailable, codeUnavailable, "Login unavailable", "Try again later. If it keeps failing, check the OpenID provider."},
	{context.DeadlineExceeded, http.StatusServiceUnavailable, codeUnavailable, "Timeout", "Try again. If it keeps failing, see the daemon's log."},
}

func newProblem(err error) Problem {
	for _, p := range problemsByError {
		if errors.Is(err, p.err) {
			if _, isUntouched := errors.AsType[standbyError](err); isUntouched {
				p.code = CodeStandby
			}
			if hinted, hasHint := errors.AsType[hintedError](err); hasHint {
				p.hint = hinted.hint
			}
			return Problem{Title: p.title, Status: p.status, Detail: err.Error(), Hint: p.hint, Code: p.code}
		}
	}
	return Problem{Title: "Internal error", Status: http.StatusInternalServerError, Detail: err.Error(), Hint: "See the daemon's log.", Code: codeInternal}
}

func writeProblem(w http.ResponseWriter, err error) {
	p := newProblem(err)
	text, err := json.Marshal(p)
	if err != nil {
		text = []byte(`{}`)
	}
	w.Header().Set("Content-Type", "application/problem+json")
	if p.Status == http.StatusTooManyRequests {
		setRetryAfter(w)
	}
	w.WriteHeader(p.Status)
	_, _ = printable.Writer{Raw: w}.Write(append(text, '\n'))
}
