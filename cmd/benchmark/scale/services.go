package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync"
	"time"
)

// targetCount spreads the scrapes over the interval.
const targetCount = 20

// services serves the metrics of all services, and takes their rollbacks. Version 2 runs beside version 1, or
// instead of it, once it is deployed. By default each has one instance with nine series and 20 requests a second.
type services struct {
	count, pods int
	compute     func(startedAt time.Time, age, brokenFor time.Duration) []seriesValue
	startedAt   time.Time
	server      *httptest.Server

	mu               sync.Mutex
	deployedAt       time.Time
	isVersion1Gone   bool
	brokenAt         map[string]time.Time
	brokenScrapes    map[string][]time.Time // when each scrape of a broken service began
	rollbackCalledAt map[string]time.Time
}

func serviceName(i int) string { return fmt.Sprintf("service-%05d", i) }

func startServices(o options) *services {
	s := &services{count: o.watchCount, pods: 1, compute: computeSeries, startedAt: time.Now().Add(-o.history), brokenAt: map[string]time.Time{}, brokenScrapes: map[string][]time.Time{}, rollbackCalledAt: map[string]time.Time{}}
	if o.isRealistic {
		s.pods, s.compute = realisticPods, computeRealisticSeries
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /metrics/{target}", s.serveMetrics)
	mux.HandleFunc("POST /rollback", s.recordRollback)
	s.server = httptest.NewServer(mux)
	return s
}

func (s *services) deployAll(stopsVersion1 bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.deployedAt, s.isVersion1Gone = time.Now(), stopsVersion1
}

// breakVersion makes half of the new version's requests fail.
func (s *services) breakVersion(service string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.brokenAt[service] = time.Now()
}

func (s *services) recordRollback(w http.ResponseWriter, r *http.Request) {
	var request struct{ Service string }
	if err := json.NewDecoder(r.Body).Decode(&request); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rollbackCalledAt[request.Service] = time.Now()
}

func (s *services) rollbackCount() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.rollbackCalledAt)
}

func (s *services) serveMetrics(w http.ResponseWriter, r *http.Request) {
	target, _ := strconv.Atoi(r.PathValue("target"))
	out, now := bufio.NewWriterSize(w, 64<<10), time.Now()
	for i := target; i < s.count; i += targetCount {
		name, brokenFor := serviceName(i), time.Duration(0)
		s.mu.Lock()
		deployedAt, isVersion1Gone := s.deployedAt, s.isVersion1Gone
		if since, isBroken := s.brokenAt[name]; isBroken && now.After(since) {
			brokenFor, s.brokenScrapes[name] = now.Sub(since), append(s.brokenScrapes[name], now)
		}
		s.mu.Unlock()
		if !isVersion1Gone {
			s.writePods(out, name, "1", s.compute(s.startedAt, now.Sub(s.startedAt), 0))
		}
		if !deployedAt.IsZero() && now.After(deployedAt) {
			s.writePods(out, name, "2", s.compute(deployedAt, now.Sub(deployedAt), brokenFor))
		}
	}
	_ = out.Flush() // Prometheus reports a failed scrape
}

// seriesValue is a series of an instance. It has at most one label besides its route.
type seriesValue struct {
	metric, route, label, labelValue string
	value                            float64
}

func computeSeries(_ time.Time, age, brokenFor time.Duration) []seriesValue {
	requests := math.Floor(20 * age.Seconds())
	failed := math.Floor(requests/1000) + math.Floor(10*brokenFor.Seconds())
	return []seriesValue{
		{"http_requests_total", "", "code", "200", requests - failed},
		{"http_requests_total", "", "code", "500", failed},
		{"http_request_duration_seconds_bucket", "", "le", "0.1", requests - math.Floor(requests/20)},
		{"http_request_duration_seconds_bucket", "", "le", "0.5", requests - math.Floor(requests/1000)},
		{"http_request_duration_seconds_bucket", "", "le", "+Inf", requests},
		{metric: "http_request_duration_seconds_count", value: requests},
		{metric: "restarts_total"},
		{metric: "ready", value: 1},
		{metric: "memory_ratio", value: 0.4},
	}
}

func podName(service, version string, pod int) string {
	return service + "-" + version + "-" + strconv.Itoa(pod)
}

func (s *services) writePods(out *bufio.Writer, service, version string, all []seriesValue) {
	for pod := range s.pods {
		writeInstance(out, `{job="`+service+`",version="`+version+`",instance="`+podName(service, version, pod)+`"`, all)
	}
}

func writeInstance(out *bufio.Writer, target string, all []seriesValue) {
	for _, series := range all {
		line := append(append(out.AvailableBuffer(), series.metric...), target...)
		if series.route != "" {
			line = append(line, `,path="`+series.route+`"`...)
		}
		if series.label != "" {
			line = append(line, ","+series.label+`="`+series.labelValue+`"`...)
		}
		_, _ = out.Write(append(strconv.AppendFloat(append(line, "} "...), series.value, 'f', -1, 64), '\n'))
	}
}
