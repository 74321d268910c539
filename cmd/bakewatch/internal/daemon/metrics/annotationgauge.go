package metrics

import (
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/bakewatch/bakewatch/rules"
)

// The labels come from events, so the series are limited in number and age. Prometheus keeps the past.
const (
	maxAnnotationSeries = 1000
	maxAnnotationAge    = time.Hour
)

// annotationGauge exports when something recently happened to a version. Grafana draws the value as an annotation.
type annotationGauge struct {
	desc   *prometheus.Desc
	recent *lru.Cache[versionInLane, annotation]
}

type versionInLane struct {
	lane    rules.LaneID
	version string
}

type annotation struct {
	metric     prometheus.Metric
	recordedAt time.Time
}

func newAnnotationGauge(r prometheus.Registerer, name, help string) *annotationGauge {
	recent, _ := lru.New[versionInLane, annotation](maxAnnotationSeries) // fails only for a size below 1
	g := &annotationGauge{prometheus.NewDesc(name, help, []string{"environment", "service", "flag", "version"}, nil), recent}
	r.MustRegister(g)
	return g
}

// recordTime skips labels that Prometheus refuses, because they would fail the whole scrape.
func (g *annotationGauge) recordTime(lane rules.LaneID, version string, at time.Time) {
	metric, err := prometheus.NewConstMetric(g.desc, prometheus.GaugeValue, float64(at.Unix()), lane.Environment, lane.Service, lane.FeatureFlag, version)
	if err == nil {
		g.recent.Add(versionInLane{lane, version}, annotation{metric, time.Now()})
	}
}

// Describe implements prometheus.Collector.
func (g *annotationGauge) Describe(out chan<- *prometheus.Desc) { out <- g.desc }

// Collect implements prometheus.Collector.
func (g *annotationGauge) Collect(out chan<- prometheus.Metric) {
	for _, a := range g.recent.Values() {
		if time.Since(a.recordedAt) < maxAnnotationAge {
			out <- a.metric
		}
	}
}
