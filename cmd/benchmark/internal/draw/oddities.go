package draw

import (
	"fmt"
	"math"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/rules"
)

// oddities are what only the services of situations have.
type oddities struct {
	lacksStartTimes, hasRawPaths, hasFlappingAlert bool

	moreProbes   float64 // a second, for each instance
	moreRoutes   []*route
	moreReleases int // an hour apart, before the earlier one
	usualDelay   int // of the earlier releases' starts
	planLines    string
}

// trait changes an ordinary service.
type trait func(*service, dice)

func newOrdinaryService(d dice) service {
	return service{
		instances: 2 + d.IntN(3), rate: 10, usualErrors: 0.002, median: 0.04, startTime: d.seconds(10, 35), strategy: rules.StrategyRolling,
		hasVersions: true, hasRoutes: true, shape: drawDrift(d), memory: 200e6, garbage: 0.1,
	}
}

// drawDrift varies by 40% over a day, and by 20% within minutes.
func drawDrift(d dice) recording {
	const daily, drifting, keptEachMinute = 0.4, 0.2, 0.82
	r, peak, drift := recording{Name: "drifting"}, 2*math.Pi*d.Float64(), 0.0
	for t := 0.0; t < 3*day; t += minute {
		drift = keptEachMinute*drift + drifting*math.Sqrt(1-keptEachMinute*keptEachMinute)*d.NormFloat64()
		r.Percents = append(r.Percents, 100*(1+daily*math.Sin(peak+2*math.Pi*t/day))*math.Exp(drift))
	}
	return r
}

func (s *service) scaleDemand(factorAt func(t int) float64) {
	for i := range s.shape.Percents {
		s.shape.Percents[i] *= factorAt(i*minute - s.past())
	}
}

func bursty(s *service, d dice) {
	s.olderPast = day
	factor := 1.0
	s.scaleDemand(func(int) float64 {
		if d.chance(0.3) {
			factor = 1 - factor
		}
		return factor
	})
}

func hourly(s *service, _ dice) {
	s.olderPast = day
	s.scaleDemand(func(t int) float64 { return oneIf((t+week+5*minute)%hour < 15*minute) })
}

func beforeNight(s *service, _ dice) {
	s.olderPast = 2 * day
	s.scaleDemand(func(t int) float64 { return max(0.002, oneIf((t+week-5*minute)%day >= 8*hour)) })
}

func bare(s *service, _ dice)         { s.lacksStartTimes, s.hasVersions, s.memory = true, false, 0 }
func inPlace(s *service, _ dice)      { s.isInPlace = true }
func alone(s *service, _ dice)        { s.instances = 1 }
func proxied(s *service, _ dice)      { s.hasProxy = true }
func inCluster(s *service, _ dice)    { s.hasPods = true }
func mostlyProbed(s *service, _ dice) { s.hasRoutes, s.moreProbes = false, 5 }
func unlabelled(s *service, _ dice)   { s.hasRoutes = false }
func rawPaths(s *service, _ dice)     { s.hasRawPaths = true }
func startsSlowly(s *service, _ dice) { s.hasEarlierRelease, s.usualDelay = true, 9*minute }

func deploysOften(s *service, _ dice) {
	s.hasEarlierRelease, s.moreReleases, s.olderPast = true, 3, 3*hour
}

func withRate(rate float64) trait { return func(s *service, _ dice) { s.rate = rate } }

func withPast(seconds int) trait { return func(s *service, _ dice) { s.olderPast = seconds - history } }

var (
	smallRoute  = &route{path: "/checkout", status: "200", share: 0.005, slowness: 1}
	smallTenant = &route{path: mainRoute.path, tenant: "acme", status: "200", share: 0.005, slowness: 1}
)

func withSmallRoute(s *service, _ dice) { s.rate, s.moreRoutes = 100, []*route{smallRoute} }

func withSmallTenant(s *service, _ dice) {
	s.rate, s.moreRoutes = 100, []*route{smallTenant}
	s.planLines = "rule = [{ kind = 'error-rate', by = ['tenant'] }, { kind = 'latency' }]\n"
}

func withManyRoutes(s *service, _ dice) {
	for rank := 3; rank <= 200; rank++ {
		s.moreRoutes = append(s.moreRoutes, &route{path: fmt.Sprint("/route-", rank), status: "200", share: 1 / float64(rank), slowness: 1})
	}
}

func withFlappingAlert(s *service, _ dice) {
	s.hasFlappingAlert, s.planLines = true, "alerts = ['Backlog']\n"
}

// playAlert fires about once an hour, for about five minutes.
func (w *world) playAlert(store *harness.Store) {
	series := store.FindOrAdd("__name__", "ALERTS", "alertname", "Backlog", "alertstate", "firing", "job", watched)
	d, isFiring := newDice(w.seed, "alert"), false
	for t := -week; t <= w.endsAt(); t += minute {
		isFiring = d.IntN(60) == 0 || isFiring && d.IntN(5) > 0
		series.Write(t, 1, isFiring)
	}
}
