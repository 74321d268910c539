// Package remote reaches a running daemon over HTTP, with a URL and a token or a login. It never follows a redirect,
// and never repeats an order that the daemon may have taken. Start at Connect.
package remote

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/integrations/web"
)

const (
	// maxAnswerBytes is ample for a list of 10,000 services.
	maxAnswerBytes = 64 << 20
	maxHeaderBytes = 64 << 10
	// A request is tried again for retryWindow, which is enough to get past a standby behind a load balancer.
	retryWindow = 3 * time.Second
	retryPause  = 250 * time.Millisecond
)

// Client talks to one daemon. It implements watcher.Desk.
type Client struct {
	// Caller is whom the daemon takes this client for.
	Caller web.Caller

	cfg      Config
	base     string // without a slash at the end
	http     *http.Client
	redactor outbound.Redactor
}

// Connect checks that a daemon answers at the address, and that it knows the credentials.
func Connect(ctx context.Context, cfg Config) (*Client, error) {
	c, err := newClient(cfg)
	if err != nil {
		return nil, &Error{Kind: Misconfigured, text: err.Error(), Hint: hintAboutSettings}
	}
	if err := c.call(ctx, request{method: http.MethodGet, path: apiPath("caller")}, &c.Caller); err != nil {
		return nil, err
	}
	if c.Caller.API != web.APIName {
		return nil, c.newForeignAnswerError("JSON of another program")
	}
	if cfg.Partition != "" && cfg.Partition != c.Caller.Partition {
		return nil, &Error{Kind: Misconfigured, text: fmt.Sprintf("%s isn't the partition %s", c.base, cfg.Partition), Hint: hintAboutPartitions}
	}
	return c, nil
}

func newClient(cfg Config) (*Client, error) {
	base, err := ParseURL(cfg.URL)
	if err != nil {
		return nil, err
	}
	tlsConfig, err := cfg.loadTLS()
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{
		Proxy: http.ProxyFromEnvironment, TLSClientConfig: tlsConfig, MaxResponseHeaderBytes: maxHeaderBytes,
		// A proxy can't close a fresh connection for being idle, and a load balancer may choose another replica for it.
		DisableKeepAlives: true,
	}
	ignoreRedirects := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	_, credentials, _ := strings.Cut(cfg.authorization(), " ")
	return &Client{
		cfg: cfg, base: base, http: &http.Client{Transport: transport, CheckRedirect: ignoreRedirects},
		redactor: outbound.NewRedactor(cfg.Password, outbound.NewSecret(credentials)),
	}, nil
}

// request is one call of the API.
type request struct {
	method, path string
	query        url.Values
	body         []byte
	claimedName  string // for a daemon with believe_local
	// isAnonymous leaves out a token that can't open the route, so that the daemon doesn't count it as a wrong login.
	isAnonymous bool
	// onceOnly names what must not be sent twice, such as "order". It is empty if a copy does no harm.
	onceOnly string
}

func apiPath(route string) string { return web.APIPathPrefix + route }

// call sends the request and decodes the answer. It tries again while the daemon is unavailable, if that is safe.
func (c *Client) call(ctx context.Context, r request, answer any) error {
	retryUntil := time.Now().Add(retryWindow)
	if deadline, ok := ctx.Deadline(); ok && deadline.Before(retryUntil) {
		retryUntil = deadline
	}
	for {
		failure := c.callOnce(ctx, r, answer)
		switch {
		case failure == nil:
			return nil
		case r.onceOnly != "" && failure.mayBeTaken:
			failure.text = fmt.Sprintf("the %s may have been taken, but its answer was lost, so check before you repeat it: %s", r.onceOnly, failure.text)
			failure.Hint = ""
			return failure
		case failure.Kind != Unavailable, time.Until(retryUntil) < 2*retryPause, !pause(ctx, retryPause):
			return failure
		}
	}
}

func (c *Client) callOnce(ctx context.Context, r request, answer any) *Error {
	response, failure := c.open(ctx, r, "application/json")
	if failure != nil {
		return failure
	}
	defer response.Close() //nolint:errcheck // only read from
	body, err := io.ReadAll(io.LimitReader(response, maxAnswerBytes+1))
	switch {
	case err != nil:
		return c.newTransportError(err, true)
	case len(body) > maxAnswerBytes:
		return c.newForeignAnswerError(fmt.Sprintf("more than %d MiB", maxAnswerBytes>>20))
	case json.Unmarshal(body, answer) != nil:
		return c.newForeignAnswerError("JSON that this command can't read")
	}
	return nil
}

// open returns the body of a successful answer that has the media type.
func (c *Client) open(ctx context.Context, r request, mediaType string) (io.ReadCloser, *Error) {
	var wasConnected atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { wasConnected.Store(true) }})
	outgoing, err := c.newHTTPRequest(ctx, r)
	if err != nil {
		return nil, c.newTransportError(err, false)
	}
	response, err := c.http.Do(outgoing)
	if err != nil {
		return nil, c.newTransportError(err, wasConnected.Load())
	}
	if response.StatusCode/100 == 2 && mediaTypeOf(response) == mediaType {
		return response.Body, nil
	}
	defer response.Body.Close() //nolint:errcheck // only read from
	return nil, c.readFailure(r, response)
}

func (c *Client) newHTTPRequest(ctx context.Context, r request) (*http.Request, error) {
	if !strings.HasPrefix(r.path, "/") { // the daemon names the path of events, which must not change the host
		return nil, errors.New("the daemon named an invalid path")
	}
	outgoing, err := http.NewRequestWithContext(ctx, r.method, c.base+r.path, bytes.NewReader(r.body))
	if err != nil {
		return nil, err
	}
	outgoing.URL.RawQuery = r.query.Encode()
	outgoing.Header.Set("User-Agent", "bakewatch")
	if r.body != nil {
		outgoing.Header.Set("Content-Type", "application/json")
	}
	switch authorization := c.cfg.authorization(); {
	case r.isAnonymous:
	case authorization != "":
		outgoing.Header.Set("Authorization", authorization)
	case r.claimedName != "":
		outgoing.Header.Set("Bakewatch-As", r.claimedName)
	}
	return outgoing, nil
}

// pause returns false if the context ends first.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
