package life

type group uint8

const (
	bad group = iota
	ordinary
	oddInput
	event
)

// world is a kind of deployment. Without a script, it is a plain rollout.
type world struct {
	group   group
	name    string
	service service
	script  func(*scene)
}

var (
	bare       = service{lacksStartTimes: true, lacksVersions: true}
	proxied    = service{hasProxy: true}
	neighbored = service{neighbors: 2}
	probed     = service{lacksRoutes: true, probes: 5}
)

var worlds = []world{
	{bad, "never starts, beside the old version", service{}, neverStart},
	{bad, "never starts, in place, bare metrics", bare, func(s *scene) { replaceInPlace(s); delayStart(s, forever) }},
	{bad, "crash loop", service{}, crashAtStart},
	{bad, "crash loop, bare metrics", bare, crashAtStart},
	{bad, "crash loop that begins later", service{}, func(s *scene) { crashAll(s, s.later()) }},
	{bad, "each instance dies every 8–12m", service{}, dieSlowly},
	{bad, "hangs at the start", service{}, func(s *scene) { stick(s, 0, 0); s.beginsAt = s.rolledOutAt }},
	{bad, "hangs later", service{}, hang},
	{bad, "hangs later, behind a proxy", proxied, hang},
	{bad, "hangs later, no route label, mostly probes", probed, hang},
	{bad, "hangs later, 0.1 requests a second", service{rate: 0.1}, hang},
	{bad, "hangs later, bursty traffic", service{rhythm: bursty}, hang},
	{bad, "hangs a minute before the bake ends", service{}, func(s *scene) { s.beginsAt = s.rolledOutAt + 29*minute; stick(s, s.beginsAt, 0) }},
	{bad, "only one instance hangs", service{}, func(s *scene) { s.fresh[0].stuck = span{s.later(), forever} }},
	{bad, "throughput collapses to a tenth", service{}, func(s *scene) { stick(s, s.later(), 0.1) }},
	{bad, "the router never switches", service{}, neverSwitch},
	{bad, "a route with 0.5% of 100 requests a second fails", service{rate: 100, layout: smallRoute}, changeAtStart(change{routeFailing: 1})},
	{bad, "5% errors, earlier starts were clean", service{deploysDaily: true}, changeAtStart(change{failing: 0.05})},
	{bad, "5% errors, the same after an outage of 90m yesterday", service{deploysDaily: true, hadOutage: true}, changeAtStart(change{failing: 0.05})},
	{bad, "most requests get slower, but not the tail", service{}, changeAtStart(change{slowerMiddle: 8})},
	{bad, "nearly every answer is 404", service{}, changeAtStart(change{refused: 0.95})},
	{bad, "memory leaks", service{deploysDaily: true}, leak},
	{bad, "one base image breaks 50 services of one owner, first 8m", service{neighbors: 49, age: 3 * hour}, breakBaseImage},

	{ordinary, "a plain rollout", service{}, nil},

	{oddInput, "restarted in place, bare metrics", bare, replaceInPlace},
	{oddInput, "0.1 requests a second", service{rate: 0.1}, nil},
	{oddInput, "bursty traffic", service{rhythm: bursty}, nil},
	{oddInput, "idle for 45m of each hour", service{rhythm: hourly}, nil},
	{oddInput, "each instance always restarts about every 2h", service{restartsOften: true}, nil},
	{oddInput, "no route label, mostly probes", probed, nil},
	{oddInput, "raw paths, another ID on each instance", service{hasRawPaths: true}, nil},
	{oddInput, "a scrape of all instances fails once", service{}, func(s *scene) { t := s.later(); failScrapes(s, span{t, t + scrapeInterval}) }},
	{oddInput, "service discovery drops a target", service{}, func(s *scene) { s.fresh[0].end(s.later()) }},
	{oddInput, "a quiet night begins", service{rhythm: nightly}, nil},
	{oddInput, "ten minutes of history", service{age: 10 * minute}, nil},
	{oddInput, "no history", service{age: tick}, nil},
	{oddInput, "200 routes", service{rate: 17, layout: manyRoutes, age: day + hour}, nil},
	{oddInput, "every start is slow for 8–12m", service{deploysDaily: true, startsCold: true}, nil},
	{oddInput, "a heap grows after every start", service{deploysDaily: true, heapGrows: true}, nil},
	{oddInput, "an alert flaps all week", service{alertFlaps: true}, nil},

	{event, "a failover takes the traffic of all services", neighbored, changeLater(forever, change{lost: 1})},
	{event, "the release removes 95% of the traffic, and says so", service{}, removeTraffic},
	{event, "only a leader works", service{}, electLeader},
	{event, "a spot node goes", service{}, func(s *scene) { loseNodes(s, 1) }},
	{event, "two spot nodes go at once", service{}, func(s *scene) { loseNodes(s, 2) }},
	{event, "the autoscaler grows and shrinks", service{}, func(s *scene) { autoscale(s, 10) }},
	{event, "the autoscaler adds pods that take 3–4m to start", service{}, func(s *scene) { autoscale(s, 3*minute) }},
	{event, "the metrics port moved, behind a proxy", proxied, func(s *scene) { failScrapes(s, always) }},
	{event, "the metrics port moved, no proxy", service{}, func(s *scene) { failScrapes(s, always) }},
	{event, "pods wait 3–5m for a migration, as before", service{startsSlowly: true}, migrate},
	{event, "pods wait 3–5m for a migration, for the first time", service{}, migrate},
	{event, "pods crash for up to 90s until a dependency is up", service{}, awaitDependency},
	{event, "a sidecar crashes", service{}, crashSidecars},
	{event, "someone restarts all pods", service{}, restartAll},
	{event, "a scanner doubles the requests with 404s", service{}, changeLater(10*minute, change{lost: -1, refused: 0.5})},
	{event, "one small tenant's bad input fails a fifth of its requests", service{rate: 100, layout: smallTenant}, changeLater(forever, change{routeFailing: 0.2})},
	{event, "a slow route is called 30 times as often", service{layout: slowRoute}, changeLater(forever, change{routeGrowth: 29})},
	{event, "50 bad requests at 5,000 a second", service{rate: 5000}, changeLater(10, change{failing: 0.001})},
	{event, "a cache upstream takes the cheap half of the requests", service{}, changeLater(forever, change{lost: 0.5, slower: 1})},
	{event, "the instances of three services die together", neighbored, loseEverything},
}

