package life

import (
	"fmt"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
)

// layout says which routes a service has besides its main one.
type layout uint8

const (
	oneRoute layout = iota
	smallRoute
	slowRoute
	smallTenant
	manyRoutes
)

type route struct {
	path, tenant   string
	share, slower  float64 // the first is of the main route's requests
	lacksHistogram bool
}

var otherRoutes = map[layout][]route{
	smallRoute:  {{path: "/pay", share: 0.005}},
	slowRoute:   {{path: "/report", share: 0.02, slower: 9}},
	smallTenant: {{path: "/orders", tenant: "acme", share: 0.005}},
	manyRoutes:  listManyRoutes(),
}

// listManyRoutes leaves out their histograms, which would triple the time of the slowest world.
func listManyRoutes() (all []route) {
	for rank := 2; rank <= 200; rank++ {
		all = append(all, route{path: fmt.Sprint("/route-", rank), share: 1 / float64(rank), lacksHistogram: true})
	}
	return all
}

func (s *scene) serveRoutes(p *pod, t int, demand float64, c change) {
	if t < p.routed.from+p.coldFor {
		c.slower += 8
	}
	s.count(p, &p.counters[0], t, s.random.Poisson(demand), c)
	for i, r := range otherRoutes[s.layout] {
		own := c
		own.failing, own.slower = c.failing+c.routeFailing, c.slower+r.slower
		s.count(p, &p.counters[1+i], t, s.random.Poisson(demand*r.share*(1+c.routeGrowth)), own)
	}
}

func (p *pod) addRouteSeries(s *scene, r route) {
	version := p.version
	if s.lacksVersions {
		version = ""
	}
	add := func(metric, path string, more ...string) {
		p.addOneSeries(s, metric, append(more, "version", version, "path", path, "tenant", r.tenant)...)
	}
	for _, code := range []string{"200", "500", "404"} {
		add("http_requests_total", r.path, "code", code)
	}
	for _, code := range []string{"200", "503"} {
		add("http_requests_total", "/readyz", "code", code)
	}
	if r.lacksHistogram {
		p.series = append(p.series, make([]*harness.Series, len(counters{})-observed)...)
		return
	}
	add("http_request_duration_seconds_count", r.path)
	add("http_request_duration_seconds_sum", r.path)
	for _, b := range buckets {
		add("http_request_duration_seconds_bucket", r.path, "le", b.edge)
	}
}
