package prometheus

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/api"
	v1 "github.com/prometheus/client_golang/api/prometheus/v1"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"github.com/bakewatch/bakewatch/integrations/prometheus/internal/cloudauth"
	"github.com/bakewatch/bakewatch/internal/outage"
	"github.com/bakewatch/bakewatch/rules"
)

// Source is a Prometheus server with its limits. It is safe for concurrent use.
type Source struct {
	name            string
	cfg             Config
	secretsToRedact []string
	prometheusAPI   v1.API
	apiClient       api.Client
	httpClient      *http.Client
	transport       *responseCheckingTransport
	outage          *outage.Tracker
	circuitBreaker  *circuitBreaker
	querySlots      slots
	rateLimiter     *rate.Limiter
	pacer           *pacer
	metrics         sourceMetrics

	isVictoriaMetrics func() bool
	configuredDialect dialect
	isMinimalUntil    atomic.Int64 // in Unix seconds; another server may take the address

	// These keep one query, or one kind of query, from delaying the others.
	slowQuerySlots, wideRangeSlots slots // their queries need one of querySlots too
	culprits                       *culpritList
	halvingBudget                  halvingBudget
	learnedLimits                  learnedLimits
	resultSizes                    *resultSizes
	recentLongestResponse          atomic.Int64 // a time.Duration
	native                         nativeMetrics
	age                            serverAge
}

// NewSource returns a source with the name in [prometheus.NAME]. It checks the configuration, but
// doesn't connect.
func NewSource(name string, cfg Config) (*Source, error) {
	s := &Source{name: name, cfg: cfg}
	if err := s.checkConfigAndCreateClients(); err != nil {
		return nil, fmt.Errorf("prometheus %q: %w", name, err)
	}
	s.outage = outage.NewTracker(s.cfg.Log.With("source", name), "Prometheus")
	s.circuitBreaker = newCircuitBreaker(s.outage)
	concurrency := s.cfg.MaxConcurrentQueries
	s.querySlots, s.slowQuerySlots, s.wideRangeSlots = newSlots(concurrency), newSlots(concurrency/2), newSlots(concurrency/4)
	s.culprits, s.learnedLimits.limitsByKey = &culpritList{culpritsByKey: map[culpritKey]culprit{}}, map[limitKey]learnedLimit{}
	s.rateLimiter = rate.NewLimiter(rate.Limit(s.cfg.MaxQueriesPerSecond), max(1, int(s.cfg.MaxQueriesPerSecond)))
	s.pacer, s.resultSizes = newPacer(concurrency), newResultSizes()
	s.metrics = newSourceMetrics(s)
	return s, nil
}

func (s *Source) checkConfigAndCreateClients() error {
	if err := s.cfg.applyDefaultsAndCheck(); err != nil {
		return err
	}
	s.secretsToRedact = s.cfg.secretsToRedact()
	if err := s.createHTTPClient(); err != nil {
		return err
	}
	cloudauth.Wrap(s.httpClient, s.cfg.CloudLogin)
	s.configuredDialect = findDialect(s.cfg)
	s.transport = &responseCheckingTransport{nextTransport: s.httpClient.Transport, maxBodyBytes: s.cfg.MaxResponseBytes, now: s.cfg.Now}
	defining := &histogramDefiningTransport{responseCheckingTransport: s.transport}
	s.httpClient.Transport, s.isVictoriaMetrics = dialectTransport{defining, s}, defining.isVictoriaMetrics.Load
	client, err := api.NewClient(api.Config{Address: s.cfg.URL, Client: s.httpClient})
	if err != nil {
		return s.redactError(unwrapURLError(err))
	}
	s.apiClient, s.prometheusAPI = client, v1.NewAPI(client)
	return nil
}

func (s *Source) createHTTPClient() error {
	if s.cfg.TransportOverride != nil {
		s.httpClient = &http.Client{Transport: s.cfg.TransportOverride}
		return nil
	}
	if err := s.cfg.HTTPClientConfig.Validate(); err != nil {
		return s.redactError(err)
	}
	client, err := newHTTPClient(s.cfg.HTTPClientConfig, "prometheus_"+s.name)
	if err != nil {
		return s.redactError(err)
	}
	KeepCredentialsAtServer(client, s.cfg.HTTPClientConfig)
	s.httpClient = client
	return nil
}

// Name returns the NAME in [prometheus.NAME].
func (s *Source) Name() string { return s.name }

// String returns the name and host, without secrets.
func (s *Source) String() string { return fmt.Sprintf("%q, %v", s.name, s.cfg) }

