package compare_test

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
)

func newShop(payShare float64, more ...route) []route {
	pay := route{map[string]string{"path": "/pay", "method": "post", "code": "500", "exception": "NoCard", "tenant": "acme"}, 0.5, payShare}
	browse := route{map[string]string{"path": "/browse", "code": "500", "tenant": "others"}, 100, 0.02}
	return append([]route{browse, pay}, more...)
}

func newRawPaths(n int) (all []route) {
	for i := range n {
		all = append(all, newRoute(fmt.Sprintf("/item/%d", i), 0.2, 0.02))
	}
	return all
}

func withRouteLabel(label string, all []route) []route {
	for _, r := range all {
		r.labels[label] = r.labels["path"]
		delete(r.labels, "path")
	}
	return all
}

func TestRoutesAreJudgedOneByOne(t *testing.T) {
	const passes, waits, asks, rollsBack = "passes", "waits", "asks", "rolls back"
	byTenant := func(w *routeWorld) {
		w.config.Settings.By, w.config.Settings.SeriesSelection.RouteLabels = []string{"tenant"}, nil
	}
	failLater := func(w *routeWorld) { w.isUnreadable = func(age time.Duration) bool { return age > 3*time.Minute } }
	failYesterday := func(w *routeWorld) {
		today, broken := w.service, newShop(1)
		w.past, w.service = 25*time.Hour, func(age time.Duration) []route { return changeAt(-1420*time.Minute, broken, today(age))(age) }
	}
	flaky, surge := newShop(0, newRoute("/flaky", 1, 0.4)), newShop(0, newRoute("/flaky", 60, 0.4))
	for name, c := range map[string]struct {
		before, after []route
		change        func(*routeWorld)
		want, says    string
	}{
		"a small dead route":                    {newShop(0), newShop(1), nil, rollsBack, "It never failed before. All other routes are fine. The errors are NoCard (new). In all: "},
		"a plan that judges only the sum":       {newShop(0), newShop(1), func(w *routeWorld) { w.config.Settings.JudgesRoutes = false }, passes, ""},
		"a route that works in the control":     {newShop(0), newShop(1), func(w *routeWorld) { w.control = changeAt(0, nil, newShop(0)) }, rollsBack, "POST /pay fails 100% ("},
		"a route that fails in the control too": {newShop(0), newShop(1), func(w *routeWorld) { w.control = w.service }, rollsBack, ""},
		"the same, from the third minute": {nil, nil, func(w *routeWorld) {
			w.service = changeAt(2*time.Minute, newShop(0), newShop(1))
			w.control = w.service
		}, waits, "may have the same regression"},
		"a route that always failed":                 {newShop(1), newShop(1), nil, passes, ""},
		"a route that broke before":                  {nil, nil, func(w *routeWorld) { w.service = changeAt(-9*time.Minute, newShop(0), newShop(1)) }, passes, ""},
		"a cache takes the good requests":            {[]route{newRoute("/a", 100, 0.02)}, []route{newRoute("/a", 25, 0.08)}, nil, asks, ""},
		"a cache takes those of one route":           {newShop(0, newRoute("/a", 20, 0.02)), newShop(0, newRoute("/a", 4, 0.1)), nil, asks, ""},
		"a cache beside a dead route":                {newShop(0, newRoute("/a", 200, 0.02)), newShop(1, newRoute("/a", 25, 0.16)), nil, rollsBack, ""},
		"fewer requests, of which more fail":         {[]route{newRoute("/a", 100, 0.02)}, []route{newRoute("/a", 25, 0.3)}, nil, rollsBack, ""},
		"a new route that fails":                     {newShop(0), newShop(0, newRoute("/new", 30, 1)), nil, asks, "It is new"},
		"a new route that works":                     {newShop(0), newShop(0, newRoute("/new", 30, 0.02)), nil, passes, ""},
		"unmatched requests":                         {newShop(0), newShop(0, newRoute("UNKNOWN", 0.5, 1)), nil, passes, ""},
		"unmatched requests that multiply and fail":  {[]route{newRoute("/a", 100, 0), newRoute("UNKNOWN", 0.1, 0)}, []route{newRoute("/a", 70, 0), newRoute("UNKNOWN", 30, 1)}, nil, rollsBack, ""},
		"a route that failed at this time yesterday": {newShop(0), newShop(1), failYesterday, asks, ""},
		"one tenant":                                 {newShop(0), newShop(1), byTenant, asks, "tenant=acme fails 100%"},
		"one tenant in a raised rule":                {newShop(0), newShop(1), func(w *routeWorld) { byTenant(w); w.config.Settings.IsRaised = true }, rollsBack, ""},
		"a route in doubt that can't be read":        {newShop(0), newShop(1), failLater, waits, "can't be read"},
		"a changed mix":                              {flaky, surge, nil, passes, "The mix of requests has changed"},
		"a changed mix that can't be read":           {flaky, surge, failLater, passes, "can't be read"},
		"a changed mix above max":                    {flaky, surge, func(w *routeWorld) { w.config.Limit = new(0.05) }, rollsBack, ""},
		"another known route label":                  {newShop(0), withRouteLabel("route", newShop(1)), nil, rollsBack, "POST /pay"},
		"an unknown route label":                     {flaky, withRouteLabel("url", newShop(0, newRoute("/flaky", 1, 0.4))), nil, passes, "another label"},
		"renamed routes that all fail":               {newShop(0), []route{newRoute("/v2", 100, 0.5)}, nil, rollsBack, "The errors are status 500."},
		"raw paths in the new version":               {newShop(0), newRawPaths(1200), nil, passes, "more than 1,000 routes"},
		"raw paths all along":                        {newRawPaths(1200), newRawPaths(1200), nil, passes, "more than 1,000 routes"},
	} {
		t.Run(name+" "+c.want, func(t *testing.T) {
			w := newRouteWorld(1, c.before, c.after)
			if c.change != nil {
				c.change(w)
			}
			o, got := w.bake(t, 12*time.Minute), waits
			switch {
			case o.rolledBackAt > 0:
				got = rollsBack
			case o.blamedAt > 0:
				got = asks
			case o.passes():
				got = passes
			}
			if got != c.want || !strings.Contains(o.last.Reason, c.says) || o.rolledBackAt > 7*time.Minute {
				t.Errorf("it %s: %s", got, o)
			}
		})
	}
}

