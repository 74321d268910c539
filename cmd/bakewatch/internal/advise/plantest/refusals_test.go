package plantest_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

var (
	fromRelease = minutes{0, appFuture}
	always      = minutes{-1e6, appFuture}
	oneRoute    = map[string]float64{"": 8}
	fourRoutes  = map[string]float64{"/list": 8, "/item": 1, "/cart": 1, "/pay": 1}
)

const (
	soonGoesBack = "advance 7m\nexpect rollback 1.0"
	onlyPages    = "advance 9m\nexpect no rollback\nexpect message to=pager"
	staysLive    = "advance 14m\nexpect no rollback"
)

// shop restarts for its release.
func shop(routes map[string]float64, stories ...func(*demand)) app {
	return app{name: "shop", routes: routes, restarts: []minutes{{-0.05, 0}}, answer: func(d *demand) {
		for _, story := range stories {
			story(d)
		}
	}}
}

// adding returns a story in which so many times the users' requests come on top, and get a status.
func adding(code string, times float64, during minutes) func(*demand) {
	return func(d *demand) {
		if during.contains(d.minute) {
			d.rate *= 1 + times
			d.codes[code] = times / (1 + times)
		}
	}
}

func onRoute(route string, story func(*demand)) func(*demand) {
	return func(d *demand) {
		if d.route == route {
			story(d)
		}
	}
}

func scaling(factor float64, during minutes) func(*demand) {
	return func(d *demand) {
		if during.contains(d.minute) {
			d.rate *= factor
		}
	}
}

func withDefaults(script string, apps ...app) appStory {
	return appStory{apps: apps, script: script}
}

func TestRefusalsThatReplaceMostSuccessesGoBack(t *testing.T) {
	all404 := shop(oneRoute, answering("404", 1, fromRelease))
	runAppStories(t, testsize.Cases(map[string]appStory{
		"all get 404":                    withDefaults(soonGoesBack, all404),
		"two thirds get 403":             withDefaults(soonGoesBack, shop(fourRoutes, answering("403", 0.66, fromRelease))),
		"three small routes of four":     withDefaults("advance 9m\nexpect rollback 1.0", shop(fourRoutes, answering("400", 1, fromRelease, "/item", "/cart", "/pay"))),
		"clients try three times":        withDefaults(soonGoesBack, shop(fourRoutes, answering("403", 1, fromRelease), scaling(3, fromRelease))),
		"a third has always got 401":     withDefaults(soonGoesBack, shop(fourRoutes, answering("401", 0.33, always), answering("404", 0.67, fromRelease))),
		"most have always got 404":       withDefaults(soonGoesBack, shop(oneRoute, answering("404", 0.6, always), answering("400", 0.4, fromRelease))),
		"gRPC says that nothing exists":  withDefaults(soonGoesBack, shop(oneRoute, answering("not_found", 1, fromRelease))),
		"the key alone":                  {apps: []app{all404}, plan: "refusals_roll_back = true", script: soonGoesBack},
		"not against the plan's own key": {apps: []app{all404}, plan: "refusals_roll_back = false", script: onlyPages},
	}))
}

