package drawnplans

import (
	"fmt"
	"math"
	"slices"

	"gonum.org/v1/gonum/mathext"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/cmd/benchmark/simulator"
)

const service, oldVersion, newVersion = "shop", "1.0", "1.1"

const (
	instancesPerVersion = 2
	// spread is the standard deviation of a duration's logarithm.
	spread = 0.6
	// What the plan doesn't limit stays at these.
	usualErrors, usualMedian = 0.001, 0.06
	// mostBad keeps a release from being a total failure, which needs no limit.
	mostBad = 0.7
)

// play returns the samples of both versions.
func (t Trial) play() *harness.Store {
	store := &harness.Store{}
	for n := range instancesPerVersion {
		t.playInstance(store, oldVersion, n)
		t.playInstance(store, newVersion, instancesPerVersion+n)
	}
	return store
}

func (t Trial) playInstance(store *harness.Store, version string, number int) {
	life := span{0, watchLength}
	if version == oldVersion {
		life.from = -history
	}
	if version == oldVersion && t.oldShare == 0 {
		life.until = 0
	}
	i := instance{store: store, version: version, name: fmt.Sprint(service, "-", number), counters: map[*harness.Series]float64{}}
	random := simulator.NewRandomStream(t.seed, uint64(1+number))
	i.add("up", 1)
	i.add("process_start_time_seconds", float64(harness.TimeOf(life.from).Unix()))
	i.count(random, t.plan, 0, 0)
	i.scrape(life.from, true)
	for at := life.from + scrapeInterval; at <= life.until; at += scrapeInterval {
		requests := random.Poisson(t.rate * scrapeInterval * t.shareOf(version, at) / instancesPerVersion)
		i.count(random, t.plan, requests, t.badShare(version, at))
		i.scrape(at, true)
	}
	i.scrape(life.until+scrapeInterval, false)
}

// shareOf returns the version's part of the requests.
func (t Trial) shareOf(version string, at int) float64 {
	switch {
	case at <= 0:
		return 1
	case version == oldVersion:
		return t.oldShare
	}
	return 1 - t.oldShare
}

// badShare is that of the scrape which ends at this time.
func (t Trial) badShare(version string, at int) float64 {
	const farBelow = 0.1
	level := t.before
	switch {
	case version == newVersion && at > t.changed.from && at <= t.changed.until:
		level = t.after
	case at <= t.beforeSince:
		level = farBelow
	}
	return min(mostBad, level*t.plan.allowed())
}

type instance struct {
	store         *harness.Store
	name, version string
	counters      map[*harness.Series]float64
}

func (i instance) add(metric string, value float64, labels ...string) {
	i.counters[i.store.FindOrAdd(slices.Concat(labels, []string{"__name__", metric, "job", service, "instance", i.name, "version", i.version})...)] += value
}

func (i instance) scrape(at int, isUp bool) {
	for series, value := range i.counters {
		series.Write(at, value, isUp)
	}
}

// count draws log-normal durations, of which badShare take longer than a limit of latency.
func (i instance) count(random simulator.RandomStream, p plan, requests int, badShare float64) {
	failing, median := badShare, usualMedian
	if p.quantile > 0 {
		failing, median = usualErrors, p.max*math.Exp(spread*mathext.NormalQuantile(badShare))
	}
	failed := random.Binomial(requests, failing)
	i.add("http_requests_total", float64(failed), "handler", "/", "code", "500")
	i.add("http_requests_total", float64(requests-failed), "handler", "/", "code", "200")
	slower, share := requests, 1.0
	for _, edge := range slices.Concat(p.edges, []float64{math.Inf(1)}) {
		beyond := math.Erfc(math.Log(edge/median)/spread/math.Sqrt2) / 2
		slower, share = random.Binomial(slower, beyond/share), beyond
		i.add("http_request_duration_seconds_bucket", float64(requests-slower), "handler", "/", "le", fmt.Sprint(edge))
	}
	seconds := 0.0
	if requests > 0 {
		shape := 1 / math.Expm1(spread*spread) // of the gamma distribution with the same mean and variance
		seconds = median * math.Exp(spread*spread/2) * random.Gamma(float64(requests)*shape) / shape
	}
	i.add("http_request_duration_seconds_count", float64(requests), "handler", "/")
	i.add("http_request_duration_seconds_sum", seconds, "handler", "/")
}
