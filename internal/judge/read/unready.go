package read

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

const (
	// maxProbedRoutes are for startup, readiness and liveness.
	maxProbedRoutes = 3
	// maxProbeRate is a second, for one route of one instance. The kubelet asks once at most, and a scrape may come late.
	maxProbeRate = 1.2
	// maxProbedShare of a service's requests may be probes. Beyond it, the instance lacks only routes that are seldom called.
	maxProbedShare = 2.0 / 3
	// maxChance is how likely it may be that users called just these routes.
	maxChance = 0.05
)

// readiness finds a probe whose name says too little. An instance that isn't ready has only ever been asked for a few routes,
// at a prober's pace, and has always failed one of them. Its first user ends that, so a broken route of users isn't hidden.
type readiness struct {
	isAwaited bool
	since     time.Time
	// probes stay for one more scrape, which has both their last failures and the first users.
	probes []string
}

// routeLife is what a process has answered on one route since it started.
type routeLife struct {
	all, failed, unavailable float64
	increase                 float64 // of this step
}

// routeLives has them by route.
type routeLives map[string]routeLife

func (lives routeLives) add(tr *track) {
	life := lives[tr.class.route]
	for _, c := range tr.counters {
		counts := tr.class.widen(c.quantity)
		if counts&requests != 0 {
			life.all += c.last
			life.increase += c.increase
		}
		if counts&failed != 0 {
			life.failed += c.last
		}
	}
	if tr.class.status.Name == "503" {
		life.unavailable += tr.total()
	}
	lives[tr.class.route] = life
}

func (lives routeLives) sum() (all, increase float64) {
	for _, life := range lives {
		all += life.all
		increase += life.increase
	}
	return all, increase
}

// findUnready needs each series by itself. In a proxy's metrics, an instance isn't one of the service.
func (s *stream) findUnready(t *table) {
	leavesProbesOut := s.layout.answers.hasUserRoutes && len(s.Selection.UsualProbes) > 0
	if t.subject != aboutAnswers || t.detail != bySeries || !leavesProbesOut || s.Unavailable != nil {
		return
	}
	byOwner, ofService := map[*owner]routeLives{}, routeLives{}
	for _, tr := range t.order {
		if !tr.isPresent || tr.class.isProbe || tr.total() == 0 || !t.isLive(tr.owner) {
			continue
		}
		if byOwner[tr.owner] == nil {
			byOwner[tr.owner] = routeLives{}
		}
		if len(byOwner[tr.owner]) <= maxProbedRoutes {
			byOwner[tr.owner].add(tr)
		}
		ofService.add(tr)
	}
	s.unready = map[string]bool{}
	for o, own := range byOwner {
		if _, increase := own.sum(); increase > 0 {
			o.readiness.update(s.at, own, own.failsAtProbePace(o.secondsCounted(t)) && (s.endInProbes(own) || own.lackUsersOf(ofService)))
		}
		s.unready[o.id] = o.readiness.isAwaited
	}
}

// secondsCounted is longer than a step if scrapes are rarer.
func (o *owner) secondsCounted(t *table) float64 {
	return max(t.elapsed.Seconds(), o.newStamp-cmp.Or(o.stamp, o.newStamp))
}

// update lets failures count once they last longer than any start.
func (r *readiness) update(at time.Time, own routeLives, isOnlyProbed bool) {
	switch {
	case isOnlyProbed && at.Sub(cmp.Or(r.since, at)) < picture.MaxDowntime:
		*r = readiness{isAwaited: true, since: cmp.Or(r.since, at), probes: slices.Collect(maps.Keys(own))}
	case r.isAwaited:
		r.isAwaited = false
	default:
		r.probes = nil
	}
}

func (lives routeLives) failsAtProbePace(seconds float64) bool {
	fails := false
	for route, life := range lives {
		if route == "" || life.increase > maxProbeRate*seconds {
			return false
		}
		fails = fails || life.failed >= life.all
	}
	return fails && len(lives) <= maxProbedRoutes
}

func (s *service) endInProbes(own routeLives) bool {
	for route := range own {
		if !s.endsInProbe(route) {
			return false
		}
	}
	return true
}

// lackUsersOf reports whether other instances get the requests that this one doesn't. A 503 says "not ready". Other failures
// could be those of a first user or of a renamed route, so they must repeat on a route that works elsewhere.
func (lives routeLives) lackUsersOf(service routeLives) bool {
	onSameRoutes := 0.0
	for route, life := range lives {
		worksElsewhere := service[route].all > service[route].failed
		if life.failed > life.unavailable && (life.all < 2 || !worksElsewhere) {
			return false
		}
		onSameRoutes += service[route].all
	}
	own, _ := lives.sum()
	all, _ := service.sum()
	share := onSameRoutes / all
	return share <= maxProbedShare && math.Pow(share, own) < maxChance
}

// isProbe goes by the instance for durations, which may have no routes.
func (s *stream) isProbe(t *table, tr *track) bool {
	if t.subject == aboutAnswers || t.subject == aboutCallers {
		return tr.class.isProbe || slices.Contains(tr.owner.readiness.probes, tr.class.route)
	}
	return tr.class.isProbe || s.unready[tr.owner.id]
}
