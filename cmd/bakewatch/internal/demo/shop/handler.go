package shop

import (
	"encoding/json"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// latencyBuckets are in seconds.
var latencyBuckets = []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5}

// shopHandler serves one process of the shop. Its metrics start at zero.
type shopHandler struct {
	shopVersion
	slowResponseTime time.Duration
	shopHasOutage    *atomic.Bool
	appLog           *slog.Logger
	requestCount     atomic.Uint64
	crashedCh        chan struct{} // closed when the process crashes
}

// newMux serves the shop at / and its metrics at /metrics. The process can't count its own
// restarts.
func (p *shopHandler) newMux(service string, restarts func() float64) http.Handler {
	registry := prometheus.NewRegistry()
	named := prometheus.WrapRegistererWith(prometheus.Labels{"service": service, "version": p.name}, registry)
	requests := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "http_requests_total", Help: "Requests by status code.",
	}, []string{"code", "method", "handler"})
	duration := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "http_request_duration_seconds", Help: "Response times.", Buckets: latencyBuckets,
	}, []string{"code", "method", "handler"})
	findings := prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "shop_scan_findings", Help: "Vulnerabilities found by the last scan of this version.",
	}, []string{"severity"})
	scanned := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "shop_scan_timestamp_seconds", Help: "Time of the last scan of this version.",
	})
	build := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "shop_build_info", Help: "Always 1, with the version as a label.",
	})
	named.MustRegister(requests, duration, findings, scanned, build, prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "shop_restarts_total", Help: "Restarts after a crash.",
	}, restarts))

	findings.WithLabelValues("critical").Set(p.behavior.criticalVulnerabilityCount())
	findings.WithLabelValues("high").Set(0)
	scanned.Set(float64(p.vulnerabilityScannedAt.UnixMilli()) / 1000)
	build.Set(1)
	requests.WithLabelValues("200", "get", "") // start at 0, so that the first request is an increase
	requests.WithLabelValues("500", "get", "")

	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	handle := func(pattern, name string) {
		labels := prometheus.Labels{"handler": name}
		mux.Handle(pattern, promhttp.InstrumentHandlerCounter(requests.MustCurryWith(labels),
			promhttp.InstrumentHandlerDuration(duration.MustCurryWith(labels), http.HandlerFunc(p.serveShopPage))))
	}
	handle("GET /{$}", "") // as a service without a route label
	for _, r := range append([]route{payRoute}, browsingRoutes...) {
		handle(r.method+" "+r.path, r.path)
	}
	return p.abortAfterCrash(mux)
}

// abortAfterCrash covers the moment between a crash and the closing of the process's connections.
func (p *shopHandler) abortAfterCrash(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-p.crashedCh:
			panic(http.ErrAbortHandler)
		default:
			next.ServeHTTP(w, r)
		}
	})
}

func (p *shopHandler) serveShopPage(w http.ResponseWriter, r *http.Request) {
	n := p.requestCount.Add(1)
	if p.behavior.crashesAtRequest(n) {
		p.logError(n, "panic", "assignment to entry in nil map")
		close(p.crashedCh)
		panic(http.ErrAbortHandler)
	}
	if p.behavior == BehaviorHang {
		<-r.Context().Done()
		panic(http.ErrAbortHandler) // returning would count as a response
	}
	select {
	case <-r.Context().Done():
		return
	case <-time.After(p.behavior.responseTimeOfRequest(n, p.slowResponseTime)):
	}
	if n%requestsPerOldError == 0 {
		p.logError(n, "no recommendations", "context deadline exceeded")
	}
	if p.behavior == BehaviorRoute && r.URL.Path == payRoute.path {
		p.logError(n, "payment failed", "the till is closed")
		http.Error(w, "the till is closed", http.StatusServiceUnavailable)
		return
	}
	if cause := p.findCauseOfFailure(n, r.URL.Query().Has("coupon")); cause != "" {
		p.logError(n, "query failed", cause)
		http.Error(w, "out of stock photos", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(map[string]any{"version": p.name, "articles": []string{"bread", "rolls", "cake"}})
}
