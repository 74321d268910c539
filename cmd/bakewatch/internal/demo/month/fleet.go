package month

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"
)

// series has a value at each age of the deployment after since.
type series struct {
	labels map[string]string
	since  time.Duration
	value  func(age time.Duration) float64
}

func alwaysOne(time.Duration) float64 { return 1 }

func (s series) with(label, value string) series {
	s.labels = maps.Clone(s.labels)
	s.labels[label] = value
	return s
}

// fleet is two instances of the watched version, and one that keeps running the version before.
type fleet struct {
	watched      versionMetrics
	placeholders map[string]string
	deployedAt   time.Time
	isRolledBack bool // then all run the target
}

func (f fleet) export(metric string) []series {
	version, old := f.placeholders["version"], versionMetrics{name: f.watched.name, usual: f.watched.usual}
	oldVersion := cmp.Or(f.placeholders["previous"], "old")
	if f.isRolledBack {
		oldVersion = version
	}
	return slices.Concat(
		instance{metrics: f.watched, name: "a", version: version, share: 0.5}.export(metric),
		instance{metrics: f.watched, name: "b", version: version, share: 0.5}.export(metric),
		instance{metrics: old, name: "c", version: oldVersion, share: 1, since: -retention}.export(metric),
	)
}

type instance struct {
	metrics       versionMetrics
	name, version string
	route         string
	share         float64 // of its version's requests
	since         time.Duration
}

// export divides the requests evenly among the routes, if the service has any.
func (i instance) export(metric string) (all []series) {
	routes := int(i.metrics.level("routes"))
	if routes == 0 || metric == "up" {
		return i.exportRoute(metric)
	}
	i.share /= float64(routes)
	for n := range routes {
		i.route = "/route-" + strconv.Itoa(n)
		for _, s := range i.exportRoute(metric) {
			all = append(all, s.with("route", i.route))
		}
	}
	return all
}

func (i instance) exportRoute(metric string) []series {
	all := series{labels: map[string]string{"instance": i.name, "version": i.version}, since: i.since, value: alwaysOne}
	divide := func(kind string) (good, bad series) {
		good, bad = all, all
		all.value, bad.value = i.newCounter("requests", 1), i.newCounter(kind, i.metrics.level(kind))
		good.value = func(age time.Duration) float64 { return all.value(age) - bad.value(age) }
		return good, bad
	}
	switch metric {
	case "up":
		return []series{all}
	case "http_requests_total":
		good, failed := divide("errors")
		return []series{good.with("code", "200"), failed.with("code", "500")}
	case "http_request_duration_seconds_bucket":
		fast, _ := divide("slow")
		return []series{fast.with("le", "0.5"), all.with("le", "+Inf")}
	}
	return nil
}

const scrapeInterval = 30 * time.Second

// newCounter counts a share of the instance's requests.
func (i instance) newCounter(kind string, share float64) func(time.Duration) float64 {
	mean := scrapeInterval.Minutes() * i.metrics.level("requests") * i.share * share
	noise, sums := i.metrics.newNoise(i.name+i.route+kind), []float64{0}
	return func(age time.Duration) float64 {
		scrapes := int((age - i.since + scrapeInterval - 1) / scrapeInterval)
		for n := len(sums); n <= scrapes; n++ {
			sums = append(sums, sums[n-1]+max(0, math.Round(mean+math.Sqrt(mean)*noise(time.Duration(n)*scrapeInterval))))
		}
		return sums[scrapes]
	}
}
