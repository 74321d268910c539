package plantest_test

import "testing"

const asksForLong = "bake = '30m'\nauthority = [{ decide = 'ask', within = '25m' }]\n"

var declines = mishap{from: 0, until: never, declined: 0.6}

func TestTargetIsWhatServed(t *testing.T) {
	const nextGoesBack = "announce 1.2 by=eve service=shop\nadvance 7m\n"
	badFrom := func(minute float64) process { return runs("1.2", minute, never, failingBy(0.2)) }
	runTimelines(t, map[string]timeline{
		"a fix by hand is the target, and clears nothing": {
			[]process{original, runs("1.1", 0, 1.75, failingBy(0.4)), runs("1.1.1", 1.75, 40), badFrom(40)},
			"",
			"advance 40m\n" + nextGoesBack + "expect message \"Roll back to 1.1.1?\" to=pager\nexpect message \"replacing 1.1.1\" to=pager",
		},
		"so is one that the executor never hears of": {
			[]process{original, runs("1.1", 0, 1, failingBy(0.4)), runs("1.1.1", 1, 25), badFrom(25)},
			"",
			"advance 25m\n" + nextGoesBack + "expect message \"replacing 1.1.1\" to=pager\nexpect no message \"back to 1.1?\"",
		},
		"a target that made it worse needs a person, however soon the fix comes": {
			rollsBackTo(runs("1.0", 6, 8, failingBy(0.9)), runs("1.2", 8, never, failingBy(0.2).during(16, never))), "bake = '30m'",
			"advance 8m\nannounce 1.2 by=eve service=shop\nadvance 20m\nexpect message \"1.0 was degraded itself\" to=pager\nexpect ruling ask",
		},
		"a rule on trial discredits no version": {
			[]process{original, runs("1.1", 0, 20, slowerBy(3)), badFrom(20)},
			"rule = [{ kind = 'latency', mode = 'shadow' }]",
			"advance 20m\nexpect no message \"only because\"\n" + nextGoesBack + "expect rollback 1.1",
		},
	})
}

func TestShadowModeKnowsWhatFailed(t *testing.T) {
	const inShadow = "mode = 'shadow'"
	runTimelines(t, map[string]timeline{
		"a bad release is no good news": {
			[]process{original, runs("1.1", 0, never, failingBy(0.4))},
			inShadow,
			"advance 12m\nexpect outcome passed\nexpect pages 0\nexpect no rollback\n" +
				"expect message \"passed only because its plan is in shadow mode\"\nexpect message \"would have rolled it back to 1.0\"",
		},
		"nor is one whose trouble has ended too late": {
			[]process{original, runs("1.1", 0, never, failingBy(0.4).during(0, 10))},
			inShadow + "\nbake = '30m'",
			"advance 32m\nexpect outcome passed\nexpect message \"would have rolled it back to 1.0\" topic=closed",
		},
		"a good one is": {
			[]process{original, runs("1.1", 0, never)}, inShadow, "advance 12m\nexpect outcome passed\nexpect no message \"only because\"",
		},
	})
}

func TestRevertWithoutAnEvent(t *testing.T) {
	const goesOn = "advance 14m\nexpect ruling ask\nexpect no message \"is live again\""
	bad := func(until float64) process { return runs("1.1", 0, until, failingBy(0.2)) }
	runTimelines(t, map[string]timeline{
		"it ends the question, and the recovery is checked": {
			[]process{original, bad(6), runs("1.0", 6, never)},
			asksForLong,
			"advance 5m\nexpect ruling ask\nadvance 3m\nexpect ruling none\nadvance 20m\nexpect no rollback\n" +
				"expect no message topic=reminded\nexpect message \"The service has recovered\" to=chat",
		},
		"one that doesn't help is no recovery": {
			[]process{original, bad(6), runs("1.0", 6, never, failingBy(0.2))},
			asksForLong,
			"advance 20m\nexpect no rollback\nexpect no message \"has recovered\"\nexpect message \"shop 1.0 (production): 20% of requests fail\" to=pager",
		},
		"a version that comes back is watched again": {
			[]process{original, bad(6), runs("1.0", 6, 12), runs("1.1", 12, never, failingBy(0.2))},
			asksForLong,
			"advance 19m\nexpect ruling ask\nexpect no message \"1.0 gets no requests\"\nanswer ana roll-back\nadvance 30s\nexpect rollback 1.0",
		},
		"a stalled rollout is none":               {[]process{runs("1.0", longAgo, never), bad(never)}, asksForLong, goesOn},
		"an old instance that comes back is none": {[]process{original, bad(never), runs("1.0", 6, never)}, asksForLong, goesOn},
		"nor are they if an old instance has started earlier": {
			[]process{runs("1.0", longAgo, never), runs("1.0", 2, never), bad(6)}, asksForLong, "advance 12m\nexpect no message \"rolled it back\"\nexpect outcome open",
		},
		"series that end beside the old ones are none": {[]process{runs("1.0", longAgo, never), bad(6)}, asksForLong, "advance 12m\nexpect outcome open"},
	})
}

func TestRollbackThatMakesItWorse(t *testing.T) {
	const isNotWorse = "advance 9m\nexpect no message \"worse since\""
	runTimelines(t, map[string]timeline{
		"it pages with both figures, and Bakewatch doesn't return": {
			processes: rollsBackTo(runs("1.0", 6, never, failingBy(0.9))),
			script: isBackAtSeven + "advance 2m\nexpect message \"It is worse since the rollback\" to=pager\n" +
				"expect message \"Before it, 20% of the requests failed\" to=pager\nexpect message \"--version 1.1 --retry\" to=pager\n" +
				"advance 20m\nexpect no message \"may not be the cause\"\nexpect no message \"rolled back to 1.1\"" + hasNotRecovered,
		},
		"a rough cutover isn't": {
			processes: rollsBackTo(runs("1.0", 6, never, failingBy(0.9).during(6, 6.5))), script: isBackAtSeven + isNotWorse + "\nexpect message \"has recovered\"",
		},
		"an outage that only goes on isn't": {
			processes: []process{original, runs("1.1", 0, 6, failingBy(0.9)), runs("1.0", 6, never, failingBy(0.9))}, script: isBackAtSeven + isNotWorse,
		},
	})
}

