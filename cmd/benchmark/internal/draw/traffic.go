package draw

import (
	"slices"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
)

type route struct {
	path, tenant string
	status       string  // unless it fails
	share        float64 // of the users' requests
	slowness     float64 // times the service's median
	isProbe      bool    // its rate is for each instance, and it has no histogram of its own
}

func (r *route) hasUsers() bool { return r.share > 0 }

var (
	mainRoute     = &route{path: "/orders", status: "200", share: 0.85, slowness: 1}
	slowRoute     = &route{path: "/report", status: "200", share: 0.15, slowness: 5}
	renamedRoute  = &route{path: "/v2/report", status: "200", share: slowRoute.share, slowness: slowRoute.slowness}
	scannedRoute  = &route{path: "/files", status: "404", slowness: 0.5}
	probeRoute    = &route{path: "/readyz", status: "200", slowness: 0.05, isProbe: true}
	oddProbeRoute = &route{path: "/status", status: "200", slowness: 0.05, isProbe: true}

	routes = []*route{mainRoute, slowRoute, scannedRoute, probeRoute, oddProbeRoute, paymentRoute}
)

const (
	probeRate   = 0.1 // as in Kubernetes
	callerShare = 0.5 // of its requests need the watched service
)

// neighborService is what all other services are like.
var neighborService = service{rate: 20, usualErrors: 0.001, median: 0.04, hasVersions: true, shape: steady}

// experience is what the users of a service can expect during a tick, without the noise of single requests.
type experience struct {
	rate, failed, waited float64 // a second
	hung                 float64 // on top of rate
	isUnserved           bool
}

func (e experience) trouble() trouble {
	switch {
	case e.isUnserved:
		return trouble{failing: 1}
	case e.rate == 0:
		return trouble{}
	}
	return trouble{failing: e.failed / e.rate, delay: e.waited / e.rate}
}

// countFailed returns the requests of the tick that get an error, time out or find no instance.
func (e experience) countFailed(demand float64) float64 {
	if e.isUnserved {
		return demand * tick
	}
	return (e.failed + e.hung) * tick
}

// job plays one service of a world.
type job struct {
	service
	targets   []*target
	effects   []effect
	flagOffAt int
}

// play returns all samples, and what the watched service's users experience at each tick.
func (w *world) play() (*harness.Store, map[int]experience) {
	store, users := &harness.Store{}, map[int]experience{}
	own := w.newJob(watched, w.service, store)
	for t := -w.service.past(); t <= w.endsAt(); t += tick {
		users[t] = own.serve(t)
	}
	if w.service.hasProxy {
		w.playProxy(store, users)
	}
	if w.service.hasFlappingAlert {
		w.playAlert(store)
	}
	for _, i := range w.instances {
		if w.service.hasPods && i.job == watched {
			w.playPod(store, i)
		}
	}
	w.change(caller, always, func(f *flow) {
		if f.route.hasUsers() {
			f.suffer(users[f.t].trouble().times(callerShare))
		}
	})
	for _, name := range neighbors {
		other := w.newJob(name, neighborService, store)
		for t := -history; t <= w.endsAt(); t += tick {
			other.serve(t)
		}
	}
	return store, users
}

func (w *world) newJob(name string, s service, store *harness.Store) job {
	j := job{service: s, flagOffAt: w.goneAt}
	for _, i := range w.instances {
		if i.job == name {
			j.targets = append(j.targets, w.newTarget(i, s, store))
		}
	}
	for _, e := range w.effects {
		if e.job == name {
			j.effects = append(j.effects, e)
		}
	}
	return j
}

// serve spreads one tick's requests evenly over the instances that serve.
func (j *job) serve(t int) experience {
	serving := 0.0
	for _, i := range j.targets {
		if i.serves(t) {
			serving++
		}
	}
	demand, routes := j.demand(t), slices.Concat(routes, j.moreRoutes)
	users := experience{isUnserved: serving == 0}
	for _, i := range j.targets {
		if t < i.listed.from || t > i.listed.until+scrapeInterval {
			continue
		}
		i.advance(t)
		if !i.runs(t) || i.isSidecar {
			continue
		}
		isServing := i.serves(t)
		for _, r := range routes {
			f := flow{instance: i.instance, t: t, past: j.past(), route: r, isNew: i.version == newVersion, rate: j.shareOf(r) * demand, slowness: 1}
			switch {
			case r.isProbe:
				i.count(j.probe(f))
			case !isServing, r == paymentRoute && !j.hasPayments:
			case starts(j.service), t < 0, t >= j.flagOffAt:
				j.send(i, f, 1/serving, &users)
			default:
				j.send(i, f, (1-toggledShare)/serving, &users)
				f.isNew = true
				j.send(i, f, toggledShare/serving, &users)
			}
		}
	}
	return users
}

func (j *job) probe(f flow) flow {
	if f.route == probeRoute {
		f.rate = probeRate + j.moreProbes
	}
	if f.t < f.routed.from || f.unready.has(f.t) {
		f.failing = 1
	}
	return j.applyEffects(f)
}

func (j *job) send(to *target, f flow, share float64, users *experience) {
	f = j.applyEffects(f)
	f.rate *= share
	to.count(f)
	if f.route.hasUsers() {
		users.hung += f.hung * share
		users.rate += f.rate
		users.failed += f.rate * f.failing
		users.waited += f.rate * f.delay
	}
}

func (j *job) applyEffects(f flow) flow {
	for _, e := range j.effects {
		if e.during.has(f.t) {
			changed := f // only this copy goes to the heap
			e.change(&changed)
			f = changed
		}
	}
	return f
}
