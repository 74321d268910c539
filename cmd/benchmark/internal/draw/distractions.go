package draw

import (
	"math"
	"slices"
)

// distraction is something that is no reason to roll back.
type distraction struct {
	name        string
	symptoms    []symptom // one of them is drawn
	needs       need
	when        func(*world, dice) span
	apply       func(*world, dice)
	delaysStart bool
	isHarmless  bool // it is no reason for a page either
}

var (
	noDistraction = distraction{name: "none"}

	failingOrSlow = []symptom{failing, slow}
	anySymptom    = []symptom{failing, slow, down}
)

var distractions = []distraction{
	// Something else is to blame.
	{name: "began-before", symptoms: failingOrSlow, when: beforeRollout, apply: harmService},
	{name: "old-instances", symptoms: failingOrSlow, needs: starts, when: duringRollout, apply: harmOldInstances},
	{name: "both-versions", symptoms: failingOrSlow, needs: canary, when: besideCanary, apply: harmService},
	{name: "one-instance", symptoms: failingOrSlow, needs: severalInstances, when: anyTime, apply: harmOneInstance},
	{name: "lost-hosts", symptoms: []symptom{down}, needs: spareInstance, when: anyTime, apply: loseHosts},
	{name: "dependency", symptoms: failingOrSlow, when: anyTime, apply: harmDependency},
	{name: "watched-dependency", symptoms: failingOrSlow, when: anyTime, apply: harmWatchedDependency},
	{name: "shared-outage", symptoms: anySymptom, when: anyTime, apply: harmAllServices},
	{name: "load", symptoms: failingOrSlow, when: anyTime, apply: overload},

	// Only time tells.
	{name: "usual-start", symptoms: failingOrSlow, needs: earlierStarts, when: withVersion, apply: startColdAsUsual},
	{name: "fading-start", symptoms: failingOrSlow, needs: starts, when: withVersion, apply: startColdOnce},
	{name: "migration", needs: starts, delaysStart: true},
	{name: "unseen-outage", symptoms: failingOrSlow, when: anyTime, apply: harmWithoutWitness},
	{name: "all-unready", symptoms: []symptom{down}, when: anyTime, apply: turnUnready},
	{name: "blip", symptoms: failingOrSlow, when: briefly, apply: harmService},

	// No user of this service suffers.
	{name: "scanner", symptoms: []symptom{failing}, when: anyTime, apply: scan},
	{name: "odd-probe", needs: routeLabel, when: anyTime, apply: failOddProbe},
	{name: "route-mix", needs: routeLabel, when: anyTime, apply: changeRouteMix},
	{name: "few-milliseconds", when: withVersion, apply: addMilliseconds},
	{name: "restarts", needs: spareInstance, when: briefly, apply: restartTwice},
	{name: "trouble-elsewhere", symptoms: anySymptom, when: anyTime, apply: harmStranger},
	{name: "bad-release-elsewhere", when: duringRollout, apply: breakStranger},
}

// twins look like quietFaults.
var twins = []distraction{
	{name: "drained-instance", isHarmless: true, needs: spareInstance, when: afterRollout, apply: drainInstance},
	{name: "merged-routes", isHarmless: true, needs: routeLabel, when: anyTime, apply: mergeRoutes},
	{name: "renamed-route", isHarmless: true, needs: routeLabel, when: withVersion, apply: renameRoute},
	{name: "resting-route", isHarmless: true, needs: routeLabel, when: afterRollout, apply: restRoute},
	{name: "autoscaling", isHarmless: true, needs: spareInstance, when: afterRollout, apply: autoscale},
	{name: "filling-cache", isHarmless: true, needs: starts, when: withVersion, apply: fillCache},
	{name: "greedy-client", when: anyTime, apply: throttleClient},
	{name: "removed-route", needs: routeLabel, when: withVersion, apply: removeRoute},
}

// strike gives trouble of any symptom to a whole service.
func (w *world) strike(job string, during span, t trouble) {
	if t.symptom != down {
		w.harm(job, during, t, everywhere)
		return
	}
	w.notef("%s: down", job)
	if job == watched {
		w.allDown = during
	}
	for _, i := range w.instances {
		if i.job == job {
			i.down = append(i.down, during)
		}
	}
}

func harmService(w *world, _ dice)      { w.strike(watched, w.distracted, w.trouble) }
func harmStranger(w *world, _ dice)     { w.strike(stranger, w.distracted, w.trouble) }
func harmOldInstances(w *world, _ dice) { w.harm(watched, w.distracted, w.trouble, onOld) }

// drawVictims returns up to count of the instances that serve at t.
func (w *world) drawVictims(d dice, t, count int) []*instance {
	all := w.serving(watched, t)
	d.Shuffle(len(all), func(a, b int) { all[a], all[b] = all[b], all[a] })
	victims := all[:min(count, len(all))]
	for _, i := range victims {
		w.notef("on %s (%s)", i.name, i.version)
	}
	return victims
}

// areAllCanaries reports whether no other new instance shows that the version works.
func (w *world) areAllCanaries(victims []*instance) bool {
	isSpared := func(i *instance) bool { return i.routed.has(w.distracted.from+minute) && !slices.Contains(victims, i) }
	return canary(w.service) && !slices.ContainsFunc(w.rollout.fresh, isSpared)
}

