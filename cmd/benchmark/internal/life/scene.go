package life

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/cmd/benchmark/simulator"
)

const (
	watched        = "shop"
	scrapeInterval = 15
	tick           = 5
	horizon        = 65 * minute
	usualErrors    = 0.002
)

// service is all that shapes a past. Its zero value is an ordinary service.
type service struct {
	rate, probes   float64 // a second; probes are for each pod
	rhythm         rhythm
	layout         layout
	age, neighbors int

	lacksStartTimes, lacksVersions, lacksRoutes, hasRawPaths   bool
	hasProxy, startsSlowly, restartsOften                      bool
	deploysDaily, startsCold, heapGrows, hadOutage, alertFlaps bool
}

func (s service) neighborNames() (names []string) {
	for i := range s.neighbors {
		names = append(names, fmt.Sprint("neighbor-", i))
	}
	return names
}

type rhythm uint8

const (
	daily   rhythm = iota
	bursty         // bursts and pauses of random length
	hourly         // works for a quarter of each hour
	nightly        // gets quiet soon after the time of the deployment
)

// scene is a service's pods and users.
type scene struct {
	service
	random simulator.RandomStream
	store  harness.Store
	pods   []*pod

	peak, drift         float64
	isResting, isFiring bool
	proxied             [2]float64 // succeeded and failed

	old, fresh            []*pod
	rolledOutAt, beginsAt int // the second is when the world's trouble does
	labels                map[string]string
	change                change
	endsAt                int
	alsoDeployed          []string
}

// change is what happens to the requests of all services for some time.
type change struct {
	span
	lost, failing, refused, slower float64 // shares
	slowerMiddle                   float64 // the tail stays
	routeFailing, routeGrowth      float64 // of all routes but the main one
}

func (s *scene) between(low, high int) int { return low + s.random.IntN(high-low+1) }

func (s *scene) addPod(job, version string, listedAt, readyAt int) *pod {
	n := len(s.pods)
	p := &pod{
		job: job, name: fmt.Sprint("pod-", n), port: ":80", node: fmt.Sprint("node-", n), version: version, phase: tick * s.random.IntN(scrapeInterval/tick),
		listed: span{listedAt, forever}, routed: span{readyAt, forever}, down: []span{{listedAt, readyAt - tick}}, startedAt: -forever,
		counters: make([]counters, 1+len(otherRoutes[s.layout])),
	}
	if s.startsCold {
		p.coldFor = s.between(8*minute, 12*minute)
	}
	s.pods = append(s.pods, p)
	return p
}

// newPast plays the time before the deployment, with one scrape a minute until the last two hours.
func newPast(of service, podCount int, random simulator.RandomStream) *scene {
	s := &scene{service: of, random: random, peak: 2 * math.Pi * random.Float64()}
	born, start := -cmp.Or(of.age, 7*day+hour), 20
	if of.startsSlowly {
		born, start = -2*day, 5*minute
	}
	for range podCount {
		s.addUsualRestarts(s.addPod(watched, "1.0", born, born+start))
	}
	for t := born + day/2; of.deploysDaily && t < 0; t += day {
		s.replacePods(t+s.between(0, 4*hour), podCount)
	}
	for _, name := range of.neighborNames() {
		s.addPod(name, "1.0", -3*hour, -3*hour)
	}
	if of.hadOutage {
		from := -s.between(4*hour, day)
		s.change = change{span: span{from, from + 90*minute}, failing: 0.5}
	}
	s.play(born, -2*hour, minute)
	s.play(max(born, -2*hour), 0, tick)
	return s
}

// replacePods is an earlier rollout.
func (s *scene) replacePods(t, count int) {
	version := fmt.Sprint("0.", len(s.pods)/count)
	for _, old := range s.pods[len(s.pods)-count:] {
		s.addPod(watched, "1.0", t, t+20)
		old.end(t + 20)
		old.version, t = version, t+25
	}
}

func (s *scene) addUsualRestarts(p *pod) {
	for t := p.routed.from; s.restartsOften && t < horizon; {
		t += minute + int(s.random.ExpFloat64()*2*hour)
		p.down = append(p.down, span{t, t + 10})
	}
}

