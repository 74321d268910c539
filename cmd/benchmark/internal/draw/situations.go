package draw

import "regexp"

// situation is a kind of release that is too rare to be drawn by chance. Its seed draws only the details.
type situation struct {
	fault       fault
	distraction distraction
	traits      []trait
}

type script func(*world, dice)

func bad(name string, apply script, traits ...trait) situation {
	return situation{fault{name: name, class: otherBad, apply: apply}, noDistraction, traits}
}

func unstarted(name string, traits ...trait) situation {
	return situation{fault{name: name, class: otherBad, neverStarts: true}, noDistraction, traits}
}

// good takes nil for a plain rollout.
func good(name string, apply script, traits ...trait) situation {
	return situation{noFault, distraction{name: name, when: midBake, apply: apply}, traits}
}

func delayed(name string, traits ...trait) situation {
	return situation{noFault, distraction{name: name, delaysStart: true}, traits}
}

var situations = []situation{
	unstarted("never starts, beside the old version"),
	unstarted("never starts, and no instance serves", bare, inPlace, alone),
	unstarted("never starts, with pods", inCluster),
	bad("crash loop", crashInLoop),
	bad("crash loop, bare metrics", crashInLoop, bare),
	bad("crash loop, with pods", crashInLoop, inCluster),
	bad("crash loop that begins later", later(crashInLoop)),
	bad("each instance dies every 8–12m", dieSlowly),
	bad("hangs at the start", hang(1)),
	bad("hangs later", later(hang(1))),
	bad("hangs later, behind a proxy", later(hang(1)), proxied),
	bad("hangs later, no route label, mostly probes", later(hang(1)), mostlyProbed),
	bad("hangs later, 0.1 requests a second", later(hang(1)), withRate(0.1)),
	bad("hangs later, bursty traffic", later(hang(1)), bursty),
	bad("hangs a minute before the bake ends", hangAtEnd),
	bad("only one instance hangs", later(hangOne)),
	bad("throughput collapses to a tenth", later(hang(0.9))),
	bad("the router never switches", neverSwitch),
	bad("a route with 0.5% of 100 requests a second fails", breakSmallRoute, withSmallRoute),
	bad("5% errors, earlier starts were clean", failSome, deploysOften),
	bad("5% errors, the same after an outage of 90m yesterday", failSomeAfterOutage, deploysOften, withPast(day+history)),
	bad("most requests get slower, but not the tail", slowMainRoute),
	bad("half of the answers are 429", refuseHalf),
	bad("memory leaks", leakMemory, deploysOften),

	good("a plain rollout", nil),
	good("restarted in place, bare metrics", nil, bare, inPlace),
	good("0.1 requests a second", nil, withRate(0.1)),
	good("bursty traffic", nil, bursty),
	good("idle for 45m of each hour", nil, hourly),
	good("a quiet night begins", nil, beforeNight),
	good("no route label, mostly probes", nil, mostlyProbed),
	good("raw paths, another ID on each instance", nil, rawPaths),
	good("ten minutes of history", nil, withPast(10*minute)),
	good("no history", nil, withPast(tick)),
	good("200 routes", nil, withManyRoutes),
	good("an alert flaps all week", nil, withFlappingAlert),
	good("each instance always restarts about every 2h", restartOften, withPast(day)),
	good("errors always come in bursts", failInBursts, withPast(day)),
	good("a nightly job causes errors", failNightly, withPast(2*day+history)),
	good("a nightly job causes errors, for the second time", failNightly, withPast(day+history)),
	good("every start is slow for 8–12m", startSlowAsUsual, deploysOften),
	good("a heap grows after every start", growHeap, deploysOften),
	good("a scrape of all instances fails once", failOneScrape),
	good("service discovery drops a target", dropTarget),
	good("a failover takes the traffic of all services", failOver),
	good("the release removes 95% of the traffic, and says so", removeTraffic),
	good("only a leader works", electLeader),
	good("a spot node goes", evict(1)),
	good("two spot nodes go at once", evict(2)),
	good("two spot nodes go at once, with pods", evict(2), inCluster),
	good("the autoscaler grows and shrinks", autoscale),
	good("the autoscaler adds pods that take 3–4m to start", addSlowInstances),
	good("the metrics port moved, behind a proxy", moveMetricsPort, proxied),
	good("the metrics port moved, with pods", moveMetricsPort, inCluster),
	good("the metrics port moved, no proxy", moveMetricsPort),
	delayed("pods wait 2–9m for a migration, as before", startsSlowly),
	delayed("pods wait 2–9m for a migration, for the first time"),
	good("pods crash for up to 90s until a dependency is up", awaitDependency),
	good("a sidecar crashes", crashSidecars),
	good("someone restarts all pods", restartAll),
	good("a scanner doubles a known route's requests with 404s", scanKnownRoutes),
	good("one small tenant's bad input fails a fifth of its requests", failSmallTenant, withSmallTenant),
	good("a slow route is called 30 times as often", scaleRoute(slowRoute, 30)),
	good("a cache upstream takes the cheap half of the requests", scaleRoute(mainRoute, 0.4), unlabelled),
	good("50 bad requests at 5,000 a second", failFifty, withRate(5000)),
	good("the instances of three services die together", loseThreeServices),
}

// FindSituations returns so many releases of each situation whose name matches.
func FindSituations(first uint64, count int, pattern *regexp.Regexp) (found []Release) {
	for _, s := range situations {
		for i := range uint64(count) { //nolint:gosec // it isn't negative
			if r := s.draw(first + i); pattern.MatchString(r.kind()) {
				found = append(found, r)
			}
		}
	}
	return found
}

func (s situation) draw(seed uint64) Release {
	d := newDice(seed, "service")
	r := Release{seed: seed, service: newOrdinaryService(d), fault: s.fault, distraction: s.distraction}
	for _, change := range s.traits {
		change(&r.service, d)
	}
	return r
}

func midBake(_ *world, d dice) span { return span{d.seconds(6*minute, 22*minute), forever} }
