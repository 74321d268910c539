package releasecost

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"strconv"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb"

	"github.com/bakewatch/bakewatch/cmd/benchmark/simulator"
)

const (
	scrapeInterval    = 30 * time.Second
	requestsPerScrape = 300 // of one pod, on average
	dailySwing        = 0.4 // of the traffic around its average
	notFoundShare     = 0.01
	usualErrorShare   = 0.001
	badErrorShare     = 0.1 // beyond a cold start, but no total failure: the rules need the past to judge it
)

// buckets are the defaults of client_golang, each with the share of requests that falls into it.
var buckets = [...]struct{ edge, share float64 }{
	{0.005, 0.03},
	{0.01, 0.12},
	{0.025, 0.33},
	{0.05, 0.28},
	{0.1, 0.16},
	{0.25, 0.06},
	{0.5, 0.015},
	{1, 0.004},
	{2.5, 0.001},
	{5, 0},
	{10, 0},
	{math.Inf(1), 0},
}

// Release is the life of one version. All its pods start and end together.
type Release struct {
	number    int
	from, to  time.Time
	isBad     bool
	lateFault lateFault
}

func versionName(number int) string { return fmt.Sprintf("1.%d.0", number) }

// writeBlock stores what Prometheus would have scraped of a release.
func (c Case) writeBlock(ctx context.Context, folder string, r Release) error {
	block, err := tsdb.NewBlockWriter(slog.New(slog.DiscardHandler), folder, week.Milliseconds())
	if err != nil {
		return err
	}
	for i := 0; i < c.Pods && err == nil; i++ {
		offset := scrapeInterval * time.Duration(i) / time.Duration(c.Pods)
		err = newPod(r, i, c.Routes).appendLife(ctx, block, offset)
	}
	if err == nil {
		_, err = block.Flush(ctx)
	}
	return errors.Join(err, block.Close())
}

type series struct {
	labels labels.Labels
	ref    storage.SeriesRef
	value  float64
}

type route struct {
	share                                float64 // of the pod's requests
	ok, notFound, failed, count, seconds *series
	buckets                              [len(buckets)]*series
}

type pod struct {
	release     Release
	random      simulator.RandomStream
	cpu, memory *series
	routes      []route
	all         []*series
}

// newPod gives the nth route 1/n of the first one's requests.
func newPod(r Release, index, routeCount int) *pod {
	p := &pod{release: r, random: simulator.NewRandomStream(uint64(r.number), uint64(index))}
	instance := fmt.Sprintf("%s-%d-%d:8080", serviceName, r.number, index)
	add := func(metric string, pairs ...string) *series {
		s := &series{labels: labels.FromStrings(append(pairs, "__name__", metric, "job", serviceName, "instance", instance)...)}
		p.all = append(p.all, s)
		return s
	}
	add("up").value = 1
	add("process_start_time_seconds").value = float64(r.from.Unix())
	p.cpu = add("process_cpu_seconds_total")
	p.memory = add("process_resident_memory_bytes")
	weights := 0.0
	for n := range routeCount {
		weights += 1 / float64(n+1)
	}
	for n := range routeCount {
		addToRoute := func(metric string, pairs ...string) *series {
			return add(metric, append(pairs, "version", versionName(r.number), "handler", "/route-"+strconv.Itoa(n))...)
		}
		next := route{
			share:    1 / float64(n+1) / weights,
			ok:       addToRoute("http_requests_total", "code", "200"),
			notFound: addToRoute("http_requests_total", "code", "404"),
			failed:   addToRoute("http_requests_total", "code", "500"),
			count:    addToRoute("http_request_duration_seconds_count"),
			seconds:  addToRoute("http_request_duration_seconds_sum"),
		}
		for i, b := range buckets {
			next.buckets[i] = addToRoute("http_request_duration_seconds_bucket", "le", fmt.Sprint(b.edge))
		}
		p.routes = append(p.routes, next)
	}
	return p
}

func (p *pod) appendLife(ctx context.Context, store storage.Appendable, offset time.Duration) error {
	end := p.release.to.Add(-time.Millisecond) // blocks must not overlap
	for at := p.release.from.Add(offset); at.Before(end); at = at.Add(scrapeInterval) {
		p.serve(at)
		if err := errors.Join(ctx.Err(), p.appendScrape(store.Appender(ctx), at)); err != nil {
			return err
		}
	}
	for _, s := range p.all {
		s.value = math.Float64frombits(value.StaleNaN)
	}
	return p.appendScrape(store.Appender(ctx), end)
}

func (p *pod) appendScrape(appender storage.Appender, at time.Time) (err error) {
	for _, s := range p.all {
		s.ref, err = appender.Append(s.ref, s.labels, at.UnixMilli(), s.value)
		if err != nil {
			return errors.Join(err, appender.Rollback())
		}
	}
	return appender.Commit()
}

// serve adds the work between two scrapes.
func (p *pod) serve(at time.Time) {
	load := 1 + dailySwing*math.Sin(2*math.Pi*float64(at.Unix())/day.Seconds())
	p.cpu.value += load * (1 + p.random.NormFloat64()/20)
	p.memory.value = math.Round(200e6 + 1e6*p.random.NormFloat64())
	if p.release.lateFault == leak {
		p.memory.value *= 1 + at.Sub(p.release.from).Hours()/12
	}
	slowdown := 1.0
	if p.release.lateFault == slowPeak && load > peakLoad {
		slowdown = 2
	}
	errorShare := usualErrorShare
	if p.release.isBad {
		errorShare = badErrorShare
	}
	for _, r := range p.routes {
		requests, lowerEdge := 0, 0.0
		for i, b := range buckets {
			if b.share > 0 {
				n := p.random.Poisson(requestsPerScrape * load * r.share * b.share)
				requests += n
				r.seconds.value += slowdown * float64(n) * (lowerEdge + b.edge) / 2
			}
			r.buckets[i].value += float64(requests)
			lowerEdge = b.edge
		}
		failed := p.random.Binomial(requests, errorShare)
		notFound := p.random.Binomial(requests-failed, notFoundShare)
		r.count.value += float64(requests)
		r.failed.value += float64(failed)
		r.notFound.value += float64(notFound)
		r.ok.value += float64(requests - failed - notFound)
	}
}
