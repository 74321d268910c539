package plantest_test

import (
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

// neighbors returns two services without a release.
func neighbors(story func(*demand)) []app {
	return []app{{name: "git", routes: oneRoute, answer: story, seed: 1}, {name: "mail", routes: oneRoute, answer: story, seed: 2}}
}

func unscraped(during minutes, apps ...app) []app {
	for i := range apps {
		apps[i].unscraped = []minutes{during}
	}
	return apps
}

func TestDownFailingAndRefusingAreOneSymptom(t *testing.T) {
	outage, early := minutes{1.25, 8}, minutes{-1, 8}
	const isShared = "advance 12m\nexpect no rollback\nexpect message \"3 services got worse\""
	crashing := shop(oneRoute)
	crashing.restarts = []minutes{{-0.05, 0}, {1.5, 2}, {2.4, 3}, {3.4, 4}, {4.4, 5}, {5.4, 6}}
	dead := shop(oneRoute)
	dead.restarts = []minutes{fromRelease}
	beside := func(own app, others []app, script string) appStory {
		return withDefaults(script, append(others, own)...)
	}
	runAppStories(t, testsize.Cases(map[string]appStory{
		"down beside failing":     beside(unscraped(outage, shop(oneRoute))[0], neighbors(answering("503", 1, outage)), isShared),
		"down beside refusing":    beside(unscraped(outage, shop(oneRoute))[0], neighbors(answering("403", 1, outage)), isShared),
		"failing beside down":     beside(shop(oneRoute, answering("500", 1, outage)), unscraped(outage, neighbors(nil)...), isShared),
		"failing beside refusing": beside(shop(oneRoute, answering("500", 1, outage)), neighbors(answering("401", 1, outage)), isShared),
		"refusing beside failing": beside(shop(oneRoute, answering("404", 1, outage)), neighbors(answering("500", 1, outage)), isShared),
		"crashing beside failing": beside(crashing, neighbors(answering("503", 1, minutes{1.5, 6})), isShared),
		"the others failed first": beside(dead, neighbors(answering("503", 1, early)), "advance 7m\nexpect no rollback"),

		"a dead version breaks its callers":       beside(dead, neighbors(answering("503", 1, fromRelease)), soonGoesBack),
		"a refusing one does":                     beside(shop(oneRoute, answering("404", 1, fromRelease)), neighbors(answering("502", 1, minutes{0.2, appFuture})), soonGoesBack),
		"a scanner visits the others":             beside(shop(oneRoute, answering("500", 1, outage)), neighbors(adding("404", 2, outage)), soonGoesBack),
		"the others fail a few of their requests": beside(unscraped(outage, shop(oneRoute))[0], neighbors(answering("503", 0.05, outage)), soonGoesBack),
	}))
}

func TestAServiceThatGoesBackIsNoWitness(t *testing.T) {
	git := app{name: "git", routes: oneRoute, answer: answering("500", 1, minutes{1, 3.75})}
	own := shop(oneRoute, answering("500", 0.6, minutes{2.5, appFuture}))
	own.restarts = []minutes{{2.45, 2.5}}
	story := appStory{
		apps:   []app{own, git},
		before: "passed 6 service=git\nannounce 7 service=git by=eve\nadvance 150s\n", script: "advance 4m\nexpect rollback 1.0\nexpect no message \"2 services got worse\"",
	}
	runAppStories(t, map[string]appStory{"its own release broke it": story})
}

func TestTheUsualStartComesFromRecentStarts(t *testing.T) {
	const waits = "advance 7m\nexpect no rollback"
	quick, long := []minutes{{-120, -119.8}, {-80, -79.8}, {-40, -39.8}}, minutes{-200, -190}
	dead := func(script string, restarts ...minutes) appStory {
		return withDefaults(script, app{name: "shop", past: 240, routes: oneRoute, restarts: append(restarts, fromRelease)})
	}
	blips := dead(waits, long)
	blips.apps[0].unscraped = []minutes{{-120, -119.3}, {-80, -79.3}, {-40, -39.3}}
	runAppStories(t, testsize.Cases(map[string]appStory{
		"one old downtime":              dead(soonGoesBack, append(quick[:3:3], long)...),
		"a recent one, near the starts": dead(soonGoesBack, minutes{-45, -44.8}, minutes{-35, -34.8}, minutes{-25, -15}),
		"the time before its first run": dead(soonGoesBack, minutes{-241, -228}),
		"the only known start":          dead(waits, long),
		"one quick start is too few":    dead(waits, long, quick[0]),
		"the last starts were long":     dead(waits, minutes{-220, -219.8}, minutes{-180, -179.8}, minutes{-110, -102}, minutes{-40, -32}),
		"failed scrapes are no starts":  blips,
	}))
}
