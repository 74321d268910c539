package draw

// later lets a fault begin in the middle of the bake.
func later(apply script) script {
	return func(w *world, d dice) {
		w.faultAt = midBake(w, d).from
		apply(w, d)
	}
}

func (w *world) hang(share float64, isChosen func(*flow) bool) {
	w.change(watched, span{w.faultAt, forever}, func(f *flow) {
		if f.route.hasUsers() && isChosen(f) {
			f.rate, f.hung = f.rate*(1-share), f.rate*share
		}
	})
}

func hang(share float64) script { return func(w *world, _ dice) { w.hang(share, onNew) } }

func hangOne(w *world, _ dice) {
	w.hang(1, func(f *flow) bool { return f.instance == w.rollout.fresh[0] })
}

func hangAtEnd(w *world, _ dice) {
	w.faultAt = w.rollout.endsAt + 29*minute
	w.hang(1, onNew)
}

func dieSlowly(w *world, d dice) {
	for _, i := range w.rollout.fresh {
		for t := i.routed.from; t < w.endsAt(); {
			t += d.seconds(8*minute, 12*minute)
			i.down = append(i.down, span{t, t + 10})
		}
	}
}

func neverSwitch(w *world, _ dice) {
	for _, old := range w.serving(watched, 0) {
		old.routed.until, old.listed.until = forever, forever
	}
	for _, i := range w.rollout.fresh {
		i.routed.until = 0
	}
}

func breakSmallRoute(w *world, _ dice) {
	w.harm(watched, always, trouble{failing: 1}, func(f *flow) bool { return f.isNew && f.route == smallRoute })
}

func failSome(w *world, _ dice) { w.harm(watched, always, trouble{failing: 0.05}, onNew) }

func failSomeAfterOutage(w *world, d dice) {
	w.harm(watched, span{0, 90 * minute}.shift(-d.seconds(8*hour, day)), trouble{failing: 0.5}, everywhere)
	failSome(w, d)
}

func slowMainRoute(w *world, _ dice) {
	w.harm(watched, always, trouble{delay: 0.15}, func(f *flow) bool { return f.isNew && f.route == mainRoute })
}