func TestSpikeOfALargeRouteIsAwaitedIfSmallOnesHadSome(t *testing.T) {
	for length, rollsBack := range map[time.Duration]bool{2 * time.Minute: false, time.Hour: true} {
		w := newRouteWorld(1, nil, nil)
		w.service = func(age time.Duration) []route {
			all := newShop(0, newRoute("/cart", 20, 0))
			if age < 0 && age%(40*time.Minute) == 0 {
				all[1].share = 0.7
			}
			if since := age - 8*time.Minute; since > 0 && since <= length {
				all[2].share = 0.4
			}
			return all
		}
		if o := w.bake(t, 16*time.Minute); o.blamedAt > 0 != rollsBack || o.rolledBackAt > 0 != rollsBack {
			t.Errorf("for %s: %s", length, o)
		}
	}
}

func TestNamesOfRoutesStayShortLines(t *testing.T) {
	before := newShop(0)
	for i := range 30 {
		before = append(before, newRoute(fmt.Sprint(i, "\n\x1b[2J<b>\u202e", strings.Repeat("ä", 500)), 1, 0))
	}
	after := slices.Clone(before)
	after[9].share = 1
	e := newRouteWorld(1, before, after).bake(t, 7*time.Minute).last
	text, _ := json.Marshal(e)
	if !strings.HasPrefix(e.Reason, "7??[2J<b>?ää") || len(text) > 4000 || len(e.Breakdown.Parts) != rules.MaxBreakdownParts || !e.Breakdown.Parts[0].IsWorse {
		t.Errorf("got %d bytes: %s", len(text), text)
	}
}

