package web

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	toolkit "github.com/prometheus/exporter-toolkit/web"

	"github.com/bakewatch/bakewatch/internal/panics"
)

// ServerConfig configures the server.
type ServerConfig struct {
	APIAndPagesConfig
	ListenAddress        string                      // host:port; port 0 means any free port
	CheckHealthy         func() error                // says why the daemon doesn't work at all; nil: it always does
	CheckReady           func() error                // says why the daemon doesn't accept events; a standby is ready
	ReloadConfigAndPlans func(context.Context) error // reloads the daemon's file and the plans
	RequestReadTimeout   time.Duration               // for reading a whole request; default: 1m

	// Each of these is optional.
	Metrics, EmbeddedPrometheus, SlackCallback, PagerDutyWebhook http.Handler

	AllowedHosts   []string       // public names of this server; "*.example.com" matches all below it
	TrustedProxies []netip.Prefix // their X-Forwarded-For names the client

	// IsPublic is asked for each request, because the web config file can gain users.
	IsPublic               func(hasPasswords bool) bool
	RequiresLogin          bool                 // require_login = true is written
	AllowsAnonymousReading bool                 // require_login = false is written
	ListSecrets            func() []EventSecret // optional; of equal secrets, the first counts
	OnWrongSecret          func(kind string)    // optional; the kind is "token" or "password"
}

// Server is a listening HTTP server.
type Server struct {
	cfg        ServerConfig
	listener   net.Listener
	httpServer *http.Server
}

// NewListeningServer starts to listen. Run serves the requests.
func NewListeningServer(ctx context.Context, cfg ServerConfig) (*Server, error) {
	if cfg.WebConfigFile != "" {
		if _, err := CheckConfigFile(cfg.WebConfigFile); err != nil {
			return nil, fmt.Errorf("web config file: %w", err)
		}
	}
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", cfg.ListenAddress)
	if err != nil {
		return nil, fmt.Errorf("listen for HTTP: %w", err)
	}
	api := newAPIServer(cfg)
	s, door := &Server{cfg: api.ServerConfig}, newDoor(api, api.listRoutes())
	// The timeouts keep slow clients from exhausting connections: some handlers need no password.
	s.httpServer = &http.Server{Handler: door.mux, ReadHeaderTimeout: 10 * time.Second, ReadTimeout: cmp.Or(cfg.RequestReadTimeout, time.Minute), IdleTimeout: time.Minute, MaxHeaderBytes: 64 << 10}
	s.listener = &beforeFirstAcceptListener{Listener: listener, beforeFirstAccept: func() {
		door.toolkit = s.httpServer.Handler
		s.httpServer.Handler = withRecovery(door)
	}}
	return s, nil
}

// GuardProfiles puts the door in front of Go's profiles, which are served on a port of their own.
func GuardProfiles(cfg ServerConfig, profiles http.Handler) http.Handler {
	api := newAPIServer(cfg)
	api.profiles = profiles
	return newDoor(api, slices.DeleteFunc(api.listRoutes(), func(r route) bool { return r.pattern != profilesPattern }))
}

// Addr returns the host:port that it listens on.
func (s *Server) Addr() string { return s.listener.Addr().String() }

// Run serves until ctx ends, then waits up to five seconds for requests in progress.
func (s *Server) Run(ctx context.Context) error {
	stopped := make(chan struct{})
	context.AfterFunc(ctx, func() {
		defer close(stopped)
		ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
		defer cancel()
		if s.httpServer.Shutdown(ending) != nil {
			_ = s.httpServer.Close()
		}
	})
	flags := &toolkit.FlagConfig{WebConfigFile: &s.cfg.WebConfigFile}
	if err := toolkit.Serve(s.listener, s.httpServer, flags, s.cfg.Log); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve HTTP: %w", err)
	}
	<-stopped
	return nil
}

func (a *apiServer) handleHealthy(w http.ResponseWriter, _ *http.Request) {
	if a.CheckHealthy != nil {
		if err := a.CheckHealthy(); err != nil {
			writeText(w, http.StatusServiceUnavailable, "not healthy: "+err.Error())
			return
		}
	}
	writeText(w, http.StatusOK, "healthy")
}

func (a *apiServer) handleReady(w http.ResponseWriter, _ *http.Request) {
	if err := a.CheckReady(); err != nil {
		writeText(w, http.StatusServiceUnavailable, "not ready: "+err.Error())
		return
	}
	writeText(w, http.StatusOK, "ready")
}

func (a *apiServer) handleReload(w http.ResponseWriter, r *http.Request) {
	if err := http.NewCrossOriginProtection().Check(r); err != nil {
		writeText(w, http.StatusForbidden, errCrossOrigin.Error())
		return
	}
	if err := a.ReloadConfigAndPlans(r.Context()); err != nil {
		writeText(w, http.StatusInternalServerError, err.Error())
		return
	}
	writeText(w, http.StatusOK, "reloaded")
}

func writeText(w http.ResponseWriter, status int, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.WriteHeader(status)
	_, _ = fmt.Fprintln(w, text)
}

// withRecovery comes before that of net/http, which neither counts a panic nor answers.
func withRecovery(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer panics.Recover(func(err error) { http.Error(w, err.Error(), http.StatusInternalServerError) })
		next.ServeHTTP(w, r)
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
