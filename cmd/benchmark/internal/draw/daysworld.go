package draw

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/rules"
)

// liveWorld is a world whose script is written while it plays, because rollbacks change what runs.
type liveWorld struct {
	*world
	store      *harness.Store
	jobs       map[string]*job
	playedAt   int // the last tick that has samples
	notGraveAt int // the last tick without grave harm
	// So many instances and effects of the script have reached their jobs.
	knownInstances, knownEffects int

	// failedRequests are counted under a bad version: until its rollback, and for no longer than a watch.
	failedRequests float64
	badVersionRuns span
	// suffered has the ticks in which users had any trouble.
	suffered map[int]trouble
}

func newLiveWorld(d Days) *liveWorld {
	w := &liveWorld{
		world: &world{Release: Release{seed: d.seed, service: d.service}}, store: &harness.Store{},
		jobs: map[string]*job{watched: {service: d.service}}, playedAt: -d.past, suffered: map[int]trouble{},
	}
	for _, name := range neighbors {
		w.jobs[name] = &job{service: neighborService}
		w.addInstance(name, oldVersion, -2*d.past, tick)
	}
	for range d.service.instances {
		w.rollout.fresh = append(w.rollout.fresh, w.addInstance(watched, oldVersion, -2*d.past, tick))
	}
	return w
}

func (w *liveWorld) playUntil(t int) {
	for _, i := range w.instances[w.knownInstances:] {
		j := w.jobs[i.job]
		j.targets = append(j.targets, w.newTarget(i, j.service, w.store))
	}
	for _, e := range w.effects[w.knownEffects:] {
		w.jobs[e.job].effects = append(w.jobs[e.job].effects, e)
	}
	w.knownInstances, w.knownEffects = len(w.instances), len(w.effects)
	for w.playedAt+tick <= t {
		w.playedAt += tick
		for name, j := range w.jobs {
			users := j.serve(w.playedAt)
			if name == watched && users.trouble() != (trouble{}) {
				w.suffered[w.playedAt] = users.trouble()
			}
			if name == watched && w.badVersionRuns.has(w.playedAt) {
				w.failedRequests += users.countFailed(j.demand(w.playedAt))
			}
			if name == watched && (users.trouble().failing < graveShare || j.demand(w.playedAt) < minGraveRate) {
				w.notGraveAt = w.playedAt
			}
		}
	}
}

// release rolls the version out from t on, with its fault and its distraction.
func (w *liveWorld) release(v version, t int) {
	w.rollout = w.replace(w.rollout.fresh, v.name, t+tick, 0)
	w.lastsUntil = w.rollout.endsAt + v.life + maxWatch
	w.badVersionRuns = span{}
	if v.isBad() {
		w.badVersionRuns = span{t, w.rollout.endsAt + maxWatch}
	}
	w.announce(watched, rules.DeploymentStarted, t)
	w.announce(watched, rules.DeploymentFinished, w.rollout.endsAt)
	if v.isUnannounced {
		w.events = nil
	}
	for i := range w.events {
		w.events[i].EventID, w.events[i].Version = fmt.Sprint(v.name, "-", t), v.name
		if v.fixes != "" {
			w.events[i].Labels = map[string]string{"fixes": v.fixes}
		}
	}
	firstEffect, firstChange := len(w.effects), len(w.usageChanges)
	w.notef("%s", v.name)
	w.applyFault(v)
	if v.distraction.apply != nil {
		d := newDice(w.seed, "distraction of "+cmp.Or(v.changeOf, v.name))
		w.trouble, w.distracted = drawTrouble(d, v.distraction.symptoms), v.distracted.shift(w.rollout.endsAt)
		v.distraction.apply(w.world, d)
	}
	bindToVersion(v, w.effects[firstEffect:], w.usageChanges[firstChange:])
}

func (w *liveWorld) applyFault(v version) {
	w.fault = v.fault
	if v.isBad() {
		v.fault.apply(w.world, newDice(w.seed, "fault of "+v.faultOf))
	}
}

// bindToVersion makes the changes take this version for the new one, whenever it runs.
func bindToVersion(v version, effects []effect, usageChanges []func(*usage)) {
	isLasting := v.distraction.name == droppedRoute.name // later versions don't bring it back
	for i, e := range effects {
		effects[i].change = func(f *flow) {
			f.isNew = f.version == v.name || isLasting && f.version > v.name
			e.change(f)
		}
	}
	for i, change := range usageChanges {
		usageChanges[i] = func(u *usage) {
			u.isNew = u.version == v.name
			change(u)
		}
	}
}

// rollBack ends the rollout, and replaces all instances at once, unless the twist says otherwise.
func (w *liveWorld) rollBack(to version, t int, how twist) {
	w.events = nil
	w.badVersionRuns = span{}
	delays := w.listDelays(how)
	w.rollout = rollout{firstWorkAt: t + tick + w.service.startTime, endsAt: t + tick + w.service.startTime}
	bad := w.instances[len(w.instances)-len(delays):]
	for _, i := range w.instances {
		switch n := slices.Index(bad, i); {
		case i.job != watched:
		case n >= 0:
			i.listed.until = min(i.listed.until, w.rollout.endsAt+delays[n])
		default:
			i.listed.until = min(i.listed.until, w.rollout.endsAt)
		}
	}
	for _, delay := range delays {
		w.rollout.fresh = append(w.rollout.fresh, w.addInstance(watched, to.name, t+tick+delay, w.service.startTime))
	}
	if to.fault.symptom == down { // the other faults follow the version by themselves
		w.applyFault(to)
	}
}

// listDelays says how much later than reported a rollback replaces each instance.
func (w *liveWorld) listDelays(how twist) []int {
	delays := make([]int, w.service.instances)
	for n := 1; n < len(delays); n++ {
		delays[n] = how.rollbackTakes * n / (len(delays) - 1) / tick * tick
	}
	if how.rollbackMisses {
		delays[0] = forever
	}
	return delays
}
