package plantest_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

var (
	byRoute     = histogramShapes["buckets by route"]
	usualRoutes = []timedRoute{{"/list", 200, 0.03}, {"/pay", 40, 0.04}, {"/login", 10, 0.04}}
)

// slowed returns usualRoutes with so many more seconds each.
func slowed(list, pay, login float64) []timedRoute {
	routes := slices.Clone(usualRoutes)
	for i, more := range []float64{list, pay, login} {
		routes[i].seconds += more
	}
	return routes
}

// serve lets the version, as a new process, answer for so many minutes from now.
func (h histogramShape) serve(version string, minutes int, routes []timedRoute) string {
	return "load 15s from -1s\n" + h.series(version, fmt.Sprintf("x%d stale", 4*minutes-1), routes)
}

func (h histogramShape) usualPast() string {
	return "load 15s from -1h1m\n" + h.series("1.0", "x243 stale", usualRoutes)
}

// rolledBack ends when 1.0 has recovered.
func (h histogramShape) rolledBack(slow []timedRoute) string {
	return h.usualPast() + h.serve("1.1", 8, slow) + "announce 1.1 by=ben\nadvance 8m\nexpect rollback 1.0\nexpect message \"If the change is intended\" to=chat\n" +
		"answer ana accept refused\n" + h.serve("1.0", 11, usualRoutes) + "advance 11m\nexpect outcome rolled-back\n"
}

func runScript(t *testing.T, plan, script string) {
	t.Helper()
	forSeeds(t, 1, plan, func(*rand.Rand) string { return script })
}

func TestAcceptedAfterItsRollbackAVersionPassesAndIsUsual(t *testing.T) {
	for name, h := range testsize.Cases(histogramShapes) {
		t.Run(name, func(t *testing.T) {
			slow := slowed(0.4, 0.4, 0.4)
			runScript(t, "shop", h.rolledBack(slow)+"answer ana accept\nanswer ana accept refused\nexpect message \"can be deployed again\"\n"+
				h.serve("1.1", 11, slow)+"announce 1.1 by=ben\n"+passesQuietly+"\nexpect message \"That is accepted up to\"\n"+
				h.serve("1.2", 11, slow)+"announce 1.2 by=ben\n"+passesQuietly+"\n"+
				h.serve("1.3", 11, slowed(3, 3, 3))+"announce 1.3 by=ben\nadvance 10m\nexpect rollback 1.2")
		})
	}
}

func TestAcceptanceCoversNothingElse(t *testing.T) {
	for name, c := range testsize.Cases(map[string]struct{ accepted, later []timedRoute }{
		"above the ceiling":        {slowed(0.4, 0.4, 0.4), slowed(1, 1, 1)},
		"a small route beside all": {slowed(0.4, 0.4, 0.4), slowed(0.4, 0.4, 3)},
		"another route":            {slowed(0, 2, 0), slowed(0, 2, 1)},
	}) {
		t.Run(name, func(t *testing.T) {
			runScript(t, "shop", byRoute.rolledBack(c.accepted)+"answer ana accept\n"+byRoute.serve("1.1", 11, c.later)+"announce 1.1 by=ben\n"+goesBack+
				"\nexpect message \"accepted only up to\" to=pager")
		})
	}
}

func TestAcceptingAnswersAQuestionAndCanBeTakenBack(t *testing.T) {
	asked := byRoute.usualPast() + byRoute.serve("1.1", 20, slowed(0, 2, 0)) + "announce 1.1 %s\nadvance 5m\nexpect ruling ask\n"
	for name, c := range testsize.Cases(map[string]struct{ by, rest string }{
		"accepted":            {"by=ben", "answer ben accept refused\nanswer ana accept route=/pay up_to=5s\nadvance 6m\nexpect outcome passed"},
		"after a keep":        {"by=ben", "answer ana keep\nanswer ana accept\nadvance 6m\nexpect outcome passed"},
		"taken back":          {"by=ben", "answer ana accept\nadvance 1m\nexpect verdict latency healthy\nanswer ana unaccept\nadvance 1m\nexpect ruling ask"},
		"an unknown deployer": {"", "answer ana accept\nadvance 1m\nexpect ruling ask\nexpect message \"ana voted to keep\"\nanswer ben accept\nadvance 5m\nexpect outcome passed"},
	}) {
		t.Run(name, func(t *testing.T) { runScript(t, "asking", fmt.Sprintf(asked, c.by)+c.rest) })
	}
}

func TestLabelAcceptsOneVersionWhereThePlanAllowsIt(t *testing.T) {
	const label = " by=ben label.accept=\"latency 600ms\"\n"
	past, slow := byRoute.usualPast(), slowed(0.4, 0.4, 0.4)
	for name, c := range testsize.Cases(map[string]struct{ plan, script string }{
		"allowed":     {"accepting", byRoute.serve("1.1", 11, slow) + "announce 1.1" + label + passesQuietly},
		"not allowed": {"shop", byRoute.serve("1.1", 11, slow) + "announce 1.1" + label + goesBack + "\nexpect message \"counts for nothing\""},
		"left in place": {"accepting", byRoute.serve("1.1", 11, usualRoutes) + "announce 1.1" + label + passesQuietly + "\n" + byRoute.serve("1.2", 11, slow) +
			"announce 1.2" + label + "advance 9m\nexpect rollback 1.1\nexpect message \"left in place from 1.1\""},
	}) {
		t.Run(name, func(t *testing.T) { runScript(t, c.plan, past+c.script) })
	}
}

func TestErrorsCanBeAcceptedUnlessGraveOrOverALimit(t *testing.T) {
	runInParallel(t, false)
	for _, c := range []struct {
		keys string
		bad  int
		rest string
	}{
		{"", 50, "answer ben accept\nadvance 3m\nexpect outcome passed"},
		{"", 400, "answer ben accept refused"},
		{", max = '2%'", 50, "answer ben accept refused"},
	} {
		requirePass(t, "authority = [{ decide = 'ask' }]\nrule = [{ kind = 'error-rate'"+c.keys+" }]",
			loadRequests("1.0", 60, 60, 1000, 1)+loadRequests("1.1", 0, 20, 1000-c.bad, c.bad)+"announce 1.1 by=ana\nadvance 4m\nexpect ruling ask\n"+c.rest)
	}
}

func TestAcceptedRouteStaysAcceptedBesideTheNextChange(t *testing.T) {
	runScript(t, "accepting", byRoute.usualPast()+byRoute.serve("1.1", 5, slowed(0, 1, 0))+"announce 1.1 by=ben label.accept=\"latency /pay 2s\"\nadvance 5m\n"+
		byRoute.serve("1.2", 11, slowed(0, 1, 1))+"announce 1.2 by=ben label.accept=\"latency /login 2s\"\n"+passesQuietly)
}
