package draw

func (w *world) distractedFor(seconds int) span { return span{0, seconds}.shift(w.distracted.from) }

func restartOften(w *world, d dice) {
	for _, i := range w.instances {
		for t := i.routed.from; i.job == watched && t < w.endsAt(); {
			t += minute + int(d.ExpFloat64()*2*hour)
			i.down = append(i.down, span{t, t + 10})
		}
	}
}

func failInBursts(w *world, d dice) {
	for t := -w.service.past(); t < w.endsAt(); t += d.seconds(5*minute, hour) {
		share := d.size(0.02, 0.2)
		w.change(watched, span{t, t + d.seconds(10, minute)}, func(f *flow) { f.suffer(trouble{failing: share}) })
	}
}

func failNightly(w *world, d dice) {
	job := w.distractedFor(15 * minute)
	w.harm(watched, always, trouble{failing: d.size(0.03, 0.1)}, func(f *flow) bool { return job.has((f.t + week) % day) })
}

func startSlowAsUsual(w *world, d dice) {
	lengths := map[*instance]int{}
	for _, i := range w.instances {
		lengths[i] = d.seconds(8*minute, 12*minute)
	}
	w.harm(watched, always, trouble{delay: 0.3}, func(f *flow) bool { return f.age() < lengths[f.instance] })
}

func growHeap(w *world, _ dice) {
	w.usageChanges = append(w.usageChanges, func(u *usage) { u.memory += 3 * min(1, u.age/hour) })
}

func (w *world) failScrapes(during span) {
	for _, i := range w.rollout.fresh {
		i.unscraped = during
	}
}

func failOneScrape(w *world, _ dice)   { w.failScrapes(w.distractedFor(scrapeInterval)) }
func moveMetricsPort(w *world, _ dice) { w.failScrapes(always) }
func dropTarget(w *world, _ dice)      { w.rollout.fresh[0].listed.until = w.distracted.from }

func (w *world) scaleUsers(job string, during span, factor float64) {
	w.change(job, during, func(f *flow) {
		if f.route.hasUsers() {
			f.rate *= factor
		}
	})
}

func failOver(w *world, _ dice) {
	for _, job := range append([]string{watched}, neighbors...) {
		w.scaleUsers(job, w.distracted, 0)
	}
}

func removeTraffic(w *world, _ dice) {
	w.scaleUsers(watched, span{w.rollout.endsAt, forever}, 0.05)
	for i := range w.events {
		w.events[i].Labels = map[string]string{"traffic": "less"}
	}
}

func electLeader(w *world, _ dice) {
	for _, i := range w.rollout.fresh[1:] {
		i.routed.until = 0
	}
}

// evict leaves each instance listed for the five minutes that Kubernetes waits.
func evict(count int) script {
	return func(w *world, _ dice) {
		for _, i := range w.rollout.fresh[:count] {
			i.down, i.losesHost = append(i.down, w.distracted), true
			i.listed.until = w.distracted.from + 5*minute
			w.addInstance(watched, newVersion, i.listed.until, minute)
		}
	}
}

func addSlowInstances(w *world, d dice) {
	for range 3 {
		i := w.addInstance(watched, newVersion, w.distracted.from, d.seconds(3*minute, 4*minute))
		i.listed.until = w.distracted.from + 6*minute
	}
}

func awaitDependency(w *world, d dice) {
	upAt := d.seconds(30, 90)
	for _, i := range w.rollout.fresh {
		i.crash(d, span{0, upAt})
	}
}

func crashSidecars(w *world, d dice) {
	for _, i := range w.rollout.fresh {
		sidecar := w.addInstance(watched, "", i.listed.from, w.service.startTime)
		sidecar.name, sidecar.isSidecar, sidecar.routed.until = i.name, true, 0
		sidecar.crash(d, span{0, w.endsAt()})
	}
}

func restartAll(w *world, _ dice) {
	for n, i := range w.rollout.fresh {
		i.down = append(i.down, w.distractedFor(w.service.startTime).shift(40*n))
	}
}

func scanKnownRoutes(w *world, _ dice) {
	w.change(watched, w.distractedFor(10*minute), func(f *flow) {
		if f.route.hasUsers() {
			f.rate, f.refused, f.refusal = 2*f.rate, 0.5, "404"
		}
	})
}

func failSmallTenant(w *world, _ dice) {
	w.harm(watched, w.distracted, trouble{failing: 0.2}, func(f *flow) bool { return f.route == smallTenant })
}

func scaleRoute(r *route, factor float64) script {
	return func(w *world, _ dice) {
		w.change(watched, w.distracted, func(f *flow) {
			if f.route == r {
				f.rate *= factor
			}
		})
	}
}

func failFifty(w *world, _ dice) {
	w.harm(watched, w.distractedFor(10), trouble{failing: 0.001}, everywhere)
}

func loseThreeServices(w *world, d dice) {
	for _, job := range []string{watched, stranger, otherStranger} {
		w.strike(job, w.distractedFor(8*minute).shift(d.seconds(0, 30)), trouble{symptom: down})
	}
}