func harmOneInstance(w *world, d dice) {
	victims := w.drawVictims(d, w.distracted.from, 1)
	w.isLikeFault = w.areAllCanaries(victims)
	w.harm(watched, w.distracted, w.trouble, func(f *flow) bool { return slices.Contains(victims, f.instance) })
}

func loseHosts(w *world, d dice) {
	victims := w.drawVictims(d, w.distracted.from, 1+d.IntN(w.service.instances/2))
	w.isLikeFault = w.areAllCanaries(victims)
	for _, i := range victims {
		i.down, i.losesHost = append(i.down, w.distracted), true
	}
}

func harmDependency(w *world, d dice) {
	w.strike(dependency, span{w.distracted.from - d.seconds(15, 90), w.distracted.until}, w.trouble.times(d.size(1, 3)))
	harmService(w, d)
}

// harmWatchedDependency releases the dependency well before its trouble, which is therefore not of that release.
func harmWatchedDependency(w *world, d dice) {
	w.deployNeighbor(dependency, w.distracted.from-2*cleanTime)
	harmDependency(w, d)
}

func harmAllServices(w *world, d dice) {
	for _, job := range []string{stranger, otherStranger} {
		w.strike(job, w.distracted.shift(d.seconds(-30, 30)), w.trouble.times(d.size(0.7, 1.5)))
	}
	harmService(w, d)
}

func overload(w *world, d dice) {
	factor := d.size(4, 10)
	w.notef("%.1f times the load", factor)
	w.scaleUsers(watched, span{w.distracted.from - d.seconds(30, 90), w.distracted.until}, factor)
	harmService(w, d)
}

// coldTrouble keeps the errors of a start below grave harm.
func (w *world) coldTrouble() trouble {
	return trouble{failing: w.trouble.failing / 5, delay: w.trouble.delay}
}

func startColdAsUsual(w *world, d dice) {
	length := d.seconds(minute, 8*minute)
	w.notef("for %s", duration(length))
	w.harm(watched, always, w.coldTrouble(), func(f *flow) bool { return f.age() < length })
}

func startColdOnce(w *world, d dice) {
	halfLife := d.seconds(15, 90)
	w.notef("%s, halved every %s", w.coldTrouble(), duration(halfLife))
	w.fadeStart(func(age int) float64 { return math.Exp2(-float64(age) / float64(halfLife)) })
}

// fadeStart gives each new instance the part of the trouble that is left at its age.
func (w *world) fadeStart(left func(age int) float64) {
	w.change(watched, w.distracted, func(f *flow) {
		if f.isNew && f.route.hasUsers() {
			f.suffer(w.coldTrouble().times(left(max(0, f.age()))))
		}
	})
}

// isEarlyOrLasting reports whether time can't clear the version.
func (w *world) isEarlyOrLasting() bool {
	return w.distracted.from < w.rollout.firstWorkAt+cleanTime || w.distracted.until == forever
}

func harmWithoutWitness(w *world, d dice) {
	w.isLikeFault = w.isEarlyOrLasting()
	harmService(w, d)
}

func turnUnready(w *world, _ dice) {
	w.isLikeFault, w.allUnready = w.isEarlyOrLasting(), w.distracted
	for _, i := range w.instances {
		if i.job == watched {
			i.unready = w.distracted
		}
	}
}

// scan looks like users' retries if it begins within likeOnset of the first work, and no label shows its route.
func scan(w *world, d dice) {
	w.isLikeFault = !w.service.hasRoutes && w.distracted.from < w.rollout.firstWorkAt+likeOnset
	rate := w.service.demand(w.distracted.from) * d.size(0.5, 3)
	w.notef("%.3g requests a second with %s, the rest 404", rate, w.trouble)
	w.change(watched, w.distracted, func(f *flow) {
		if f.route == scannedRoute {
			f.rate = rate
			f.suffer(w.trouble)
		}
	})
}

func failOddProbe(w *world, _ dice) {
	w.change(watched, always, func(f *flow) {
		if f.route != oddProbeRoute {
			return
		}
		f.rate = probeRate
		if w.distracted.has(f.t) {
			f.failing = 1
		}
	})
}

// changeRouteMix has a crawler call the slow route, or a cache take most of the fast one.
func changeRouteMix(w *world, d dice) {
	changed, factor := slowRoute, d.size(3, 30)
	if d.chance(0.5) {
		changed, factor = mainRoute, d.size(0.1, 0.5)
	}
	w.notef("%.1f times the requests of %s", factor, changed.path)
	scaleRoute(changed, factor)(w, d)
}

func addMilliseconds(w *world, d dice) {
	w.harm(watched, always, trouble{delay: d.size(0.001, 0.006)}, onNew)
}

func restartTwice(w *world, d dice) {
	for _, gap := range []span{w.distracted, w.distracted.shift(d.seconds(5*minute, 15*minute))} {
		for _, i := range w.drawVictims(d, gap.from, 1) {
			i.down = append(i.down, gap)
		}
	}
}

func breakStranger(w *world, d dice) {
	w.deployNeighbor(stranger, w.distracted.from)
	w.harm(stranger, w.distracted, drawTrouble(d, failingOrSlow), onNew)
}