// later lets the trouble begin in the middle of the bake.
func (s *scene) later() int {
	s.beginsAt = s.between(6*minute, 22*minute)
	return s.beginsAt
}

func changeLater(duration int, c change) func(*scene) {
	return func(s *scene) {
		t := s.later()
		s.change = c
		s.change.span = span{t, t + duration}
	}
}

// changeAtStart replaces all pods at once, so that no old one is left to compare with.
func changeAtStart(c change) func(*scene) {
	return func(s *scene) {
		delayStart(s, s.between(10, 35))
		s.beginsAt, s.change = s.rolledOutAt, c
		s.change.span = span{s.beginsAt, forever}
	}
}

func leak(s *scene) {
	for _, p := range s.fresh {
		p.leak = 20e6 / minute
	}
}

func breakBaseImage(s *scene) {
	changeAtStart(change{failing: 0.9})(s)
	s.endsAt = 8 * minute // a whole bake of each costs too much
	for _, old := range s.pods {
		if old.job != watched {
			s.addPod(old.job, "1.1", tick, s.rolledOutAt)
			old.end(s.rolledOutAt)
			s.alsoDeployed = append(s.alsoDeployed, old.job)
		}
	}
}

// delayStart starts all pods at once. Old ones with another address serve meanwhile.
func delayStart(s *scene, readyAt int) {
	s.rolledOutAt = readyAt
	for i, p := range s.fresh {
		p.listed.from, p.routed.from, p.down[0] = tick, readyAt, span{0, readyAt - tick}
		if s.old[i].end(readyAt); s.old[i].name == p.name {
			s.old[i].listed.until = tick
		}
	}
}

