package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"time"
)

// startProxy lets the daemon lose Prometheus, which goes on scraping. Only runs with an outage pay for its CPU.
func (r *run) startProxy() *httptest.Server {
	target, _ := url.Parse(r.prometheus.url)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	return httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		if r.isProxyDown.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		proxy.ServeHTTP(w, request)
	}))
}

func (r *run) loseServerAndPrintRecovery(ctx context.Context) error {
	r.isProxyDown.Store(true)
	if err := sleep(ctx, r.outage); err != nil {
		return err
	}
	r.isProxyDown.Store(false)
	err := r.printRecovery(ctx, "outage")
	r.journal.mu.Lock()
	defer r.journal.mu.Unlock()
	fmt.Printf("pages: count=%d\n", r.journal.pageCount)
	return err
}

func (r *run) restartAndPrintRecovery(ctx context.Context, folder string) error {
	r.daemon.stop()
	daemon, err := r.startDaemon(ctx, folder, r.plan(), r.watchCount)
	if err != nil {
		return err
	}
	r.daemon = daemon
	return r.printRecovery(ctx, "restart")
}

// printRecovery ends when every rule is up to date again.
func (r *run) printRecovery(ctx context.Context, name string) error {
	first, err := r.takeSnapshot(ctx)
	if err != nil {
		return err
	}
	last, mostMB, half := first, 0.0, time.Duration(0)
	errBehind := waitUntil(ctx, "no watch is behind or blind", time.Hour, func() bool {
		last, err = r.takeSnapshot(ctx)
		mostMB = max(mostMB, last.daemon.residentMB())
		open, waiting := last.daemon.sum("bakewatch_watches "), last.daemon.sum("bakewatch_watches_behind ")+last.daemon.sum("bakewatch_watches_blind ")
		if half == 0 && 2*waiting < open {
			half = last.at.Sub(first.at)
		}
		return err != nil || open > 0 && waiting == 0
	})
	if r.services.rollbackCount() > r.breakCount {
		err = errors.New("a healthy version was rolled back")
	}
	if err := errors.Join(err, errBehind); err != nil {
		return err
	}
	fmt.Printf("%s: watches=%d half_of_watches_s=%.0f all_rules_evaluated_s=%.0f %s\n", name, r.watchCount, half.Seconds(), last.at.Sub(first.at).Seconds(), last.describeWorkSince(first, mostMB))
	return nil
}