func TestOtherRefusalsRollNothingBack(t *testing.T) {
	twoRoutes := map[string]float64{"/v1/list": 8, "/v2/list": 0.0}
	moves := onRoute("/v2/list", func(d *demand) {
		if fromRelease.contains(d.minute) {
			d.rate = 8
		}
	})
	fills := func(d *demand) {
		if fromRelease.contains(d.minute) {
			d.codes["404"] = max(0, 0.9-d.minute/5)
		}
	}
	scans := onRoute("other", func(d *demand) {
		if fromRelease.contains(d.minute) {
			d.rate, d.codes["404"] = 8, 1
		}
	})
	runAppStories(t, testsize.Cases(map[string]appStory{
		"a login is added":             withDefaults(onlyPages, shop(fourRoutes, answering("401", 1, fromRelease))),
		"a login redirects":            withDefaults(onlyPages, shop(fourRoutes, answering("302", 1, fromRelease))),
		"a login beside some 403":      withDefaults(onlyPages, shop(fourRoutes, answering("401", 0.6, fromRelease), answering("403", 0.4, fromRelease))),
		"a cache fills in the warm-up": {apps: []app{shop(fourRoutes, fills)}, plan: "bake = '30m'", script: staysLive},
		"a class may be a login":       withDefaults(onlyPages, shop(oneRoute, answering("4xx", 1, fromRelease))),
		"a login beside the usual 404": withDefaults(onlyPages, shop(fourRoutes, answering("404", 0.55, always), answering("401", 0.45, fromRelease))),
		"a limiter meets a surge":      withDefaults(staysLive, shop(fourRoutes, scaling(4, fromRelease), answering("429", 0.9, fromRelease))),
		"an open endpoint is closed":   withDefaults(onlyPages, shop(fourRoutes, answering("403", 1, fromRelease, "/cart"))),
		"half of the routes":           withDefaults(onlyPages, shop(fourRoutes, answering("403", 1, fromRelease, "/cart", "/pay"))),
		"a third is always refused":    withDefaults(staysLive+"\nexpect no message to=pager", shop(fourRoutes, answering("404", 0.33, always))),
		"one tenant asks badly":        withDefaults(staysLive, shop(fourRoutes, answering("400", 0.35, fromRelease))),
		"a scanner":                    withDefaults(staysLive, shop(oneRoute, adding("404", 4, fromRelease))),
		"a scanner while demand falls": withDefaults(staysLive, shop(map[string]float64{"/list": 8, "/pay": 2, "other": 0}, scaling(0.4, fromRelease), scans)),
		"a route has moved":            withDefaults(staysLive, shop(twoRoutes, answering("404", 1, fromRelease, "/v1/list"), moves)),
		"it began before":              withDefaults(staysLive, shop(oneRoute, answering("403", 1, minutes{-7, appFuture}))),
		"it begins late, and ends":     withDefaults(staysLive, shop(oneRoute, answering("403", 1, minutes{6, 10}))),
		"the event says traffic=less":  {apps: []app{shop(oneRoute, answering("404", 1, fromRelease))}, labels: "label.traffic=less", script: onlyPages},
	}))
}

func TestRefusalsKeepToThePlansOtherKeys(t *testing.T) {
	refusing := func(plan, script string) appStory {
		return appStory{apps: []app{shop(oneRoute, answering("404", 1, fromRelease))}, plan: plan, script: script}
	}
	mended := shop(oneRoute, answering("404", 1, minutes{0, 3}))
	mended.restarts = append(mended.restarts, minutes{2.95, 3}, minutes{8.95, 9})
	runAppStories(t, testsize.Cases(map[string]appStory{
		"the mode shadow":      refusing("mode = 'shadow'", staysLive+"\nexpect no message to=pager"),
		"the mode notify":      refusing("mode = 'notify'", staysLive+"\nexpect message \"refused or redirected\""),
		"a limit for errors":   refusing("[[rule]]\nkind = 'error-rate'\nmax = '2%'\nwindow = '5m'", soonGoesBack),
		"a warning":            refusing("[[rule]]\nkind = 'work'\nseverity = 'warning'", staysLive),
		"a longer for":         refusing("[[rule]]\nkind = 'work'\nfor = '6m'", "advance 5m\nexpect no rollback\nadvance 4m\nexpect rollback 1.0"),
		"the release after it": withDefaults("advance 9m\nexpect rollback 1.0\nannounce 1.2 by=eve service=shop\nadvance 14m\nexpect outcome passed", mended),
	}))
}

func TestACanaryThatRefusesGoesBack(t *testing.T) {
	const series = `load 15s from -40m
  http_requests_total{job="shop", version="1.0", instance="a", code="200"} 0+600x240
load 15s
  http_requests_total{job="shop", version="1.1", instance="b", code="404"} 0+60x80
`
	timeline{script: soonGoesBack}.run(t, series)
}

