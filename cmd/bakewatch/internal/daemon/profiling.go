package daemon

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/pprof"
	"net/url"
	"time"

	"github.com/bakewatch/bakewatch/integrations/web"
)

// This file serves Go's profiles. They cost CPU, so they get a loopback address of their own.

const profilingHeaderTimeout = 10 * time.Second

// profilingServer serves /debug/pprof/ until it is closed.
type profilingServer struct {
	Address string // with the port that it got

	http    *http.Server
	stopped chan struct{}
}

// startProfilingServer listens on the address, which the config has checked.
func startProfilingServer(ctx context.Context, address string, door web.ServerConfig) (*profilingServer, error) {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if err != nil {
		return nil, fmt.Errorf("pprof_listen in [http]: %w", err)
	}
	s := &profilingServer{
		Address: listener.Addr().String(),
		http:    &http.Server{Handler: requireLocalHost(web.GuardProfiles(door, newProfilingRoutes())), ReadHeaderTimeout: profilingHeaderTimeout},
		stopped: make(chan struct{}),
	}
	go func() {
		defer close(s.stopped)
		_ = s.http.Serve(listener) // the watches go on without profiles
	}()
	return s, nil
}

// Close also ends the profiles that are being taken.
func (s *profilingServer) Close() {
	_ = s.http.Close()
	<-s.stopped
}

func newProfilingRoutes() http.Handler {
	routes := http.NewServeMux()
	routes.HandleFunc("/debug/pprof/", pprof.Index)
	routes.HandleFunc("/debug/pprof/cmdline", pprof.Cmdline)
	routes.HandleFunc("/debug/pprof/profile", pprof.Profile)
	routes.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
	routes.HandleFunc("/debug/pprof/trace", pprof.Trace)
	return routes
}

// requireLocalHost keeps out a web page whose own name resolves to this machine.
func requireLocalHost(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := (&url.URL{Host: r.Host}).Hostname()
		if host != "localhost" && !net.ParseIP(host).IsLoopback() {
			http.Error(w, "ask for profiles at localhost or 127.0.0.1", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}
