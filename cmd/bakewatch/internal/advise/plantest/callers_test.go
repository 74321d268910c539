package plantest_test

import (
	"fmt"
	"testing"
)

const (
	webCallsShop  = "bake = '20m'\nweb: depends_on = ['shop']\n"
	passesInTime  = "advance 21m\nexpect outcome passed\nexpect pages 0\nexpect no rollback\n"
	asksAboutWeb  = "advance 6m\nexpect ruling ask\nexpect message \"Its caller web got worse with this release. Roll back to 1.0?\" to=pager\n"
	namesNoCaller = passesInTime + "expect no message topic=callers"
)

func steady(service string, mishaps ...mishap) process {
	return process{service, "7", longAgo, never, mishaps}
}

func withRelease(others ...process) []process { return append(releases(), others...) }

func TestCallersAreJudged(t *testing.T) {
	brokenWeb := steady("web", failingBy(0.3).during(0, never))
	runTimelines(t, map[string]timeline{
		"one fails": {
			withRelease(brokenWeb), webCallsShop,
			asksAboutWeb + "expect message \"In web, 30.1% of requests fail\"\nadvance 60m\nexpect outcome left\nexpect no rollback",
		},
		"one is slow": {withRelease(steady("web", slowerBy(4).during(0.5, never))), webCallsShop, "advance 7m\nexpect message \"In web, requests take 288ms\""},
		"the question ends with the trouble": {
			withRelease(steady("web", failingBy(0.3).during(0, 8))), webCallsShop, asksAboutWeb + "advance 30m\nexpect outcome passed",
		},
		"they call each other": {withRelease(brokenWeb), webCallsShop + "shop: depends_on = ['web']\n", asksAboutWeb},
		"another has no data": {
			withRelease(brokenWeb, process{"cart", "7", longAgo, longAgo + 1, nil}), webCallsShop + "cart: depends_on = ['shop']\n",
			asksAboutWeb + "expect no message \"cart\"",
		},
		"the plan lists the rule": {withRelease(brokenWeb), webCallsShop + "shop: callers = 'ask'\n", asksAboutWeb},
		"the plan only notifies": {
			withRelease(brokenWeb), webCallsShop + "shop: callers = 'notify'\n",
			passesInTime + "expect message \"In web, 30.1% of requests fail\" topic=callers to=chat\nexpect message \"Its caller web got worse\" topic=closed",
		},
		"a plan that asks passes in time": {withRelease(steady("web")), webCallsShop + "shop: callers = 'ask'\n", namesNoCaller},
		"it is switched off":              {withRelease(brokenWeb), webCallsShop + "shop: callers = 'off'\n", namesNoCaller},
		"it is no caller":                 {withRelease(brokenWeb), "bake = '20m'", namesNoCaller},
		"it failed before":                {withRelease(steady("web", failingBy(0.3).during(-6, never))), webCallsShop, namesNoCaller},
		"it fails much later":             {withRelease(steady("web", failingBy(0.3).during(8, never))), webCallsShop, namesNoCaller},
		"it fails during the cutover":     {withRelease(steady("web", failingBy(0.3).during(0, 2))), webCallsShop, namesNoCaller},
		"it had such trouble just before": {
			withRelease(steady("web", failingBy(0.3).during(-12, -7), failingBy(0.3).during(0, never))), webCallsShop, namesNoCaller,
		},
		"its other dependency fails": {
			withRelease(brokenWeb, steady("db", failingBy(0.4).during(-0.5, never))), "bake = '20m'\nweb: depends_on = ['shop', 'db']\n", namesNoCaller,
		},
		"it has a release of its own": {
			withRelease(process{"web", "7", longAgo, 0, nil}, process{"web", "8", 0, never, []mishap{failingBy(0.3)}}), webCallsShop,
			"announce 8 service=web by=eve\nadvance 15m\nexpect no message \"Its caller\"",
		},
		"a shared outage": {
			withRelease(brokenWeb, steady("blog", failingBy(0.3).during(0, never)), steady("wiki", failingBy(0.2).during(0, never))),
			webCallsShop, passesInTime + "expect message \"looks like a shared outage\" topic=closed",
		},
		"two dependencies are released together": {
			withRelease(brokenWeb, process{"cart", "7", longAgo, 0, nil}, process{"cart", "8", 0, never, nil}), "bake = '20m'\nweb: depends_on = ['shop', 'cart']\n",
			"advance 45s\nannounce 8 service=cart by=eve\nadvance 8m\nexpect ruling ask\nexpect no rollback",
		},
	})
}

func TestManyCallersMakeOneMessage(t *testing.T) {
	line := timeline{releases(), "", "advance 6m\nexpect message \"web4 and 7 more got worse\" to=pager\nexpect pages 1"}
	for i := range 12 {
		name := fmt.Sprintf("web%x", i)
		line.processes = append(line.processes, steady(name, failingBy(0.3).during(0, never)))
		line.plan += name + ": depends_on = ['shop']\n"
	}
	runTimelines(t, map[string]timeline{"twelve": line})
}