func TestQueryWhoseRangeCoversTheBadMinutes(t *testing.T) {
	const slowQuery = `rule = [{ name = "budget", kind = "query", max = "1%", expr = 'sum(rate(http_requests_total{job="shop", code="500"}[15m])) / sum(rate(http_requests_total{job="shop"}[15m]))' }]`
	runTimelines(t, map[string]timeline{
		"it can't tell yet about a recovery": {
			rollsBackTo(runs("1.0", 6, never)), slowQuery,
			isBackAtSeven + "advance 7m\nexpect message \"can't tell yet\"\nadvance 12m\nexpect no message \"hasn't recovered\"\nexpect message \"has recovered\"",
		},
		"it silences no other rule": {
			rollsBackTo(runs("1.0", 6, never, failingBy(0.2))), slowQuery, isBackAtSeven + "advance 5m\nexpect message \"hasn't recovered\" to=pager",
		},
		"it doesn't blame the fix": {
			rollsBackTo(runs("1.0", 6, 9), runs("1.2", 9, never)), slowQuery,
			isBackAtSeven + "advance 2m\nannounce 1.2 by=eve service=shop\nadvance 25m\nexpect outcome passed\nexpect no message \"shop 1.2 (production):\" to=pager",
		},
		"nor the release after that": {
			rollsBackTo(runs("1.0", 6, 9), runs("1.2", 9, 11), runs("1.3", 11, never)), slowQuery,
			isBackAtSeven + "advance 2m\nannounce 1.2 by=eve service=shop\nadvance 2m\nannounce 1.3 by=eve service=shop\nadvance 25m\nexpect outcome passed",
		},
		"it doesn't wait while it gets worse": {
			[]process{original, runs("1.1", 0, 6, declines), runs("1.0", 6, never, declines)},
			`rule = [{ name = "declined", kind = "query", max = 2000, expr = 'sum(increase(payments_total{job="shop", result="declined"}[2h]))' }]`,
			"advance 30m\nexpect message \"hasn't recovered\" to=pager" + hasNotRecovered,
		},
	})
}

func TestOwnRuleSpeaksOfItsOwnCounter(t *testing.T) {
	const declined = "rule = [{ name = 'declined-cards', kind = 'error-rate', errors = 'payments_total{result=\"declined\"}', requests = 'payments_total' }]"
	const refused = "rule = [{ name = 'refused', kind = 'error-rate', errors = 'http_requests_total{code=\"429\"}', requests = 'http_requests_total', max = '5%' }]"
	runTimelines(t, map[string]timeline{
		"declined cards are no outage": {
			[]process{original, runs("1.1", 0, never, declines)},
			declined,
			"advance 7m\nexpect rollback 1.0\nexpect message \"60.4% of payments_total count as\" to=pager\n" +
				"expect no message \"requests fail\" to=pager\nexpect no message topic=grave-harm",
		},
		"a limit on the service's requests keeps its title": {
			[]process{original, runs("1.1", 0, never, refusingBy(0.1))}, refused, "advance 7m\nexpect message \"of requests fail\" to=pager",
		},
	})
}

func TestPassComparesWithThePredecessor(t *testing.T) {
	runTimelines(t, map[string]timeline{
		"a fix has changed the error rate": {
			[]process{original, runs("1.1", 0, 8, failingBy(0.08)), runs("1.2", 8, never)},
			asksForLong,
			"advance 8m\nannounce 1.2 by=eve service=shop\nadvance 32m\nexpect outcome passed\nexpect message \"error rate down (7.92% to 0.2%)\"",
		},
		"an old slot with other requests is no yardstick": {
			[]process{runs("1.0", longAgo, never, slowerBy(0.05).during(0, never)), runs("1.1", 0, never)},
			"rule = [{ kind = 'latency', compare_to = ['before'] }]",
			"advance 12m\nexpect outcome passed\nexpect no message \"mean latency +\"",
		},
	})
}

func TestAcceptLabelIsUsedUpOnlyByAVersionThatStays(t *testing.T) {
	const plan, slower = "accept_by_label = ['latency']", 2.5
	announce := func(version string) string {
		return "announce " + version + " by=eve service=shop label.accept=\"latency 270ms\"\n"
	}
	withFirst := func(first mishap, later ...process) []process {
		return append([]process{original, runs("1.1", 0, 12), runs("1.2", 12, 16, first)}, later...)
	}
	runTimelines(t, map[string]timeline{
		"the fix of a rolled-back one": {
			withFirst(mishap{from: 0, until: never, slower: slower, failing: 0.2}, runs("1.1", 16, 25), runs("1.3", 25, never, slowerBy(slower))), plan,
			"advance 12m\n" + announce("1.2") + "advance 13m\nexpect outcome rolled-back\n" + announce("1.3") + "advance 12m\nexpect outcome passed",
		},
		"the release after a pass": {
			withFirst(slowerBy(slower), runs("1.2", 16, 25, slowerBy(slower)), runs("1.3", 25, never, slowerBy(slower))), plan,
			"advance 12m\n" + announce("1.2") + "advance 13m\n" + announce("1.3") + "advance 1m\nexpect message \"left in place from 1.2\"",
		},
	})
}
