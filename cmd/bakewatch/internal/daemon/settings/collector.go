package settings

import "github.com/prometheus/client_golang/prometheus"

// maxUnappliedSeries keeps a mistake in the template of 10,000 plans from flooding Prometheus.
const maxUnappliedSeries = 100

var (
	appliedDesc   = prometheus.NewDesc("bakewatch_config_applied", "1 if all of the configuration is in force as it is written, otherwise 0.", nil, nil)
	unappliedDesc = prometheus.NewDesc("bakewatch_config_unapplied", "1 for each key or file that isn't in force as it is written.", []string{"name", "reason"}, nil)
)

// unappliedCollector reads the list at every scrape, because it also changes when watches end.
type unappliedCollector func() []Unapplied

func (unappliedCollector) Describe(out chan<- *prometheus.Desc) {
	out <- appliedDesc
	out <- unappliedDesc
}

func (list unappliedCollector) Collect(out chan<- prometheus.Metric) {
	all, applied := list(), 0.0
	if len(all) == 0 {
		applied = 1
	}
	out <- prometheus.MustNewConstMetric(appliedDesc, prometheus.GaugeValue, applied)
	for _, u := range all[:min(len(all), maxUnappliedSeries)] {
		// A file's name may not be valid UTF-8.
		if m, err := prometheus.NewConstMetric(unappliedDesc, prometheus.GaugeValue, 1, u.Name, string(u.Reason)); err == nil {
			out <- m
		}
	}
}
