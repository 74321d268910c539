package draw

// fault is what is wrong with the new version.
type fault struct {
	name        string
	class       class
	symptom     symptom
	needs       need
	apply       func(*world, dice)
	neverStarts bool
}

var noFault = fault{name: "none"}

// The first three are listed twice, so that the class with a goal gets most draws.
var faults = []fault{
	errorFault, slowFault, crashFault,
	errorFault, slowFault, crashFault,
	{name: "route-errors", class: plainlyBad, symptom: failing, apply: breakRoute},
	{name: "never-starts", class: otherBad, symptom: down, needs: starts, neverStarts: true},
	{name: "errors-at-an-age", class: otherBad, symptom: failing, needs: starts, apply: breakAtAge},
	{name: "recurring-errors", class: otherBad, symptom: failing, apply: breakRepeatedly},
	{name: "late-errors", class: badLookalike, symptom: failing, apply: breakLateOn(onNew)},
	{name: "breaks-both-versions", class: badLookalike, symptom: failing, needs: canary, apply: breakBothVersions},
}

// quietFaults need no error and no restart.
var quietFaults = []fault{
	{name: "loses-route", class: losing, needs: allOf(starts, steadyParts, routeLabel), apply: loseRoute},
	{name: "loses-instance", class: losing, needs: allOf(starts, steadyParts, spareInstance, upToTenInstances), apply: loseInstance},
	{name: "loses-most", class: losing, needs: allOf(starts, steadyParts), apply: loseMostAnswers},
	{name: "tripled-mean", class: slower, needs: noticeableDurations, apply: tripleDurations},
	{name: "much-memory", class: doomed, needs: starts, apply: inflateMemory},
	{name: "memory-leak", class: doomed, needs: starts, apply: leakMemory},
	{name: "handle-leak", class: doomed, needs: starts, apply: leakHandles},
	{name: "new-addresses", class: doomed, needs: starts, apply: dieAndMove},
}

var (
	errorFault = fault{name: "errors", class: plainlyBad, symptom: failing, apply: breakFromStart}
	slowFault  = fault{name: "slowdown", class: plainlyBad, symptom: slow, apply: breakFromStart}
	crashFault = fault{name: "crashes", class: plainlyBad, symptom: down, apply: crashInLoop}
)

func (f fault) drawTrouble(d dice) trouble { return drawTrouble(d, []symptom{f.symptom}) }

func breakFromStart(w *world, d dice) { w.harm(watched, always, w.fault.drawTrouble(d), onNew) }

func breakRoute(w *world, d dice) {
	w.harm(watched, always, trouble{failing: d.size(0.5, 1)}, func(f *flow) bool { return f.isNew && f.route == slowRoute })
}

func crashInLoop(w *world, d dice) {
	for _, i := range w.rollout.fresh {
		i.crash(d, span{w.faultAt, w.endsAt()})
	}
}

// crash waits between the processes as Kubernetes does.
func (i *instance) crash(d dice, during span) {
	t := max(during.from, i.routed.from)
	for wait := 10; t < during.until; wait = min(2*wait, 5*minute) {
		t += d.seconds(10, minute)
		i.down = append(i.down, span{t, t + wait})
		t += wait
	}
}

// dieAndMove replaces each dead instance by one with another address, as ECS and Nomad do.
func dieAndMove(w *world, d dice) {
	life := d.seconds(minute, 4*minute)
	w.notef("each lives about %s", duration(life))
	for _, i := range w.rollout.fresh {
		for i.routed.from < w.endsAt() {
			diesAt := i.routed.from + life + d.seconds(-20, 20)
			i.down = append(i.down, span{diesAt, forever})
			i.listed.until = diesAt + d.seconds(0, 30)
			i = w.addInstance(watched, newVersion, i.listed.until, w.service.startTime)
		}
	}
}

func tripleDurations(w *world, _ dice) {
	w.change(watched, always, func(f *flow) {
		if f.isNew && f.route.hasUsers() {
			f.slowness *= 3
		}
	})
}

func breakAtAge(w *world, d dice) {
	age := d.seconds(2*minute, 15*minute)
	w.notef("fault at the age of %s", duration(age))
	w.harm(watched, always, w.fault.drawTrouble(d), func(f *flow) bool { return f.isNew && f.age() >= age })
}

func breakRepeatedly(w *world, d dice) {
	period := d.seconds(3*minute, 6*minute)
	w.notef("fault for 1m of every %s", duration(period))
	w.harm(watched, always, w.fault.drawTrouble(d), func(f *flow) bool { return f.isNew && f.t%period < minute })
}

func breakLateOn(isChosen func(*flow) bool) func(*world, dice) {
	return func(w *world, d dice) {
		w.lateFaultAt = w.rollout.endsAt + d.seconds(cleanTime, latestOnset)
		w.notef("fault from %s", duration(w.lateFaultAt))
		w.harm(watched, span{w.lateFaultAt, forever}, w.fault.drawTrouble(d), isChosen)
	}
}

func breakBothVersions(w *world, d dice) {
	w.harm(watched, span{w.rollout.firstWorkAt, forever}, w.fault.drawTrouble(d), w.untilGone(0))
}

func breakBothVersionsLate(w *world, d dice) { breakLateOn(w.untilGone(0))(w, d) }

// breakWhatOutlivesIt is like a poisoned cache, or a backlog.
func breakWhatOutlivesIt(w *world, d dice) {
	harm, lingers := w.fault.drawTrouble(d), d.seconds(minute, 8*minute)
	w.notef("it lingers for %s", duration(lingers))
	w.harm(watched, span{w.rollout.firstWorkAt, forever}, harm, w.untilGone(lingers))
}

// untilGone chooses the requests of all versions, until some time after the new one has gone.
func (w *world) untilGone(lingers int) func(*flow) bool {
	return func(f *flow) bool { return f.t < w.goneAt+lingers }
}
