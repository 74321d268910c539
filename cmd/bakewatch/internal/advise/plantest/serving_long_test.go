//go:build long

package plantest_test

import "testing"

func TestVersionThatPassedIsReadAsItServedLast(t *testing.T) {
	const (
		next    = "advance 40m\nexpect outcome passed\nannounce 1.2 by=eve"
		isAsked = next + "\nadvance 8m\nexpect no rollback\nexpect message \"1.1 was degraded itself\" to=pager"
		isBack  = next + "\nadvance 8m\nexpect rollback 1.1"
	)
	then := func(late, present mishap) []process {
		return []process{original, runs("1.1", 0, 40, late.during(20, never)), runs("1.2", 40, never, present)}
	}
	runTimelines(t, map[string]timeline{
		"its hotfix is slower":          {processes: then(failingBy(0.4), slowerBy(3)), script: isAsked},
		"so is that of one small route": {processes: then(mishap{route: "/pay", failing: 0.8}, slowerBy(3)), script: isAsked},
		"the next one fails far more":   {processes: then(failingBy(0.05), failingBy(0.6)), script: isBack},
		"the next one fails, and fast":  {processes: then(slowerBy(3), failingBy(1)), script: isBack},
		"its fix changes nothing":       {processes: then(failingBy(0.1), failingBy(0.1)), script: next + " label.fixes=1.1\nadvance 9m\nexpect message \"Usual: 0.2%\" to=pager"},
		"no credit for an outage's end": {
			processes: []process{runs("1.0", longAgo, 0, failingBy(0.1).during(-29, -6)), runs("1.1", 0, never)},
			script:    "advance 11m\nexpect message \"Nothing changed\"",
		},
	})
}

func TestOnlyHarmThatGoesOnCounts(t *testing.T) {
	search := runs("1.0", longAgo, never, slowerBy(4), mishap{from: -8, until: -1.5, failing: 1, slower: 0.05})
	search.service = "search"
	idle := mishap{from: 3, until: never, isIdle: true}
	runTimelines(t, map[string]timeline{
		"a third attempt has a cold start": {
			processes: []process{original, runs("1.1", 0, 2, failingBy(0.3)), runs("1.2", 2, 4, failingBy(0.3)), runs("1.3", 4, never, failingBy(0.06).during(4, 6.5))},
			plan:      "pace = 'patient'", // at the quick one, such steady errors end the warm-up
			script:    "advance 2m\nannounce 1.2 by=eve\nadvance 2m\nannounce 1.3 by=eve\nadvance 8m\nexpect no rollback",
		},
		"a neighbor recovers": {
			processes: []process{original, runs("1.1", 0, never, slowerBy(8)), search},
			script:    "advance 7m\nexpect no message \"services got worse\"\nexpect rollback 1.0",
		},
		"a harmless change has one slow minute": {
			processes: []process{runs("1.0", longAgo, never, slowerBy(0.04)), runs("1.1", 0, never, slowerBy(0.08), slowerBy(0.75).during(3, 4))}, plan: "warm_up = '5m'",
			script: "advance 10m\nexpect no rollback",
		},
		"idle old pods go": {
			processes: []process{runs("1.0", longAgo, 9, idle), runs("1.1", 0, never, idle), runs("1.1", 9, never, idle)}, plan: "bake = '30m'",
			script: "advance 16m\nexpect no message \"Roll back to 1.0\"",
		},
		"what people kept grows": {
			processes: []process{original, runs("1.1", 0, never, failingBy(0.04), failingBy(0.2).during(10, never))}, plan: asksForFiveMinutes + "bake = '30m'",
			script: "advance 8m\nanswer ana keep\nadvance 25m\nexpect message \"fails 20%\" to=pager\nexpect outcome open",
		},
	})
}

