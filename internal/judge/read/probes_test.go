package read

import (
	"fmt"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// answering is so many answers at each scrape.
type answering struct {
	route, code string
	count       float64
}

// watchAnswers has an old instance that stays, and a new one.
func watchAnswers(old, fresh []answering) *watch {
	s := &server{}
	scrape := func(version string, from time.Duration, all []answering) {
		for _, a := range all {
			name := labels.FromStrings("__name__", "requests", "instance", version, "version", version, "route", a.route, "code", a.code)
			for at := from + tick; at <= 17*time.Minute; at += tick {
				s.add(name, at, a.count*float64((at-from)/tick))
			}
		}
	}
	scrape("1", -10*time.Minute, old)
	scrape("2", 0, fresh)
	w := newWatch(s, selections["label"])
	w.source.Selection.UsualProbes = []string{"/healthz", "/health", "/health/live", "/live", "/ready", "/metrics"}
	w.source.Scope, w.source.Histogram = must(promql.NewSeriesScope(w.source.Selection)), nil
	return w
}

var shoppers = answering{"/items", "200", 100}

func TestUsualProbeUnderAPrefixCountsNeitherNowNorInThePast(t *testing.T) {
	t.Parallel()
	for route, want := range map[string]float64{
		"/api/ready": 0, "/shop/v2/health/": 0, "/a.$b/healthz": 0, "/q/health/live": 0, "/internal/metrics": 0,
		"/orders/ready": 3, "/api/status": 3, "/api/live": 3, "/patients/:id/health": 3, "/api/already": 3,
	} {
		for _, d := range []detail{bySeries, byInstance, summed} {
			both := []answering{shoppers, {route, "503", 3}}
			w := watchAnswers(both, both)
			w.detail = d
			expect(t, route+" before", w.readPast(t, RecentPast).past.Before.Whole.Answers.Failed, want)
			expect(t, route, sumSteps(w.follow(t, tick), version).failed, want)
		}
	}
}

func TestProbeIsKnownByWhatItsInstanceAnswers(t *testing.T) {
	t.Parallel()
	usual := []answering{shoppers, {"/warm", "200", 3}}
	for name, c := range map[string]struct {
		old, fresh []answering
		want       float64 // failures of users in a minute
	}{
		"an unknown name":          {usual, []answering{{"/warm", "503", 3}}, 0},
		"with another status":      {usual, []answering{{"/warm", "500", 3}}, 0},
		"new, beside a liveness":   {usual, []answering{{"/up", "200", 1}, {"/started", "503", 1}}, 0},
		"new, under any prefix":    {usual, []answering{{"/shop/ready", "500", 1}}, 0},
		"new, while users come":    {usual, []answering{shoppers, {"/api/health", "500", 3}}, 0},
		"a broken route of users":  {usual, []answering{shoppers, {"/warm", "503", 3}}, 12},
		"a tiny canary":            {usual, []answering{{"/items", "503", 1}}, 4},
		"a renamed route":          {usual, []answering{{"/v2/items", "500", 3}}, 12},
		"more than a prober asks":  {usual, []answering{{"/warm", "503", 30}}, 120},
		"it fails only sometimes":  {usual, []answering{{"/warm", "503", 1}, {"/warm", "200", 2}}, 4},
		"the service's only route": {[]answering{{"/api/ready", "200", 3}}, []answering{{"/api/ready", "503", 3}}, 12},
	} {
		expect(t, name, sumSteps(watchAnswers(c.old, c.fresh).catchUp(t, time.Minute), version).failed, c.want)
	}
}

func TestFailuresOfAnInstanceThatNeverGetsReadyCountInTheEnd(t *testing.T) {
	t.Parallel()
	steps := watchAnswers([]answering{shoppers}, []answering{{"/warm", "503", 3}}).catchUp(t, 16*time.Minute)
	expect(t, "failures", steps[len(steps)-1].Version.Answers.Failed, 3)
}

func TestManyPrefixedProbesKeepQueriesShort(t *testing.T) {
	t.Parallel()
	old := []answering{shoppers}
	for i := range 150 {
		old = append(old, answering{fmt.Sprintf("/tenants/%d/healthz", i), "200", 1})
	}
	w := watchAnswers(old, nil).spoil(func(query string, _ time.Duration, _ *rules.QueryResult) {
		if len(query) > 2000 {
			t.Fatalf("%d bytes: %s", len(query), query)
		}
	})
	expect(t, "requests", sumSteps(w.readPast(t, RecentPast).follow(t, tick), whole).all, shoppers.count)
}
