package draw

import (
	"cmp"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
)

// FirstWideSeed is where, in each million, seeds begin to draw what this file has too, and a harmless change beside the rest.
const FirstWideSeed = 900_000

const (
	week = 7 * day
	// A week's samples take seconds to play, so few services have them, and only small ones.
	weekChance, maxInstancesOfWeek = 0.1, 2
	// paymentShare of the requests take paymentMedian seconds, however fast the others are.
	paymentShare, paymentMedian = 0.004, 0.7
)

// paymentRoute has no requests unless the service hasPayments.
var paymentRoute = &route{path: "/pay", status: "200", share: paymentShare}

var wideFaults = []fault{
	{name: "slow-payments", class: plainlyBad, symptom: slow, needs: allOf(starts, routeLabel, busyPayments), apply: slowPayments},
	{name: "pool-runs-out", class: otherBad, symptom: failing, needs: allOf(starts, steadyParts, spareInstance), apply: breakOneAfterAnother},
}

var scrapeGap = distraction{name: "scrape-gap", isHarmless: true, when: forMinutes, apply: stallScrapes}

// harmlessChanges come with the version, and have no symptom.
var harmlessChanges = findDistractions("few-milliseconds", "filling-cache")

func (s *service) widen(d dice) {
	s.hasPayments, s.hasProxy = d.chance(0.5), d.chance(0.3)
	if d.chance(weekChance) && s.instances <= maxInstancesOfWeek {
		s.olderPast = week
	}
}

// past is for how long the service has samples before its release.
func (s service) past() int { return history + s.olderPast }

// busyPayments are one a second.
func busyPayments(s service) bool { return s.hasPayments && s.rate*paymentShare >= 1 }

// slowPayments adds too little to the mean of all requests to be felt there.
func slowPayments(w *world, d dice) {
	const everyNthTick = 4
	w.harm(watched, always, trouble{delay: d.size(3, 6)}, func(f *flow) bool {
		return f.isNew && f.route == paymentRoute && f.t/tick%everyNthTick == 0
	})
}

// breakOneAfterAnother lets the instances fail every request, at ages that differ by minutes.
func breakOneAfterAnother(w *world, d dice) {
	first, spread := w.rollout.endsAt+d.seconds(cleanTime, 15*minute), d.seconds(3*minute, 5*minute)
	w.faultAt = first + spread
	w.notef("fault from %s to %s", duration(first), duration(w.faultAt))
	for n, i := range w.rollout.fresh {
		w.change(watched, span{first + n*spread/(len(w.rollout.fresh)-1), forever}, func(f *flow) {
			if f.instance == i && f.route.hasUsers() {
				f.failing = 1
			}
		})
	}
}

func forMinutes(w *world, d dice) span {
	from := afterRollout(w, d).from
	return span{from, from + d.seconds(minute, 4*minute)}
}

// stallScrapes stores no sample of any service, and ends no series.
func stallScrapes(w *world, _ dice) { w.unscraped = w.distracted }

// playProxy counts the users' requests in front of the service, where those that get no answer fail too.
func (w *world) playProxy(store *harness.Store, users map[int]experience) {
	series := func(code string) *harness.Series {
		return store.FindOrAdd("__name__", "traefik_service_requests_total", "service", watched+"@docker", "code", code)
	}
	answered, failed, d := series("200"), series("504"), newDice(w.seed, "proxy")
	var all, bad int
	for t := -history; t <= w.endsAt(); t += scrapeInterval {
		now := users[t]
		now.rate, now.failed = now.rate+now.hung, now.failed+now.hung
		requests := d.Poisson(cmp.Or(now.rate, w.service.demand(t)) * scrapeInterval)
		all += requests
		bad += d.Binomial(requests, now.trouble().failing)
		if !w.unscraped.has(t) {
			answered.Add(t, float64(all-bad))
			failed.Add(t, float64(bad))
		}
	}
}