func TestHarmThatOutlastsADecision(t *testing.T) {
	outage := failingBy(0.1).during(20, never)
	runTimelines(t, map[string]timeline{
		"two fixes change nothing": {
			processes: []process{original, runs("1.1", 0, 40, outage), runs("1.2", 40, 50, outage), runs("1.3", 50, never, outage)},
			script: "advance 40m\nannounce 1.2 by=eve label.fixes=1.1\nadvance 10m\nannounce 1.3 by=eve label.fixes=1.2\nadvance 9m\n" +
				"expect no rollback\nexpect message \"It began before the deployment\"",
		},
		"a fix ends it": {
			processes: []process{original, runs("1.1", 0, 60, outage), runs("1.2", 60, never)},
			script:    "advance 60m\nannounce 1.2 by=eve label.fixes=1.1\nadvance 11m\nexpect message \"error rate down\"",
		},
		"the fix of what people kept changes nothing": {
			processes: []process{original, runs("1.1", 0, 60, failingBy(0.04)), runs("1.2", 60, never, failingBy(0.04))}, plan: asksForFiveMinutes,
			script: "advance 7m\nanswer ana keep\nadvance 53m\nannounce 1.2 by=eve label.fixes=1.1\nadvance 9m\nexpect message \"Usual: 0.2%\" to=pager",
		},
		"nor does the fix after a rollback": {
			processes: rollsBackTo(runs("1.0", 6, 60, failingBy(0.2)), runs("1.2", 60, never, failingBy(0.2))),
			script:    isBackAtSeven + "advance 53m\nannounce 1.2 by=eve label.fixes=1.1\nadvance 9m\nexpect no rollback\nexpect message \"Usual: 0.2%\" to=pager",
		},
		"kept refusals grow": {
			processes: []process{original, runs("1.1", 0, never, refusingBy(0.3), refusingBy(0.9).during(15, never))}, plan: "authority = [{ decide = 'ask' }]\nbake = '30m'",
			script: "advance 6m\nanswer ana keep\nadvance 26m\nexpect outcome open\nexpect message \"90.1% of requests are refused\" to=pager",
		},
		"only one of two troubles was the version's": {
			processes: []process{original, runs("1.1", 0, 6, mishap{until: never, failing: 0.2, slower: 5}), runs("1.0", 6, never, slowerBy(5))},
			script:    isBackAtSeven + "advance 8m\nexpect no message \"may not be the cause\"\nexpect message \"It is better than before\" to=pager",
		},
	})
}

func TestOnlyARealTroubleOfThePredecessorCounts(t *testing.T) {
	const next, fix = "advance 60m\nannounce 1.2 by=eve\n", "advance 60m\nannounce 1.2 by=eve label.fixes=1.1\n"
	then := func(late, present mishap) []process {
		return []process{original, runs("1.1", 0, 60, late), runs("1.2", 60, never, present)}
	}
	runTimelines(t, map[string]timeline{
		"a blip has ended":   {processes: then(failingBy(0.15).during(56.5, 58.5), slowerBy(5)), script: next + "advance 8m\nexpect rollback 1.1"},
		"its fix doubles it": {processes: then(failingBy(0.2).during(20, never), failingBy(0.4)), script: fix + "advance 8m\nexpect rollback 1.1"},
		"the plan allows it": {
			processes: then(failingBy(0.02).during(20, never), slowerBy(5)), plan: "rule = [{ kind = 'error-rate', worse_by = '+3pp' }]",
			script: next + "advance 8m\nexpect rollback 1.1",
		},
	})
}

func TestNoHarmHidesBehindTheEndOfAWatch(t *testing.T) {
	lostRoute := mishap{until: never, route: "/pay", failing: 1}
	runTimelines(t, map[string]timeline{
		"a small route still fails": {
			processes: []process{original, runs("1.1", 0, 6, failingBy(0.3), lostRoute), runs("1.0", 6, never, lostRoute)},
			script:    isBackAtSeven + "advance 10m\nexpect message \"/pay fails\" topic=verified to=pager\nexpect no message \"may not be the cause\"",
		},
		"an unannounced version fails": {
			processes: []process{original, runs("1.1", 0, 4), runs("1.2", 4, never, failingBy(0.4))},
			script:    "advance 7m\nexpect outcome superseded\nexpect message \"of requests fail\" to=pager",
		},
	})
}
