package web

import (
	"net"
	"net/http"
	"sync"
)

// MountedHandlers are additional handlers, by pattern, such as "/prometheus/".
type MountedHandlers struct {
	// PasswordProtectedHandlers need a password if the web config file has users.
	PasswordProtectedHandlers map[string]http.Handler
	// SelfAuthenticatingHandlers never need the password, because they check a signature, a link or a login themselves.
	SelfAuthenticatingHandlers map[string]http.Handler
	// LoginMiddlewares decide for each request to a handler of either kind whether it needs the password.
	LoginMiddlewares map[string]LoginMiddleware
}

// LoginMiddleware serves requests with a valid login by inside, and may leave others to password.
type LoginMiddleware func(inside, password http.Handler) http.Handler

// newPasswordHandlerWithExceptions bypasses the password for the SelfAuthenticatingHandlers. It decides by the pattern
// that mux matches, so that an unusual path can't bypass it elsewhere.
func (m MountedHandlers) newPasswordHandlerWithExceptions(mux *http.ServeMux, guarded http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, pattern := mux.Handler(r)
		_, open := m.SelfAuthenticatingHandlers[pattern]
		switch {
		case m.LoginMiddlewares[pattern] != nil:
			m.LoginMiddlewares[pattern](mux, guarded).ServeHTTP(w, r)
		case open:
			mux.ServeHTTP(w, r)
		default:
			guarded.ServeHTTP(w, r)
		}
	})
}

// beforeFirstAcceptListener calls beforeFirstAccept before the first connection. exporter-toolkit adds its password
// check to the server's handler just before that, and offers no other way to put a handler in front of the check.
type beforeFirstAcceptListener struct {
	net.Listener
	once              sync.Once
	beforeFirstAccept func()
}

// Accept implements net.Listener.
func (g *beforeFirstAcceptListener) Accept() (net.Conn, error) {
	g.once.Do(g.beforeFirstAccept)
	return g.Listener.Accept()
}
