package read

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// A world has requests until workEnd, and samples until worldEnd. Each pod has its mishap, if any, at about mishapAt.
const (
	worldStart = -20 * time.Minute
	mishapAt   = 8 * time.Minute
	workEnd    = 13 * time.Minute
	worldEnd   = 16 * time.Minute
	// drainTime is how long a process has no requests before it ends, so that each of them is in some answer.
	drainTime = 2 * time.Minute
)

var (
	histogramKinds = []string{"classic", "native", "vmrange"}
	mishaps        = []string{"restart", "end", "failed scrapes", "hole", "relabeled"}
	selections     = map[string]rules.SeriesSelection{
		"label":  {VersionLabel: "version"},
		"join":   {VersionJoin: &rules.VersionJoin{MetricName: "build_info", SharedLabels: []string{"instance"}, VersionLabel: "release"}},
		"slots":  {SlotMatchers: map[string]map[string]string{"blue": {"version": "1"}, "green": {"version": "2"}}},
		"pods":   {PodLabel: "pod"},
		"canary": {},
	}
)

// world is a service during a release. It knows the true counts.
type world struct {
	histogram        string
	scrape, interval time.Duration
	routes           int // over which each pod's requests are spread
	extraEdges       []string
	probes           float64 // a second
	pods             []pod
}

type pod struct {
	version, mishap string
	start, phase    time.Duration
	// rate is of good requests a second. A quarter as many fail, and those are slow.
	rate float64
}

func forEachSeed(t *testing.T, seeds uint64, try func(*testing.T, *rand.Rand)) {
	t.Helper()
	for seed := range testsize.Choose(testsize.Seeds(seeds), 10*seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { try(t, rand.New(rand.NewPCG(seed, uint64(len(t.Name()))))) })
	}
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func drawWorld(r *rand.Rand, mishaps ...string) world {
	w := world{histogram: pick(r, histogramKinds...), scrape: pick(r, 10*time.Second, tick, time.Minute), interval: pick(r, 10*time.Second, tick, 2*tick, time.Minute), routes: 1}
	for _, version := range []string{"1", "2", "2"} {
		p := pod{version: version, mishap: pick(r, mishaps...), start: worldStart, phase: time.Duration(1+r.IntN(9)) * time.Second, rate: float64(24 * (1 + r.IntN(4)))}
		if version == "2" && p.mishap != "relabeled" {
			p.start = time.Duration(r.IntN(60)) * time.Second
		}
		w.pods = append(w.pods, p)
	}
	return w
}

// workedUntil returns for how many seconds the pod has had requests. Those of the first scrape count from zero.
func (p pod) workedUntil(at time.Duration) float64 {
	worked := max(0, min(at, workEnd)-p.start-p.phase)
	switch drained := max(0, min(at, workEnd)-mishapAt+drainTime); p.mishap {
	case "end":
		worked -= drained
	case "restart", "relabeled":
		worked -= min(drained, drainTime)
	}
	return worked.Seconds()
}

// truth returns the requests of a version that weren't scraped by the time of the deployment.
func (w world) truth(version string) sum {
	good := 0.0
	for _, p := range w.pods {
		if p.version == version {
			good += p.rate * (p.workedUntil(worldEnd) - p.workedUntil(p.phase-w.scrape))
		}
	}
	return sum{all: 1.25 * good, failed: good / 4, timed: 1.25 * good, slow: good / 4, seconds: good/8 + good/4}
}

func (w world) countMishaps(kind string) (count int) {
	for _, p := range w.pods {
		if p.mishap == kind {
			count++
		}
	}
	return count
}

func (w world) watch(s *server, selection string, d detail) *watch {
	v := newWatch(s, selections[selection])
	v.source.Interval, v.detail = w.interval, d
	switch selection {
	case "slots":
		v.deployment.Slot, v.deployment.Strategy = "green", rules.StrategyBlueGreen
	case "canary":
		v.source.CanaryLabel, v.deployment.Strategy = "canary", rules.StrategyCanary
		settings := rules.RuleSettings{SeriesSelection: v.source.Selection}
		settings.Canary.Label, settings.Canary.Requests = "canary", "requests"
		v.source.Scope = must(promql.NewRuleScope(settings))
	}
	return v
}

