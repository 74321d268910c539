package life

import (
	"math"
	"slices"

	"github.com/prometheus/prometheus/model/value"
)

// span is in seconds since the deployment, like all times of a scene.
type span struct{ from, until int }

const (
	minute  = 60
	hour    = 60 * minute
	day     = 24 * hour
	forever = 100 * day
)

var always = span{-forever, forever}

func (s span) has(t int) bool { return t >= s.from && t < s.until }

// The counters of a process. The buckets follow them.
const (
	succeeded = iota
	failed
	refused
	probesPassed
	probesFailed
	observed
	firstBucket
)

var buckets = [...]struct {
	edge   string
	beyond float64 // of the requests that are beyond the edge before
}{{"0.1", 0.1}, {"0.5", 0.06}, {"+Inf", 0}}

// pod is one target of Prometheus.
type pod struct {
	job, name, port, node, version string
	phase                          int // when it is scraped within an interval

	listed, routed span   // by service discovery, and by the router
	down           []span // a process starts at the end of each
	unscraped      span   // it runs, but scrapes fail
	stuck          span   // it finishes only stuckShare of its users' requests
	stuckShare     float64
	isSidecar      bool

	startedAt      int
	counters       [firstBucket + len(buckets)]float64
	isListed, isUp bool      // at the last scrape
	series         []*series // up, the start time, the counters
}

func (p *pod) runs(t int) bool {
	return p.listed.has(t) && !slices.ContainsFunc(p.down, func(s span) bool { return s.has(t) })
}

func (p *pod) getsUsers(t int) bool { return p.routed.has(t) && p.runs(t) }

// end takes it from the router first.
func (p *pod) end(t int) { p.routed.until, p.listed.until = t, t+10 }

// restart begins the counters again if a process has started since the last call.
func (p *pod) restart(t int) {
	for _, s := range p.down {
		if s.until <= t && s.until > p.startedAt {
			p.startedAt = s.until
			clear(p.counters[:])
		}
	}
}

var stale = math.Float64frombits(value.StaleNaN)

// scrape ends series as Prometheus does. As in client libraries, a counter has no series until it has counted.
func (p *pod) scrape(s *scene, t int) {
	wasListed, wasUp := p.isListed, p.isUp
	p.isListed, p.isUp = p.listed.has(t), p.runs(t) && !p.unscraped.has(t)
	if !p.isListed && !wasListed {
		return
	}
	if p.series == nil {
		p.addSeries(s)
	}
	write := func(to *series, v float64, exists bool) {
		if exists {
			to.add(t, v)
		} else if len(to.own)+len(to.past) > 0 {
			to.add(t, stale)
		}
	}
	up := 0.0
	if p.isUp {
		up = 1
	}
	if write(p.series[0], up, p.isListed); !p.isUp && !wasUp {
		return
	}
	write(p.series[1], float64(timeOf(p.startedAt).Unix()), p.isUp && !s.lacksStartTimes)
	for i, count := range p.counters {
		write(p.series[2+i], count, p.isUp && p.counters[min(i, observed)] > 0)
	}
}

func (p *pod) addSeries(s *scene) {
	add := func(metric string, more ...string) {
		p.series = append(p.series, s.store.findOrAdd(append(more, "__name__", metric, "job", p.job, "instance", p.name+p.port, "pod", p.name, "node", p.node)...))
	}
	version, path := p.version, "/orders"
	if s.lacksVersions {
		version = ""
	}
	switch {
	case s.lacksRoutes:
		path = ""
	case s.hasRawPaths:
		path += "/" + p.name
	}
	add("up")
	add("process_start_time_seconds")
	for _, code := range []string{"200", "500", "404"} {
		add("http_requests_total", "version", version, "path", path, "code", code)
	}
	for _, code := range []string{"200", "503"} {
		add("http_requests_total", "version", version, "path", "/readyz", "code", code)
	}
	add("http_request_duration_seconds_count", "version", version, "path", path)
	for _, b := range buckets {
		add("http_request_duration_seconds_bucket", "version", version, "path", path, "le", b.edge)
	}
}
