package remote

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/watcher"
)

// Kind sorts failures by what to do next.
type Kind int

// The kinds of failures. What isn't known to be an outage is Misconfigured, because only an outage may fail open.
const (
	Misconfigured Kind = iota // the address, the certificate or the credentials are wrong, or the daemon is too old
	Unavailable               // the daemon is down, busy or a standby
	Answered                  // the daemon has understood the request and said no
)

// Error is a failed call. It wraps the errors of watcher.Desk, and has no secret.
type Error struct {
	Kind Kind
	Hint string // empty if the command knows better what to do

	LacksCredentials  bool // the daemon wants a token or a login, and none was sent
	DaemonLacksLogins bool // the request needs a person, but the daemon has no way to log in

	text       string
	cause      error
	mayBeTaken bool // the daemon may have acted on the request
}

func (e *Error) Error() string { return e.text }
func (e *Error) Unwrap() error { return e.cause }

// IsMisconfigured reports whether the error stays until you change a setting.
func IsMisconfigured(err error) bool {
	failure, ok := errors.AsType[*Error](err)
	return ok && failure.Kind == Misconfigured
}

// HintAboutOutage says what to check if the daemon doesn't answer.
const HintAboutOutage = "check that the daemon runs, that the URL has the right port, and that no firewall or network policy is in the way"

const (
	hintAboutSettings    = "correct --url or $BAKEWATCH_URL, and --tls-ca or $BAKEWATCH_TLS_CA"
	hintAboutAddress     = "check --url or $BAKEWATCH_URL, and that a proxy passes /api/v1 and /events to the daemon without a login of its own"
	hintAboutPartitions  = "each partition has its own URL"
	hintAboutCredentials = "pipelines set $BAKEWATCH_TOKEN to the token of an [events.NAME]; people set $BAKEWATCH_USER and $BAKEWATCH_PASSWORD, or an OpenID token"
)

const (
	maxFailureBytes = 64 << 10
	// The daemon's refusals may list many services. Of other programs, one line is enough to recognize them.
	maxDetailLength  = 4000
	maxExcerptLength = 200
)

// refusalsByCode has the answers of the desk, with the errors that they wrap over NATS.
var refusalsByCode = map[web.ProblemCode]error{
	web.CodeInvalid:  watcher.ErrInvalidRequest,
	web.CodeNotFound: watcher.ErrNotFound,
	web.CodeConflict: watcher.ErrJournalConflict,
	web.CodeRefused:  watcher.ErrRefused,
}

func (c *Client) newTransportError(err error, wasConnected bool) *Error {
	if withURL, ok := errors.AsType[*url.Error](err); ok {
		err = withURL.Err
	}
	text := c.redactor.RedactedExcerpt(err.Error(), maxExcerptLength)
	if isOutage(err) {
		return &Error{Kind: Unavailable, text: fmt.Sprintf("no answer from %s: %s", c.base, text), Hint: HintAboutOutage, mayBeTaken: wasConnected}
	}
	failure := &Error{Kind: Misconfigured, text: fmt.Sprintf("can't use %s: %s", c.base, text), Hint: hintAboutAddress, mayBeTaken: wasConnected}
	if _, isCertificate := errors.AsType[*tls.CertificateVerificationError](err); isCertificate {
		failure.Hint = "check the URL's host name; for a private CA, name its certificate with --tls-ca or $BAKEWATCH_TLS_CA"
	}
	return failure
}

// isOutage reports whether a daemon that is down or hangs would explain the error.
func isOutage(err error) bool {
	if lookup, ok := errors.AsType[*net.DNSError](err); ok {
		return !lookup.IsNotFound
	}
	if _, isInvalid := errors.AsType[*net.AddrError](err); isInvalid {
		return false
	}
	if operation, ok := errors.AsType[*net.OpError](err); ok {
		return operation.Op != "remote error" && operation.Op != "local error" // alerts of TLS
	}
	for _, sign := range []error{context.DeadlineExceeded, context.Canceled, io.EOF, io.ErrUnexpectedEOF} {
		if errors.Is(err, sign) {
			return true
		}
	}
	return strings.Contains(err.Error(), "server closed idle connection") // net/http doesn't export this error
}

func (c *Client) newForeignAnswerError(what string) *Error {
	return &Error{Kind: Misconfigured, text: fmt.Sprintf("%s doesn't answer like Bakewatch: it sent %s", c.base, what), Hint: hintAboutAddress, mayBeTaken: true}
}

// readFailure explains an answer that isn't the one that was asked for.
func (c *Client) readFailure(r request, response *http.Response) *Error {
	body, _ := io.ReadAll(io.LimitReader(response.Body, maxFailureBytes)) // the status says enough
	var problem web.Problem
	isFromDaemon := json.Unmarshal(body, &problem) == nil && problem.Status == response.StatusCode && problem.Detail != ""
	switch {
	case !isFromDaemon:
		return c.explainStatus(response, body)
	case problem.Code != "":
		return c.explainProblem(r, problem)
	case !strings.HasPrefix(r.path, web.APIPathPrefix):
		return c.explainRefusedEvent(problem)
	}
	return c.explainStatus(response, body)
}