// Three processes answer at one address. Each refused requests only at its start, so their jumps look like new refusals.
func TestRefusalsInUnsoundCountsRollNothingBack(t *testing.T) {
	const series = `load 15s from -40m
  http_requests_total{job="shop", version="1.0", instance="a", code="200"} 0+600x240
load 15s
  http_requests_total{job="shop", version="1.1", instance="b", code="200"} _ 2 16 6 18 10 27 31 36 72 45 22 24 58 28 67 72 136 36 152 90 94 176 46 192 50 117 54 56 58 240 248 64 148 272 70 162 296 76 312 80
  http_requests_total{job="shop", version="1.1", instance="b", code="404"} _ 50 900 100 400 100 400 400 400 900 400 100 100 400 100 400 400 900 100 900 400 400 900 100 900 100 400 100 100 100 900 900 100 400 900 100 400 900 100 900 100
`
	timeline{script: "advance 9m\nexpect no rollback"}.run(t, series)
}

func TestARareRouteThatReturnsAfterARestartIsNoFallenCounter(t *testing.T) {
	stories := map[string]appStory{}
	for seed := range uint64(2) {
		a := shop(map[string]float64{"/": 3, "/orders": 2, "/rare": 0.02}, answering("500", 1, fromRelease, "/orders"))
		a.scrape, a.seed = 5*time.Second, seed // a step then has the last samples of the old process, and the first of the new one
		stories[fmt.Sprint("seed ", seed)] = withDefaults("advance 4m\nexpect rollback 1.0\nexpect no message \"A counter fell\"", a)
	}
	runAppStories(t, stories)
}

func TestAPassNamesAChangedShareOfSuccesses(t *testing.T) {
	const passes = "advance 12m\nexpect outcome passed\n"
	runAppStories(t, map[string]appStory{
		"a fifth is redirected": {apps: []app{shop(oneRoute, answering("303", 0.18, fromRelease))}, script: passes + `expect message "of requests are refused or redirected"`},
		"as many as ever":       {apps: []app{shop(oneRoute, answering("303", 0.18, always))}, script: passes + `expect no message "refused or redirected"`},
	})
}

func TestADashNamesNoRoute(t *testing.T) {
	const script = "advance 5m\nexpect message \"refused or redirected\"\nexpect no message \"Affected routes\""
	runAppStories(t, map[string]appStory{"Apache's handler": {apps: []app{shop(map[string]float64{"-": 8}, answering("403", 1, fromRelease))}, script: script}})
}

// The release is healthy, and something else begins to refuse or to fail its requests.
func TestRefusalsFromOutsideGoBackNoMoreOftenThanErrors(t *testing.T) {
	runInParallel(t, false)
	rollbacks := map[string]int{}
	for seed := range testsize.Seeds(100) {
		random := rand.New(rand.NewPCG(uint64(seed), 1))
		from := -3 + 11*random.Float64()
		during, share := minutes{from, from + 0.5 + 8*random.Float64()}, min(1, 0.3+random.Float64())
		routes, hasNeighbors := []map[string]float64{oneRoute, fourRoutes}[random.IntN(2)], random.IntN(3) == 0
		isBack := map[string]bool{}
		for _, code := range []string{"403", "503"} {
			apps := []app{shop(routes, answering(code, share, during))}
			apps[0].seed = uint64(seed)
			if hasNeighbors {
				apps = append(apps, neighbors(answering(code, share, during))...)
			}
			isBack[code] = findRollback(withDefaults("advance 20m\nexpect message to=chat", apps...).readJournal(t)) > 0
			if isBack[code] {
				rollbacks[code]++
			}
		}
		if isBack["403"] && !isBack["503"] {
			t.Errorf("seed %d: only refusals go back, for %.0f%% during %+v", seed, 100*share, during)
		}
	}
	t.Logf("rollbacks by status: %v", rollbacks)
}
