//go:build long

package compare_test

import (
	"flag"
	"slices"
	"strings"
	"testing"
	"time"
)

var routeRuns = flag.Uint64("route-runs", 10, "deployments in each world of TestFiguresByRoute")

func newHealthyRouteWorld(seed uint64, n int) (*routeWorld, []route) {
	w := newRouteWorld(seed, nil, nil)
	all := newRoutes(w.random, n)
	w.past, w.service = 24*time.Hour, changeAt(0, all, all)
	return w, all
}

// newBurstyRouteWorld has errors in threes. Twice an hour, some route fails 20% to 100% for one to three minutes.
func newBurstyRouteWorld(seed uint64) *routeWorld {
	w, all := newHealthyRouteWorld(seed, 200)
	bursts := map[int][]route{}
	for minute := -1440; minute < 30; minute += 1 + int(30*w.random.ExpFloat64()) {
		worse := slices.Clone(all)
		worse[w.random.IntN(len(all))].share = 0.2 + 0.8*w.random.Float64()
		for i := range 1 + w.random.IntN(3) {
			bursts[minute+i] = worse
		}
	}
	w.clusterSize, w.service = 3, func(age time.Duration) []route {
		if worse := bursts[int(age/time.Minute)]; worse != nil {
			return worse
		}
		return all
	}
	return w
}

func TestFiguresByRouteFindEveryDeadRoute(t *testing.T) {
	var slowest routeOutcome
	for seed := range *routeRuns {
		w, all := newHealthyRouteWorld(seed, 20)
		all[0].share = 0.04
		w.service = changeAt(0, append(slices.Clip(all), newRoute("/pay", 0.5, float64(seed%2)*0.01)), append(slices.Clip(all), newRoute("/pay", 0.5, 1)))
		o := w.bake(t, 7*time.Minute)
		if o.blamedAt == 0 || !strings.HasPrefix(o.last.Reason, "/pay fails 100%") {
			t.Errorf("seed %d: %s", seed, o)
		}
		if o.rolledBackAt == 0 {
			t.Logf("seed %d only asks so far", seed)
		}
		slowest.blamedAt, slowest.rolledBackAt = max(slowest.blamedAt, o.blamedAt), max(slowest.rolledBackAt, o.rolledBackAt)
	}
	t.Logf("at the latest found after %s, rolled back after %s", slowest.blamedAt, slowest.rolledBackAt)
}

func TestFiguresByRouteSpareHealthyVersions(t *testing.T) {
	steady := func(seed uint64) *routeWorld { w, _ := newHealthyRouteWorld(seed, 200); return w }
	for name, newWorld := range map[string]func(uint64) *routeWorld{"steady": steady, "bursty": newBurstyRouteWorld, "mix": newMixWorld} {
		t.Run(name, func(t *testing.T) {
			var blamed, rolledBack, waiting uint64
			for seed := range *routeRuns {
				switch o := newWorld(seed).bake(t, 30*time.Minute); {
				case o.rolledBackAt > 0:
					rolledBack++
					fallthrough
				case o.blamedAt > 0:
					blamed++
					t.Logf("seed %d: %s", seed, o)
				case !o.passes():
					waiting++
				}
			}
			t.Logf("of %d: %d rolled back, %d blamed, %d not passed at once", *routeRuns, rolledBack, blamed, waiting)
			if 1000*rolledBack > *routeRuns || 1000*blamed > 3**routeRuns {
				t.Error("the goal is 1 and 3 of 1,000")
			}
		})
	}
}