// ClockSkew returns how far the server's clock was at least ahead of ours (negative: behind) in its
// last response. It is 0 before the first response.
func (s *Source) ClockSkew() time.Duration { return time.Duration(s.transport.clockSkew.Load()) }

// Describe implements prometheus.Collector.
func (s *Source) Describe(ch chan<- *prometheus.Desc) { s.metrics.describe(ch) }

// Collect implements prometheus.Collector.
func (s *Source) Collect(ch chan<- prometheus.Metric) { s.metrics.collect(ch) }

type apiCallFunc func(context.Context) (v1.Warnings, error)

// queryWithinLimits sends a request within the limits.
func (s *Source) queryWithinLimits(ctx context.Context, of priority, request apiCallFunc) *rules.QueryError {
	if of == priorityPast {
		release, failed := s.waitForTurnOfPast(ctx)
		defer release()
		if failed != nil {
			s.metrics.countQuery(failed)
			return failed
		}
	}
	if failed := s.acquireQuerySlotAndWaitForLimits(ctx); failed != nil {
		s.metrics.countQuery(failed)
		return failed
	}
	defer s.releaseQuerySlot()
	sentAt := time.Now()
	failed := s.sendRequestAndCountIt(ctx, request)
	s.pacer.record(of, time.Since(sentAt), failed)
	s.circuitBreaker.recordQueryResult(failed)
	return failed
}

// acquireQuerySlotAndWaitForLimits waits until the limits and the circuit breaker allow a query. It needs a free
// slot first, so that few queries are sent to a server that has just failed.
func (s *Source) acquireQuerySlotAndWaitForLimits(ctx context.Context) *rules.QueryError {
	if !s.querySlots.acquire(ctx) {
		return newQueryNotSentError(ctx)
	}
	failed := s.pacer.presentPause.waitOut(ctx)
	if failed == nil {
		failed = s.circuitBreaker.runDueProbeAndCheckAllowed(ctx, s.probeServer)
	}
	if failed == nil && s.rateLimiter.Wait(ctx) != nil {
		failed = newQueryNotSentError(ctx)
	}
	if failed != nil {
		s.releaseQuerySlot()
	}
	return failed
}

func (s *Source) releaseQuerySlot() { s.querySlots.release() }

// MeasureClockSkew asks the server and returns its ClockSkew, or false if it doesn't answer.
func (s *Source) MeasureClockSkew(ctx context.Context) (time.Duration, bool) {
	failed := s.probeServer(ctx)
	return s.ClockSkew(), failed == nil || failed.Reason == rules.QueryServerClockSkewed
}

// probeServer sends a trivial query.
func (s *Source) probeServer(ctx context.Context) *rules.QueryError {
	return s.sendRequestAndCountIt(ctx, func(ctx context.Context) (v1.Warnings, error) {
		_, warnings, _, err := s.prometheusAPI.Query(ctx, "vector(1)", time.Now(), s.timeoutOption())
		return warnings, err
	})
}

func (s *Source) timeoutOption() v1.Option { return v1.WithTimeout(s.timeoutForServer()) }

// timeoutForServer is rounded up, because Prometheus rejects
// fractions such as "1.5s".
func (s *Source) timeoutForServer() time.Duration {
	unit := time.Second
	if s.cfg.QueryTimeout < time.Second {
		unit = time.Millisecond
	}
	return (s.cfg.QueryTimeout + unit - 1).Truncate(unit)
}

func (s *Source) sendRequestAndCountIt(ctx context.Context, request apiCallFunc) *rules.QueryError {
	queryCtx, cancel := context.WithTimeout(ctx, s.cfg.QueryTimeout)
	defer cancel()
	startedAt := time.Now()
	warnings, err := request(queryCtx)
	if s.learnMinimalDialect(queryCtx, err) {
		warnings, err = request(queryCtx)
	}
	var failed *rules.QueryError
	switch {
	case err == nil:
		failed = s.checkSkewAndWarnings(warnings)
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		failed = rules.NewQueryError(rules.QueryTimedOut, "timeout: no response before the deadline of the evaluation")
	default:
		failed = s.redactAndClassifyError(err)
		// A timeout may be due to one slow query, so only the breaker's probe can blame the server for it.
		if isServerFault(failed.Reason) && failed.Reason != rules.QueryTimedOut {
			failed.Err = s.outage.Blame(failed.Err)
		}
	}
	s.metrics.queryDuration.Observe(time.Since(startedAt).Seconds())
	s.metrics.countQuery(failed)
	return failed
}
