package draw

// Faults that lose good answers without an error, and harmless changes that look like them.

// noAnswer is the status of a request that hangs, and so is never counted.
const noAnswer = "nothing"

// latestLoss counts from the end of the rollout, and leaves the bake more time than a page may take.
const latestLoss = 15 * minute

// lose takes a share of the chosen answers from the new version, from its start or later.
func (w *world) lose(d dice, share float64, isChosen func(*flow) bool) {
	status, from := pick(d, "302", "400", "401", "404", "429", "503", noAnswer, noAnswer, noAnswer), 0
	if d.chance(0.5) {
		from = w.rollout.endsAt + d.seconds(0, latestLoss)
	}
	w.faultAt = from
	w.notef("%.0f%% get %s from %s", 100*share, status, duration(from))
	w.change(watched, span{from, forever}, func(f *flow) {
		switch {
		case !f.isNew || !f.route.hasUsers() || !isChosen(f):
		case status == noAnswer:
			f.rate *= 1 - share
		default:
			f.refused, f.refusal = share, status
		}
	})
}

func loseMostAnswers(w *world, d dice) { w.lose(d, d.size(0.8, 1), everywhere) }

func loseRoute(w *world, d dice) {
	w.notef("on %s, which has %.0f%%", slowRoute.path, 100*w.service.shareOf(slowRoute))
	w.lose(d, 1, func(f *flow) bool { return f.route == slowRoute })
}

func loseInstance(w *world, d dice) {
	victim := pick(d, w.rollout.fresh...)
	w.notef("on %s", victim.name)
	w.lose(d, 1, func(f *flow) bool { return f.instance == victim })
}

// drainInstance has the router send an instance's requests to the others.
func drainInstance(w *world, d dice) {
	for _, i := range w.drawVictims(d, w.distracted.from, 1) {
		i.routed.until = w.distracted.from
	}
}

// changeSlowRoute lasts as long as the distraction.
func (w *world) changeSlowRoute(isChosen func(*flow) bool, change func(*flow)) {
	w.change(watched, w.distracted, func(f *flow) {
		if f.route == slowRoute && isChosen(f) {
			change(f)
		}
	})
}

func mergeRoutes(w *world, _ dice) {
	w.changeSlowRoute(everywhere, func(f *flow) { f.route = mainRoute })
}

func renameRoute(w *world, _ dice) {
	w.changeSlowRoute(onNew, func(f *flow) { f.route = renamedRoute })
}

func removeRoute(w *world, _ dice) {
	w.changeSlowRoute(onNew, func(f *flow) { f.refused, f.refusal = 1, "404" })
}

// restRoute rests every hour, because the history has no nights.
func restRoute(w *world, d dice) {
	length := d.seconds(10*minute, 40*minute)
	w.notef("for %s of every hour", duration(length))
	w.change(watched, always, func(f *flow) {
		if f.route == slowRoute && (f.t-w.distracted.from+2*week)%hour < length {
			f.rate = 0
		}
	})
}

// autoscale adds and removes instances in turn, every few minutes.
func autoscale(w *world, d dice) {
	grows := d.chance(0.5)
	for t := w.distracted.from; t < w.endsAt(); t += d.seconds(5*minute, 15*minute) {
		count := 1 + d.IntN(w.service.instances/2)
		if grows {
			for _, model := range w.drawVictims(d, t, count) {
				w.addInstance(watched, model.version, t, w.service.startTime)
			}
		} else {
			for _, i := range w.drawVictims(d, t, min(count, len(w.serving(watched, t))/2)) {
				i.routed.until, i.listed.until = t, t+drainTime
			}
		}
		grows = !grows
	}
}

// throttleClient refuses only what comes on top of the users' requests.
func throttleClient(w *world, d dice) {
	extra := d.size(0.3, 10)
	w.notef("%.1f times more requests get 429", extra)
	w.change(watched, w.distracted, func(f *flow) {
		if f.route == mainRoute {
			f.rate *= 1 + extra
			f.refused, f.refusal = (f.refused+extra)/(1+extra), "429"
		}
	})
}
