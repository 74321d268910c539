package web

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	toolkit "github.com/prometheus/exporter-toolkit/web"

	"github.com/bakewatch/bakewatch/internal/panics"
)

// ServerConfig configures the server.
type ServerConfig struct {
	ListenAddress         string // host:port; port 0 means any free port
	WebConfigFile         string // optional, with TLS and passwords in exporter-toolkit's format
	ServedMetricsRegistry *prometheus.Registry
	CheckHealthy          func() error                // says why the daemon doesn't work at all; nil: it always does
	CheckReady            func() error                // says why the daemon doesn't accept events; a standby is ready
	ReloadConfigAndPlans  func(context.Context) error // reloads the daemon's file and the plans
	MountedHandlers       MountedHandlers
	RequestReadTimeout    time.Duration // for reading a whole request; default: 1m
	Log                   *slog.Logger

	AllowedHosts   []string       // public names of this server; "*.example.com" matches all below it
	TrustedProxies []netip.Prefix // their X-Forwarded-For names the client

	RequiresLogin bool                 // for all reading, also without passwords
	ListSecrets   func() []EventSecret // optional; of equal secrets, the first counts
	OnWrongSecret func(kind string)    // optional; the kind is "token" or "password"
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
	s := &Server{cfg: cfg}
	mux := s.newMux()
	// The timeouts keep slow clients from exhausting connections: some handlers need no password.
	s.httpServer = &http.Server{Handler: withRecovery(mux), ReadHeaderTimeout: 10 * time.Second, ReadTimeout: cmp.Or(cfg.RequestReadTimeout, time.Minute), IdleTimeout: time.Minute, MaxHeaderBytes: 64 << 10}
	s.listener = &beforeFirstAcceptListener{Listener: listener, beforeFirstAccept: func() {
		password := s.withRequiredLogin(mux, newPasswordLimiter(cfg, s.httpServer.Handler))
		s.httpServer.Handler = s.withHostCheck(mux, s.withTokens(mux, newSecretLimiter(cfg), cfg.MountedHandlers.newPasswordHandlerWithExceptions(mux, password)))
	}}
	return s, nil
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

func (s *Server) newMux() *http.ServeMux {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(s.cfg.ServedMetricsRegistry, promhttp.HandlerOpts{Registry: s.cfg.ServedMetricsRegistry}))
	mux.HandleFunc("GET /-/healthy", s.handleHealthy)
	mux.HandleFunc("GET /-/ready", s.handleReady)
	mux.HandleFunc("POST /-/reload", s.handleReload)
	mux.HandleFunc("PUT /-/reload", s.handleReload)
	for _, mounted := range []map[string]http.Handler{s.cfg.MountedHandlers.PasswordProtectedHandlers, s.cfg.MountedHandlers.SelfAuthenticatingHandlers} {
		for pattern, h := range mounted {
			mux.Handle(pattern, h)
		}
	}
	return mux
}

func (s *Server) handleHealthy(w http.ResponseWriter, _ *http.Request) {
	if s.cfg.CheckHealthy != nil {
		if err := s.cfg.CheckHealthy(); err != nil {
			writeText(w, http.StatusServiceUnavailable, "not healthy: "+err.Error())
			return
		}
	}
	writeText(w, http.StatusOK, "healthy")
}

func (s *Server) handleReady(w http.ResponseWriter, _ *http.Request) {
	if err := s.cfg.CheckReady(); err != nil {
		writeText(w, http.StatusServiceUnavailable, "not ready: "+err.Error())
		return
	}
	writeText(w, http.StatusOK, "ready")
}

func (s *Server) handleReload(w http.ResponseWriter, r *http.Request) {
	if err := http.NewCrossOriginProtection().Check(r); err != nil {
		writeText(w, http.StatusForbidden, errCrossOrigin.Error())
		return
	}
	if err := s.cfg.ReloadConfigAndPlans(r.Context()); err != nil {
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