// serve returns a replica whose scrapes are so much later than those of the first.
func (w world) serve(later time.Duration) *server {
	s := &server{}
	for i, p := range w.pods {
		target := labels.FromStrings("instance", fmt.Sprint(i), "pod", fmt.Sprint(p.version, "-", i), "version", p.version, "canary", map[string]string{"2": "yes"}[p.version])
		w.scrapePod(&scraper{server: s, target: target, live: map[uint64]liveSeries{}}, p, later)
	}
	return s
}

func (w world) scrapePod(s *scraper, p pod, later time.Duration) {
	for s.at = p.start + p.phase + later; s.at <= worldEnd; s.at += w.scrape {
		worked, startedAt, mishap, linger := p.workedUntil(s.at), p.start, p.mishap, time.Duration(0)
		if s.at < mishapAt || s.at > mishapAt+2*time.Minute && (mishap == "hole" || mishap == "failed scrapes") {
			mishap = ""
		}
		switch mishap {
		case "restart":
			worked, startedAt = worked-p.workedUntil(mishapAt), mishapAt
		case "relabeled": // it is another target, and Prometheus ends the series of the old one later
			s.target, linger = labels.NewBuilder(s.target).Set("role", "stable").Labels(), 2*w.scrape
		}
		switch mishap {
		case "hole":
			continue
		case "end":
		case "failed scrapes":
			s.put(0, "up")
		default:
			s.put(1, "up")
			s.put(1, "build_info", "release", p.version)
			s.put(unixSeconds(deployedAt.Add(startedAt)), startTimeMetric)
			for route := range w.routes {
				good := p.rate * worked / float64(w.routes)
				w.expose(s, fmt.Sprint("/", route), good, good/4)
			}
			if w.probes > 0 {
				w.expose(s, "/healthz", worked, w.probes*worked)
			}
		}
		s.endMissingSeries(linger)
	}
}

// expose lets a good request take 125ms, and a failed one 1s.
func (w world) expose(s *scraper, route string, good, bad float64) {
	s.put(good, "requests", "route", route, "code", "200")
	if bad > 0 {
		s.put(bad, "requests", "route", route, "code", "500")
	}
	switch w.histogram {
	case "native":
		s.server.addHistogram(s.name("took", "route", route), s.at, &histogram.FloatHistogram{
			Count: good + bad, Sum: good/8 + bad, PositiveSpans: []histogram.Span{{Offset: -3, Length: 4}}, PositiveBuckets: []float64{good, 0, 0, bad},
		})
		return
	case "vmrange":
		s.put(good, "took_bucket", "route", route, "vmrange", "1.136e-01...1.292e-01")
		s.put(bad, "took_bucket", "route", route, "vmrange", "8.799e-01...1.000e+00")
	default:
		for _, edge := range append([]string{"0.5"}, w.extraEdges...) {
			s.put(good, "took_bucket", "route", route, "le", edge)
		}
		s.put(good+bad, "took_bucket", "route", route, "le", "+Inf")
	}
	s.put(good+bad, "took_count", "route", route)
	s.put(good/8+bad, "took_sum", "route", route)
}

// scraper stores the samples of one target, with staleness markers.
type scraper struct {
	server *server
	target labels.Labels
	at     time.Duration
	live   map[uint64]liveSeries
}

type liveSeries struct {
	name   labels.Labels
	seenAt time.Duration
}

func (s *scraper) name(metric string, pairs ...string) labels.Labels {
	b := labels.NewBuilder(s.target).Set("__name__", metric)
	for i := 0; i < len(pairs); i += 2 {
		b.Set(pairs[i], pairs[i+1])
	}
	name := b.Labels()
	s.live[name.Hash()] = liveSeries{name, s.at}
	return name
}

func (s *scraper) put(v float64, metric string, pairs ...string) {
	s.server.add(s.name(metric, pairs...), s.at, v)
}

func (s *scraper) endMissingSeries(linger time.Duration) {
	for hash, series := range s.live {
		if s.at-series.seenAt > linger {
			s.server.add(series.name, s.at, staleMarker)
			delete(s.live, hash)
		}
	}
}
