package metrics

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/bakewatch/bakewatch/rules"
)

const (
	// maxExportedCosts keeps 10,000 watches from adding 40,000 series. Only the costliest services are of interest.
	maxExportedCosts = 100
	// costLifetime makes room for the services that are watched now.
	costLifetime = time.Hour
)

var (
	costLabels  = []string{"service", "environment", "period"}
	queriesDesc = prometheus.NewDesc("bakewatch_service_queries_total", "Queries about a service's present or past, before merging. For the 100 services with the most samples.", costLabels, nil)
	samplesDesc = prometheus.NewDesc("bakewatch_service_samples_total", "Samples in the answers about a service's present or past. For the 100 services with the most.", costLabels, nil)
)

// costs counts what is read for each service.
type costs struct {
	now    func() time.Time
	mu     sync.Mutex
	byLane map[rules.LaneID]*serviceCost
}

type serviceCost struct {
	lane          rules.LaneID
	present, past reads
	readAt        time.Time
}

type reads struct{ queries, samples int }

func (r *reads) add(queries, samples int) {
	r.queries += queries
	r.samples += samples
}

func newCosts(r prometheus.Registerer, now func() time.Time) *costs {
	c := &costs{now: now, byLane: map[rules.LaneID]*serviceCost{}}
	r.MustRegister(c)
	return c
}

// CountPresentRead is called by the loop.
func (c *costs) CountPresentRead(service, environment string, queries, samples int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.touch(service, environment).present.add(queries, samples)
}

// CountPastRead is called by the loop.
func (c *costs) CountPastRead(service, environment string, queries, samples int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.touch(service, environment).past.add(queries, samples)
}

func (c *costs) touch(service, environment string) *serviceCost {
	lane := rules.LaneID{Service: service, Environment: environment}
	cost := c.byLane[lane]
	if cost == nil {
		cost = &serviceCost{lane: lane}
		c.byLane[lane] = cost
	}
	cost.readAt = c.now()
	return cost
}

// Describe implements prometheus.Collector.
func (*costs) Describe(ch chan<- *prometheus.Desc) {
	ch <- queriesDesc
	ch <- samplesDesc
}

// Collect implements prometheus.Collector.
func (c *costs) Collect(ch chan<- prometheus.Metric) {
	all := c.dropOldAndCopy()
	slices.SortFunc(all, func(a, b serviceCost) int {
		bySamples := cmp.Compare(b.present.samples+b.past.samples, a.present.samples+a.past.samples)
		return cmp.Or(bySamples, cmp.Compare(a.lane.Service, b.lane.Service), cmp.Compare(a.lane.Environment, b.lane.Environment))
	})
	for _, cost := range all[:min(len(all), maxExportedCosts)] {
		for period, r := range map[string]reads{"present": cost.present, "past": cost.past} {
			ch <- prometheus.MustNewConstMetric(queriesDesc, prometheus.CounterValue, float64(r.queries), cost.lane.Service, cost.lane.Environment, period)
			ch <- prometheus.MustNewConstMetric(samplesDesc, prometheus.CounterValue, float64(r.samples), cost.lane.Service, cost.lane.Environment, period)
		}
	}
}

func (c *costs) dropOldAndCopy() (all []serviceCost) {
	c.mu.Lock()
	defer c.mu.Unlock()
	oldest := c.now().Add(-costLifetime)
	maps.DeleteFunc(c.byLane, func(_ rules.LaneID, cost *serviceCost) bool { return cost.readAt.Before(oldest) })
	for _, cost := range c.byLane {
		all = append(all, *cost)
	}
	return all
}
