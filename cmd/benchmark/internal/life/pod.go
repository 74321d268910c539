package life

import (
	"slices"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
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
	seconds
	firstBucket
)

var buckets = [...]struct {
	edge   string
	beyond float64 // of the requests that are beyond the edge before
	mean   float64 // in seconds
}{{"0.1", 0.1, 0.03}, {"0.5", 0.06, 0.25}, {"+Inf", 0, 1}}

type counters [firstBucket + len(buckets)]float64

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
	coldFor        int     // it is slow for so long
	leak           float64 // bytes a second

	startedAt      int
	counters       []counters        // by route, the main one first
	isListed, isUp bool              // at the last scrape
	series         []*harness.Series // up, the start time, CPU, memory, the counters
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
			clear(p.counters)
		}
	}
}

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
	up := 0.0
	if p.isUp {
		up = 1
	}
	if p.series[0].Write(t, up, p.isListed); !p.isUp && !wasUp {
		return
	}
	for i, v := range p.readProcess(s, t) {
		p.series[1+i].Write(t, v, p.isUp && !s.lacksStartTimes)
	}
	next := p.series[1+len(processMetrics):]
	for route, c := range p.counters {
		for i, count := range c {
			if isProbe := i == probesPassed || i == probesFailed; next[i] != nil && (route == 0 || !isProbe) {
				next[i].Write(t, count, p.isUp && c[min(i, observed)] > 0)
			}
		}
		next = next[len(c):]
	}
}

var processMetrics = [...]string{"process_start_time_seconds", "process_cpu_seconds_total", "process_resident_memory_bytes"}

func (p *pod) readProcess(s *scene, t int) [len(processMetrics)]float64 {
	age := float64(t - p.startedAt)
	cpu, memory := age/100, 200e6+20e6*s.random.Float64()+p.leak*age
	for _, c := range p.counters {
		cpu += c[observed] / 100
	}
	if s.heapGrows {
		memory += 600e6 * min(1, age/hour)
	}
	return [...]float64{float64(harness.TimeOf(p.startedAt).Unix()), cpu, memory}
}

func (p *pod) addOneSeries(s *scene, metric string, more ...string) {
	p.series = append(p.series, s.store.FindOrAdd(append(more, "__name__", metric, "job", p.job, "instance", p.name+p.port, "pod", p.name, "node", p.node)...))
}

func (p *pod) addSeries(s *scene) {
	first := route{path: "/orders"}
	switch {
	case s.lacksRoutes:
		first.path = ""
	case s.hasRawPaths:
		first.path += "/" + p.name
	case s.layout == smallTenant:
		first.tenant = "large"
	}
	p.addOneSeries(s, "up")
	for _, metric := range processMetrics {
		p.addOneSeries(s, metric)
	}
	p.addRouteSeries(s, first)
	for _, r := range otherRoutes[s.layout] {
		p.addRouteSeries(s, r)
	}
}
