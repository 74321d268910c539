package draw

import (
	"cmp"
	"fmt"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
)

// target counts the requests of an instance, and is scraped.
type target struct {
	*instance
	service service
	label   string // of its version
	store   *harness.Store
	dice    dice
	phase   int     // when it is scraped within an interval
	speed   float64 // hosts differ a little

	startedAt     int
	gap           span // of the whole server
	wasListed     bool
	up, startTime *harness.Series
	handlers      []*handler
	counters      map[*harness.Series]*counter

	// For peers: all requests but probes, until now and until the last scrape.
	served, scraped requestCounts

	usageChanges                []func(*usage)
	memory, handles, maxHandles *harness.Series
}

// counter has no series until it has counted, as in client libraries.
type counter struct {
	value              float64
	exists, wasScraped bool
}

func (c *counter) add(v float64) {
	c.value += v
	c.exists = true
}

// handler has the counters of a route. Without labels, handlers share them.
type handler struct {
	route            *route
	isNew            bool
	answered, failed *counter
	count, sum       *counter
	buckets          []*counter
}

func (w *world) newTarget(i *instance, s service, store *harness.Store) *target {
	host := newDice(w.seed, i.name)
	p := &target{
		instance: i, service: s, store: store, dice: newDice(w.seed, i.name+i.version),
		phase: host.seconds(0, scrapeInterval-tick), speed: host.size(0.9, 1.1),
		startedAt: -forever, counters: map[*harness.Series]*counter{}, usageChanges: w.usageChanges, gap: w.unscraped,
	}
	p.label = i.version
	if i.job == watched {
		p.label = cmp.Or(w.labels[i.version], i.version)
	}
	p.up, p.startTime = p.findSeries("up"), p.findSeries("process_start_time_seconds")
	p.memory = p.findSeries("process_resident_memory_bytes")
	p.handles, p.maxHandles = p.findSeries("process_open_fds"), p.findSeries("process_max_fds")
	return p
}

func (p *target) findSeries(metric string, labels ...string) *harness.Series {
	port := ":80"
	if p.isSidecar {
		port = ":15090"
	}
	return p.store.FindOrAdd(append(labels, "__name__", metric, "job", p.job, "instance", p.name+port, "pod", p.name, "node", "host-of-"+p.name)...)
}

func (p *target) findCounter(f flow, metric string, labels ...string) *counter {
	switch {
	case p.service.isWorker:
		metric, labels = asSidekiq(metric, labels)
		labels = append(labels, "worker", f.route.path)
	case p.service.hasRawPaths && f.route == mainRoute:
		labels = append(labels, "path", f.route.path+"/"+p.name)
	case p.service.hasRoutes:
		labels = append(labels, "path", f.route.path, "tenant", f.route.tenant)
	}
	switch {
	case !p.service.hasVersions:
	case starts(p.service):
		labels = append(labels, "version", p.label)
	case f.isNew:
		labels = append(labels, "cohort", "on")
	default:
		labels = append(labels, "cohort", "off")
	}
	series := p.findSeries(metric, labels...)
	if p.counters[series] == nil {
		p.counters[series] = &counter{}
	}
	return p.counters[series]
}

func (p *target) findHandler(f flow) *handler {
	for _, h := range p.handlers {
		if h.route == f.route && h.isNew == f.isNew {
			return h
		}
	}
	h := &handler{
		route: f.route, isNew: f.isNew,
		answered: p.findCounter(f, "http_requests_total", "code", f.route.status),
		failed:   p.findCounter(f, "http_requests_total", "code", "500"),
		count:    p.findCounter(f, "http_request_duration_seconds_count"),
		sum:      p.findCounter(f, "http_request_duration_seconds_sum"),
	}
	for _, edge := range harness.Edges {
		h.buckets = append(h.buckets, p.findCounter(f, "http_request_duration_seconds_bucket", "le", fmt.Sprint(edge)))
	}
	p.handlers = append(p.handlers, h)
	return h
}

func (p *target) count(f flow) {
	var requests int
	switch {
	case f.rate == 0, f.route.isProbe && p.service.isWorker:
	case !f.route.isProbe:
		requests = p.dice.Poisson(f.rate * tick)
		f.suffer(trouble{failing: p.service.usualErrors})
	case f.rate*tick >= 1:
		requests = int(f.rate * tick)
	case (f.t-p.phase)%int(1/f.rate) == 0:
		requests = 1
	}
	if requests == 0 {
		return
	}
	h, failed := p.findHandler(f), p.dice.Binomial(requests, f.failing)
	if failed > 0 {
		h.failed.add(float64(failed))
		if p.service.isWorker {
			h.answered.add(float64(failed))
		}
	}
	refused := p.dice.Binomial(requests-failed, f.refused)
	if refused > 0 {
		p.findCounter(f, "http_requests_total", "code", f.refusal).add(float64(refused))
	}
	if failed+refused < requests {
		h.answered.add(float64(requests - failed - refused))
	}
	if !f.route.isProbe || !p.service.hasRoutes {
		drawn := harness.DrawDurations(p.dice.RandomStream, requests, p.service.medianOf(f.route)*f.slowness/p.speed, f.delay)
		h.observe(requests, drawn)
		if !f.route.isProbe {
			p.served.add(requestCounts{total: float64(requests), failed: float64(failed), buckets: drawn.Buckets})
		}
	}
}

func (h *handler) observe(requests int, drawn harness.Durations) {
	h.count.add(float64(requests))
	h.sum.add(drawn.Seconds)
	for i, bucket := range h.buckets {
		bucket.add(drawn.Buckets[i])
	}
}

func oneIf(is bool) float64 {
	if is {
		return 1
	}
	return 0
}

// advance starts a process, and scrapes it, if it is time for that.
func (p *target) advance(t int) {
	for _, gap := range p.down {
		if gap.until <= t && gap.until > p.startedAt {
			p.startedAt = gap.until
			for _, c := range p.counters {
				c.value, c.exists = 0, false
			}
		}
	}
	if (t-p.phase)%scrapeInterval == 0 && !p.gap.has(t) && (p.wasListed || p.listed.has(t)) {
		p.scrape(t)
	}
}

func (p *target) scrape(t int) {
	isUp := p.runs(t) && !p.unscraped.has(t)
	if isUp {
		p.scraped = p.served
	}
	p.wasListed = p.listed.has(t)
	p.up.Write(t, oneIf(isUp), p.wasListed)
	p.startTime.Write(t, float64(harness.TimeOf(p.startedAt).Unix()), isUp && !p.service.lacksStartTimes)
	if p.service.memory > 0 {
		u := p.drawUsage(t)
		p.memory.Write(t, u.memory*p.service.memory, isUp)
		p.handles.Write(t, u.handles, isUp)
		p.maxHandles.Write(t, maxHandles, isUp)
	}
	for series, c := range p.counters {
		exists := isUp && c.exists
		if exists || c.wasScraped {
			series.Write(t, c.value, exists)
		}
		c.wasScraped = exists
	}
}