// deploy returns a scene in which new pods replace those of this past, one after the other.
func (s *scene) deploy(random simulator.RandomStream) *scene {
	next := new(*s)
	next.random, next.store, next.pods, next.endsAt = random, s.store.Fork(), nil, horizon
	for _, p := range s.pods {
		p = new(*p)
		p.series, p.down, p.counters = nil, slices.Clone(p.down), slices.Clone(p.counters)
		if next.pods = append(next.pods, p); p.job == watched && p.listed.has(0) {
			next.old = append(next.old, p)
		}
	}
	for _, old := range next.old {
		listedAt := next.rolledOutAt + tick
		next.rolledOutAt = listedAt + next.between(10, 35)
		p := next.addPod(watched, "1.1", listedAt, next.rolledOutAt)
		next.addUsualRestarts(p)
		next.fresh = append(next.fresh, p)
		old.end(next.rolledOutAt)
	}
	return next
}

func (s *scene) play(from, until, step int) {
	for t := from + step; t <= until; t += step {
		s.serve(t, step, s.drawDemand(t, float64(step))*float64(step))
		for _, p := range s.pods {
			if step > tick || (t-p.phase)%scrapeInterval == 0 {
				p.scrape(s, t)
			}
		}
		if s.alertFlaps && t%minute == 0 {
			s.flap(t)
		}
		if s.hasProxy && t%scrapeInterval == 0 {
			for i, code := range []string{"200", "504"} {
				s.store.FindOrAdd("__name__", "traefik_service_requests_total", "service", watched+"@docker", "code", code).Add(t, s.proxied[i])
			}
		}
	}
}

// flap fires an alert about once an hour, for about five minutes.
func (s *scene) flap(t int) {
	s.isFiring = s.random.IntN(60) == 0 || s.isFiring && s.random.IntN(5) > 0
	s.store.FindOrAdd("__name__", "ALERTS", "alertname", "Backlog", "alertstate", "firing", "job", watched).Write(t, 1, s.isFiring)
}

// drawDemand returns requests a second. They vary by 40% over a day, and drift by 20% within minutes.
func (s *scene) drawDemand(t int, step float64) float64 {
	kept := math.Exp(-step / (5 * minute))
	s.drift = kept*s.drift + 0.2*math.Sqrt(1-kept*kept)*s.random.NormFloat64()
	rate := cmp.Or(s.rate, 10) * (1 + 0.4*math.Sin(s.peak+2*math.Pi*float64(t)/day)) * math.Exp(s.drift)
	if s.random.Float64() > math.Exp(-step/minute) {
		s.isResting = s.random.IntN(2) == 0
	}
	switch {
	case s.rhythm == bursty && s.isResting, s.rhythm == hourly && (t+forever+5*minute)%hour >= 15*minute:
		return 0
	case s.rhythm == nightly && (t+forever-5*minute)%day < 8*hour:
		return rate / 500
	}
	return rate
}

func (s *scene) serve(t, step int, demand float64) {
	var c change
	if s.change.has(t) {
		c = s.change
	}
	serving := map[string]float64{}
	for _, p := range s.pods {
		if p.restart(t); p.getsUsers(t) {
			serving[p.job]++
		}
	}
	if demand *= 1 - c.lost; serving[watched] == 0 {
		s.proxied[failed] += float64(s.random.Poisson(demand))
	}
	for _, p := range s.pods {
		if p.runs(t) && !p.isSidecar {
			s.probe(p, t, cmp.Or(s.probes, 0.2)*float64(step))
		}
		if p.getsUsers(t) {
			s.serveRoutes(p, t, demand/serving[p.job], c)
		}
	}
}

func (s *scene) probe(p *pod, t int, probes float64) {
	switch to := &p.counters[0]; {
	case s.lacksRoutes:
		to[succeeded] += probes
		to[observed] += probes
		to[seconds] += probes / 1000
		for i := firstBucket; i < len(to); i++ {
			to[i] += probes
		}
	case t < p.routed.from:
		to[probesFailed] += probes
	default:
		to[probesPassed] += probes
	}
}

func (s *scene) count(p *pod, to *counters, t, sent int, c change) {
	finished := sent
	if p.stuck.has(t) {
		finished = s.random.Binomial(sent, p.stuckShare)
	}
	bad := s.random.Binomial(finished, min(1, usualErrors+c.failing))
	notFound := s.random.Binomial(finished-bad, c.refused)
	to[succeeded] += float64(finished - bad - notFound)
	to[failed] += float64(bad)
	to[refused] += float64(notFound)
	to[observed] += float64(finished)
	slow, factor := finished, (1+c.slower)*(1+c.slowerMiddle)
	for i, b := range buckets {
		slower := s.random.Binomial(slow, min(1, b.beyond*factor))
		to[seconds] += b.mean * float64(slow-slower)
		slow, factor = slower, 1/(1+c.slowerMiddle)
		to[firstBucket+i] += float64(finished - slow)
	}
	s.proxied[succeeded] += float64(finished - bad)
	s.proxied[failed] += float64(sent - finished + bad)
}
