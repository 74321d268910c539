package plantest_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

// timedRoute gets so many requests at each scrape, and all take as long.
type timedRoute struct {
	path              string
	requests, seconds float64
}

// histogramShape says what a service's durations show. Its counter always has routes.
type histogramShape struct {
	hasRoutes bool
	edges     []float64
}

var (
	fineEdges       = []float64{0.05, 0.1, 0.25, 0.5, 2.5, 10, math.Inf(1)}
	histogramShapes = map[string]histogramShape{
		"buckets by route": {true, fineEdges}, "buckets": {false, fineEdges}, "mean by route": {true, nil}, "mean": {false, nil},
	}
)

// series keeps the routes of a histogram that has none apart by a label that means nothing.
func (h histogramShape) series(version, values string, routes []timedRoute) string {
	var text strings.Builder
	add := func(metric, labels string, step float64) {
		fmt.Fprintf(&text, "  %s{job=\"shop\", version=%q, %s} 0+%g%s\n", metric, version, labels, step, values)
	}
	for i, r := range routes {
		label := fmt.Sprintf("path=%q", r.path)
		add("http_requests_total", label+`, code="200"`, r.requests)
		if !h.hasRoutes {
			label = fmt.Sprintf(`worker="%d"`, i)
		}
		add("http_request_duration_seconds_count", label, r.requests)
		add("http_request_duration_seconds_sum", label, r.requests*r.seconds)
		for _, edge := range h.edges {
			within := r.requests
			if r.seconds > edge {
				within = 0
			}
			add("http_request_duration_seconds_bucket", fmt.Sprintf(`%s, le="%g"`, label, edge), within)
		}
	}
	return text.String()
}

func (h histogramShape) release(before, after []timedRoute) string {
	return "load 15s from -30m\n" + h.series("1.0", "x120 stale", before) + "load 15s\n" + h.series("1.1", "x60", after) + "announce 1.1 by=eve\n"
}

const (
	passesQuietly = "advance 11m\nexpect outcome passed\nexpect no message to=pager"
	goesBack      = "advance 8m30s\nexpect rollback 1.0\nexpect message \"rolled back\" to=pager"
)

// Axiom 10. Every other seed has a new route.
func TestChangedMixOfRoutesCausesNoRollback(t *testing.T) {
	for name, h := range testsize.Cases(histogramShapes) {
		t.Run(name, func(t *testing.T) {
			isNew := false
			forSeeds(t, 2, "shop", func(r *rand.Rand) string {
				list := timedRoute{"/list", float64(100 + r.IntN(900)), 0.01 + 0.08*r.Float64()}
				export := timedRoute{"/export", float64(20 + r.IntN(500)), 0.6 + 5*r.Float64()}
				before := []timedRoute{list}
				isNew = !isNew
				if !isNew {
					before = append(before, timedRoute{export.path, math.Ceil(export.requests / math.Pow(50, r.Float64()) / 2), export.seconds})
				}
				script := h.release(before, []timedRoute{list, export})
				if h.hasRoutes {
					return script + passesQuietly
				}
				return script + "advance 14m\nexpect no rollback"
			})
		})
	}
}

func TestSlowRouteHidesNoSlowdown(t *testing.T) {
	usual := []timedRoute{{"/list", 110, 0.03}, {"/pay", 60, 0.04}, {"/export", 30, 0.7}}
	slow := []timedRoute{{"/list", 110, 0.53}, {"/pay", 60, 0.54}, {"/export", 30, 1.2}}
	for name, h := range testsize.Cases(histogramShapes) {
		t.Run(name+", an old route", func(t *testing.T) {
			forSeeds(t, 1, "shop", func(*rand.Rand) string { return h.release(usual, slow) + goesBack })
		})
		t.Run(name+", a new route", func(t *testing.T) {
			want := goesBack
			if name == "mean" {
				want = "advance 11m\nexpect ruling ask\nexpect message \"/export has 15% of the requests, usually 0%\"\nexpect message to=pager"
			}
			forSeeds(t, 1, "shop", func(*rand.Rand) string { return h.release(usual[:2], slow) + want })
		})
	}
}

func TestReadinessCheckOfAnyNameMayFailAtTheStart(t *testing.T) {
	for _, path := range []string{"/api/ready", "/shop/ready", "/warm"} {
		t.Run(path, func(t *testing.T) {
			forSeeds(t, 1, "shop", func(*rand.Rand) string {
				return fmt.Sprintf(`load 15s from -30m
  http_requests_total{job="shop", version="1.0", path="/list", code="200"} 0+300x127 stale
  http_requests_total{job="shop", version="1.0", path=%[1]q, code="200"} 0+9x127 stale
load 15s
  http_requests_total{job="shop", version="1.1", path="/list", code="200"} _x8 300+300x60
  http_requests_total{job="shop", version="1.1", path=%[1]q, code="503"} _ 9+9x6 70x60
  http_requests_total{job="shop", version="1.1", path=%[1]q, code="200"} _x8 2+9x60
announce 1.1 by=eve step=started
advance 3m
expect no message to=pager
announce 1.1 by=eve
`, path) + passesQuietly
			})
		})
	}
}

func TestRouteThatFailedOnTheOldVersionTooStaysExcusedOnceThatIsGone(t *testing.T) {
	forSeeds(t, 1, "shop", func(*rand.Rand) string {
		return `load 15s from -30m
  http_requests_total{job="shop", version="1.0", path="/list", code="200"} 0+1440x148 stale
  http_requests_total{job="shop", version="1.0", path="/list", code="500"} 0+60x148 stale
  http_requests_total{job="shop", version="1.0", path="/pay", code="200"} 0+10x128 1280x19 stale
load 15s
  http_requests_total{job="shop", version="1.0", path="/pay", code="500"} 0x7 0+10x20 stale
  http_requests_total{job="shop", version="1.1", path="/list", code="200"} 0+1440x120
  http_requests_total{job="shop", version="1.1", path="/list", code="500"} 0+60x120
  http_requests_total{job="shop", version="1.1", path="/pay", code="200"} 0+10x8 80x111
  http_requests_total{job="shop", version="1.1", path="/pay", code="500"} 0x7 0+10x112
announce 1.1 by=eve
advance 25m
expect no rollback
expect message "1.0 is affected as well"
expect message to=pager`
	})
}

func TestBrokenRouteOnlyAsksIfItAloneIsCalledLikeClockwork(t *testing.T) {
	for name, c := range testsize.Cases(map[string]struct {
		atRandom, likeClockwork float64
		codeOfUsers             int
		want                    string
	}{
		"a probe":        {0, 5, 200, "advance 9m\nexpect ruling ask\nexpect message \"like a health check\"\nexpect message to=pager"},
		"users call it":  {5, 0, 200, goesBack},
		"users fail too": {0, 5, 500, goesBack},
	}) {
		t.Run(name, func(t *testing.T) {
			forSeeds(t, 1, "shop", func(r *rand.Rand) string {
				return fmt.Sprintf(`load 15s from -90m
  http_requests_total{job="shop", version="1.0", path="/list", code="200"} %s stale
  http_requests_total{job="shop", version="1.0", path="/api/status", code="200"} %s stale
load 15s
  http_requests_total{job="shop", version="1.1", path="/list", code="%d"} 0+100x60
  http_requests_total{job="shop", version="1.1", path="/api/status", code="503"} 0+5x60
announce 1.1 by=eve
`, countUp(r, 100, 0, 361, 361), countUp(r, c.atRandom, c.likeClockwork, 361, 361), c.codeOfUsers) + c.want
			})
		})
	}
}
