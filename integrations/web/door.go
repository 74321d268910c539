package web

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
)

// door lets a request reach its handler only if it has what its row in routes.go asks for.
type door struct {
	api             *apiServer
	routesByPattern map[string]route
	mux             *http.ServeMux
	// toolkit leads to mux, with the headers and the rate limit of the web config file. If that has users, it refuses
	// all requests without a password.
	toolkit      http.Handler
	allowedHosts []string
	secrets      *secretLimiter
	passwords    *passwordLimiter
	// hadPasswords keeps the daemon public if its web config file is emptied, as it is while an editor writes it.
	hadPasswords atomic.Bool
}

func newDoor(api *apiServer, routes []route) *door {
	d := &door{
		api: api, routesByPattern: map[string]route{}, mux: http.NewServeMux(),
		allowedHosts: listAllowedHosts(api.AllowedHosts), secrets: newSecretLimiter(api.ServerConfig), passwords: newPasswordLimiter(),
	}
	for _, route := range routes {
		if route.handler != nil {
			d.routesByPattern[route.pattern] = route
			d.mux.Handle(route.pattern, route.handler)
		}
	}
	d.toolkit = d.mux
	d.hadPasswords.Store(api.isPasswordRequired())
	return d
}

// ServeHTTP implements http.Handler.
func (d *door) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	route := d.findRoute(r)
	if host := stripPort(r.Host); !route.needs.takesAnyHost() && !isHostAllowed(host, d.allowedHosts) {
		writeText(w, http.StatusMisdirectedRequest, fmt.Sprintf("unknown host %q: add it to allowed_hosts in [http] and restart Bakewatch", host))
		return
	}
	from := &sender{limiter: d.secrets, client: clientNetwork(r, d.api.TrustedProxies), pattern: route.pattern}
	r = r.WithContext(context.WithValue(r.Context(), senderKey{}, from))
	next, err := d.admit(r, route)
	if errors.Is(err, ErrNoCredential) {
		err = hintedError{err, hintsByNeed[route.needs]}
	}
	if err != nil {
		route.refuse(w, r, err)
		return
	}
	next.ServeHTTP(w, r)
}

// findRoute decides by the pattern that the mux matches, so that an unusual path can't borrow the row of another.
func (d *door) findRoute(r *http.Request) route {
	_, pattern := d.mux.Handler(r)
	if found, exists := d.routesByPattern[pattern]; exists {
		return found
	}
	return route{token: noToken, refuse: d.api.refuseRequest}
}

// admit tries one kind of credential after the other, and returns the way to the handler.
func (d *door) admit(r *http.Request, route route) (http.Handler, error) {
	if route.needs == needsNothing || route.needs == needsSignature {
		return d.mux, nil
	}
	from := senderOf(r)
	if err := from.recognize(r, route, d.api.ListSecrets()); err != nil {
		return nil, err
	}
	if !from.secret.IsZero() || d.isSecretCheckedByReceiver(r, route.needs) {
		return d.mux, nil
	}
	if route.needs.takesSingleSignOn() {
		if isSignedOn, err := d.api.checkSingleSignOn(r); isSignedOn || err != nil {
			return d.mux, err
		}
	}
	users, err := readPasswordUsers(d.api.WebConfigFile)
	if err != nil {
		d.api.Log.Error("can't check passwords", "err", err)
		return nil, errWebConfigUnreadable
	}
	if len(users) == 0 {
		return d.toolkit, d.admitAnonymous(r, route.needs)
	}
	d.hadPasswords.Store(true)
	if _, _, hasPassword := r.BasicAuth(); hasPassword {
		return d.toolkit, d.passwords.check(r, users)
	}
	return d.mux, d.admitAnonymous(r, route.needs)
}

// isSecretCheckedByReceiver is true for a source that has a secret. Its signature can only be checked with the body.
func (d *door) isSecretCheckedByReceiver(r *http.Request, needs need) bool {
	switch needs {
	case needsEventSender:
		return d.api.EventReceiver.HasEventSecret(eventPath(r))
	case needsPipeline:
		return d.api.PreparationReceiver.HasSourceSecret(r.URL.Query().Get("source"))
	default:
		return false
	}
}

// admitAnonymous decides about a request without any credential. Only a private daemon looks at where it comes from,
// because behind a proxy that adds no header, everyone seems to be local.
func (d *door) admitAnonymous(r *http.Request, needs need) error {
	hasPasswords := d.hadPasswords.Load()
	if !d.api.IsPublic(hasPasswords) {
		senderOf(r).isAtPrivateDaemon = true
		if err := checkRequestIsLocal(r); needs == needsPassword && err != nil {
			return fmt.Errorf("%w: %w", ErrNoCredential, err)
		}
		return nil
	}
	switch {
	case needs == needsReader && d.api.AllowsAnonymousReading && !hasPasswords:
		return nil
	case needs == needsScraper && !hasPasswords && !d.api.RequiresLogin:
		return nil
	}
	return ErrNoCredential
}

func (n need) takesSingleSignOn() bool {
	return n == needsReader || n == needsPerson || n == needsPipeline
}

// takesAnyHost is true where DNS rebinding gains nothing, because the route is open or its handler checks the sender.
func (n need) takesAnyHost() bool {
	return n == needsNothing || n == needsSignature || n == needsEventSender
}