func (c *Client) newOlderDaemonError() *Error {
	return &Error{Kind: Misconfigured, text: fmt.Sprintf("the daemon at %s is older than this command, so nothing was done", c.base), Hint: "upgrade the daemon, or use a bakewatch of its version"}
}

func (c *Client) explainProblem(r request, p web.Problem) *Error {
	failure := &Error{Kind: Misconfigured, text: c.cleanDetail(p.Detail), Hint: c.cleanDetail(p.Hint)}
	switch {
	case p.Code == web.CodeNoRoute, p.Code == web.CodeInvalid && phrase.IsAboutUnknownField(p.Detail):
		return c.newOlderDaemonError()
	case refusalsByCode[p.Code] != nil:
		failure.Kind, failure.cause, failure.Hint = Answered, refusalsByCode[p.Code], ""
	case p.Code == web.CodeUnknownPerson:
		failure.cause = errors.Join(authority.ErrIdentityNotProven, watcher.ErrRefused)
	case p.Code == web.CodeNotLoggedIn:
		return c.newLoginError(r.isAnonymous)
	case p.Code == web.CodeOtherPartition:
		failure.Hint = hintAboutPartitions
	case p.Status == http.StatusForbidden && r.claimedName != "" && c.cfg.authorization() == "":
		failure.DaemonLacksLogins = true
	case p.Status >= http.StatusInternalServerError:
		failure.Kind, failure.mayBeTaken = Unavailable, p.Code != web.CodeStandby
	}
	return failure
}

func (c *Client) explainRefusedEvent(p web.Problem) *Error {
	if p.Status >= http.StatusInternalServerError {
		return &Error{Kind: Unavailable, text: c.cleanDetail(p.Detail), mayBeTaken: true}
	}
	return &Error{Kind: Misconfigured, text: "the event was refused: " + c.cleanDetail(p.Detail), Hint: "check the token, and its [events.NAME] in the config file"}
}

// explainStatus is for answers of a proxy, of another program, or of the daemon's checks of hosts and passwords.
func (c *Client) explainStatus(response *http.Response, body []byte) *Error {
	status := response.StatusCode
	what := strings.TrimSpace(fmt.Sprintf("status %d %s", status, http.StatusText(status)))
	switch mediaTypeOf(response) {
	case "text/plain":
		what += fmt.Sprintf(" (%s)", c.redactor.RedactedExcerpt(string(body), maxExcerptLength))
	case "text/html":
		what = "a web page with " + what
	}
	target, err := response.Location()
	switch {
	case status >= http.StatusInternalServerError && status != http.StatusNetworkAuthenticationRequired:
		return &Error{Kind: Unavailable, text: fmt.Sprintf("no answer from the daemon: %s sent %s", c.base, what), Hint: HintAboutOutage, mayBeTaken: true}
	case status == http.StatusUnauthorized && c.Caller.API == "" && !c.cfg.Token.IsZero(): // the check of passwords names no version
		failure := c.newLoginError(false)
		failure.text += ", or the daemon is older than this command"
		return failure
	case status == http.StatusUnauthorized:
		return c.newLoginError(response.Request.Header.Get("Authorization") == "")
	case status/100 == 3 && err == nil:
		host := c.redactor.RedactedExcerpt(target.Scheme+"://"+target.Host, maxExcerptLength)
		return &Error{Kind: Misconfigured, text: fmt.Sprintf("%s redirects to %s, and commands follow no redirect", c.base, host), Hint: hintAboutAddress, mayBeTaken: true}
	case status/100 == 4:
		return &Error{Kind: Misconfigured, text: fmt.Sprintf("%s refused the request with %s", c.base, what), Hint: hintAboutAddress}
	}
	return c.newForeignAnswerError(what)
}

func (c *Client) newLoginError(wasAnonymous bool) *Error {
	failure := &Error{Kind: Misconfigured, Hint: hintAboutCredentials}
	switch {
	case c.Caller.Source != "" && wasAnonymous && !c.Caller.MayRead:
		failure.text = fmt.Sprintf("the token of [events.%s] may not read", c.Caller.Source)
		failure.Hint = `add "read" to its may in the config file, and reload`
	case c.Caller.Source != "" && wasAnonymous:
		return c.newPersonRequiredError()
	case c.cfg.User != "":
		failure.text = fmt.Sprintf("%s doesn't accept the password of %s", c.base, c.cfg.User)
	case !c.cfg.Token.IsZero():
		failure.text = c.base + " doesn't accept the token: it is wrong or has expired"
	default:
		failure.text = c.base + " needs a token or a login"
		failure.LacksCredentials = true
	}
	return failure
}

func (c *Client) newPersonRequiredError() *Error {
	return &Error{
		Kind: Misconfigured, text: fmt.Sprintf("this needs a person's login, but the token is that of [events.%s]", c.Caller.Source),
		Hint: "set $BAKEWATCH_USER and $BAKEWATCH_PASSWORD instead, or put your OpenID token into $BAKEWATCH_TOKEN",
	}
}

func (c *Client) cleanDetail(text string) string {
	return c.redactor.RedactedExcerpt(text, maxDetailLength)
}

func mediaTypeOf(response *http.Response) string {
	mediaType, _, _ := mime.ParseMediaType(response.Header.Get("Content-Type"))
	return mediaType
}