func TestRouteOfTheReasonIsTheSubjectOfThePlotUntilItHasRecovered(t *testing.T) {
	const title = "POST /pay: failed requests"
	broken := newRouteWorld(1, newShop(0), newShop(1)).bake(t, 7*time.Minute).last.Figures
	if len(broken) != 1 || broken[0].Title != title || broken[0].Value != 1 || !broken[0].IsSubject {
		t.Errorf("broken: %+v", broken)
	}
	w := newRouteWorld(1, newShop(1), newShop(0))
	w.service = changeAt(-7*time.Minute, newShop(0), newShop(1))
	before := w.service
	w.service = func(age time.Duration) []route { return changeAt(0, before(age), newShop(0))(age) }
	recovered := w.run(t, 2*time.Minute, (*compare.Rule).NewVerificationEvidence).last.Figures
	if len(recovered) != 1 || recovered[0].Title != title || recovered[0].Value != 0 {
		t.Errorf("recovered: %+v", recovered)
	}
}

func TestPlotsOfLateTroubleShowTheSharesOfTheReason(t *testing.T) {
	w := newRouteWorld(1, newShop(0), newShop(0))
	w.service = changeAt(7*time.Minute, newShop(0), newShop(1))
	e := w.bake(t, 9*time.Minute).last
	if len(e.Figures) != 1 || e.Figures[0].Value != 1 || !strings.Contains(e.Reason, "fails 100%") {
		t.Errorf("the route's plot shows %+v: %s", e.Figures, e.Reason)
	}

	allFail := newShop(0)
	for i := range allFail {
		allFail[i].share = 1
	}
	w = newRouteWorld(1, newShop(0), newShop(0))
	w.service = changeAt(7*time.Minute, newShop(0), allFail)
	if e := w.bake(t, 8*time.Minute).last; *e.ShownValue() != 1 || *e.MeasuredValue > 0.5 {
		t.Errorf("the sum's plot shows %g of %g: %s", *e.ShownValue(), *e.MeasuredValue, e.Reason)
	}
}

func TestRollbackIsVerifiedOnTheBrokenRoute(t *testing.T) {
	for want, after := range map[rules.Verdict][]route{rules.VerdictHealthy: newShop(0), rules.VerdictBreached: newShop(1), rules.VerdictInconclusive: newShop(0)[:1]} {
		w := newRouteWorld(1, newShop(1), after)
		since, before := w.service, newShop(0)
		w.service = func(age time.Duration) []route { return changeAt(-7*time.Minute, before, since(age))(age) }
		if o := w.run(t, 2*time.Minute, (*compare.Rule).NewVerificationEvidence); o.last.Verdict != want {
			t.Errorf("want %s, got %s", want, o)
		}
	}
}

// newMixWorld multiplies each route's traffic by up to 30, or divides it.
func newMixWorld(seed uint64) *routeWorld {
	w := newRouteWorld(seed, nil, nil)
	before := newRoutes(w.random, 2+w.random.IntN(8))
	before = append(before, newRoute("/flaky", math.Pow(10, -2+2.5*w.random.Float64()), w.random.Float64()))
	remix := func() []route {
		after := slices.Clone(before)
		for i := range after {
			after[i].rate *= math.Pow(30, 2*w.random.Float64()-1)
		}
		return after
	}
	if w.service = changeAt(time.Duration(w.random.IntN(8))*time.Minute, before, remix()); seed%3 > 0 {
		w.control = changeAt(0, nil, remix())
	}
	if seed%3 == 2 {
		w.config.Settings.ControlGroups = []rules.ControlGroupKind{rules.ControlPreviousVersion}
	}
	return w
}

func TestChangedMixOfRoutesNeverCausesRollback(t *testing.T) {
	for seed := range uint64(18) {
		if o := newMixWorld(seed).bake(t, 15*time.Minute); o.rolledBackAt > 0 {
			t.Errorf("seed %d: %s", seed, o)
		}
	}
}

func TestSplittingIntoMoreRoutesBreachesNoHealthyVersion(t *testing.T) {
	for seed, n := range []int{1, 2, 5, 20, 60, 350} {
		all := newRoutes(rand.New(rand.NewPCG(uint64(seed), 1)), n)
		for i := range all {
			all[i].share = 0.01
		}
		w := newRouteWorld(uint64(seed), all, all)
		w.clusterSize = 3
		if o := w.bake(t, 12*time.Minute); !o.passes() || n > 300 && !strings.Contains(o.last.Reason, "300 busiest") {
			t.Errorf("%d routes: %s", n, o)
		}
	}
}