func neverStart(s *scene) { delayStart(s, forever) }
func migrate(s *scene)    { delayStart(s, s.between(3*minute, 5*minute)) }

func replaceInPlace(s *scene) {
	for i, p := range s.fresh {
		old := s.old[i]
		p.name, p.node, p.phase, old.listed.until = old.name, old.node, old.phase, p.listed.from
	}
}

// crash lets each process live for 10–40s, and waits between them as Kubernetes does.
func crash(s *scene, p *pod, during span) {
	for t, wait := during.from, 10; t < during.until; wait = min(2*wait, 5*minute) {
		p.down = append(p.down, span{t, t + wait})
		t += wait + s.between(10, 40)
	}
}

func crashAll(s *scene, from int) {
	for _, p := range s.fresh {
		crash(s, p, span{max(from, p.routed.from) + s.between(10, 40), horizon})
	}
}

func crashAtStart(s *scene) { crashAll(s, 0) }

func dieSlowly(s *scene) {
	for _, p := range s.fresh {
		for t := p.routed.from; t < horizon; {
			t += s.between(8*minute, 12*minute)
			p.down = append(p.down, span{t, t + 10})
		}
	}
}

func awaitDependency(s *scene) {
	delayStart(s, 15)
	until := s.between(30, 90)
	for i, p := range s.fresh {
		crash(s, p, span{s.between(15, 25), until})
		p.routed.from = max(until, p.down[len(p.down)-1].until) + tick
		s.old[i].end(p.routed.from)
		s.rolledOutAt = max(s.rolledOutAt, p.routed.from)
	}
}

func crashSidecars(s *scene) {
	for _, p := range s.fresh {
		sidecar := s.addPod(watched, "", p.listed.from, p.routed.from)
		sidecar.name, sidecar.port, sidecar.node, sidecar.routed, sidecar.isSidecar = p.name, ":15090", p.node, span{}, true
		crash(s, sidecar, span{p.routed.from + s.between(10, 40), horizon})
	}
}

func stick(s *scene, from int, share float64) {
	for _, p := range s.fresh {
		p.stuck, p.stuckShare = span{from, forever}, share
	}
}

func hang(s *scene) { stick(s, s.later(), 0) }

func neverSwitch(s *scene) {
	s.beginsAt = s.rolledOutAt
	for i, p := range s.fresh {
		p.routed = span{}
		s.old[i].end(forever)
	}
}

func failScrapes(s *scene, during span) {
	for _, p := range s.fresh {
		p.unscraped = during
	}
}

func removeTraffic(s *scene) {
	s.labels, s.change = map[string]string{"traffic": "less"}, change{span: span{s.rolledOutAt, forever}, lost: 0.95}
}

func electLeader(s *scene) {
	for _, p := range s.fresh[1:] {
		p.routed = span{}
	}
}

// loseNodes leaves each pod listed for the five minutes until it is evicted.
func loseNodes(s *scene, count int) {
	t := s.later()
	for _, p := range s.fresh[:count] {
		p.down = append(p.down, span{t, forever})
		p.end(t + 5*minute)
		s.addPod(watched, "1.1", t+5*minute, t+6*minute)
	}
}

func autoscale(s *scene, fastestStart int) {
	t := s.later()
	for range 3 {
		p := s.addPod(watched, "1.1", t, t+fastestStart+s.between(0, minute))
		p.down = append(p.down, span{t + 6*minute, forever})
		p.end(t + 6*minute + 30)
	}
}

func restartAll(s *scene) {
	t := s.later()
	for _, p := range s.fresh {
		p.down = append(p.down, span{t, t + s.between(10, 35)})
		t += 40
	}
}

func loseEverything(s *scene) {
	t := s.later()
	for _, p := range s.pods {
		p.down = append(p.down, span{t + s.between(0, 30), t + 8*minute})
	}
}
