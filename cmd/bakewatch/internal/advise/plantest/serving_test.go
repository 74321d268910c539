package plantest_test

import "testing"

const (
	asksForFiveMinutes = "authority = [{ decide = 'ask', within = '5m' }]\n"
	isBackAtSeven      = "advance 7m\nexpect rollback 1.0\n"
	hasNotRecovered    = "\nexpect no message \"has recovered\"\nexpect outcome rolled-back\n"
)

var original = runs("1.0", longAgo, 0)

// rollsBackTo has 1.1 fail a fifth until its rollback, which takes some minutes.
func rollsBackTo(after ...process) []process {
	return append([]process{original, runs("1.1", 0, 6, failingBy(0.2))}, after...)
}

func TestRollbackIsAnExperiment(t *testing.T) {
	runTimelines(t, map[string]timeline{
		"it helps, until the version comes back": {
			processes: rollsBackTo(runs("1.0", 6, 8), runs("1.1", 8, never, failingBy(0.2))),
			script:    isBackAtSeven + "advance 1m\nexpect message \"has recovered\" to=chat\nadvance 7m\nexpect ruling ask\nanswer ana roll-back\nadvance 30s\nexpect rollback 1.0",
		},
		"it misses an instance": {
			processes: rollsBackTo(runs("1.0", 6, never), runs("1.1", 0, 12, failingBy(0.2))),
			script: isBackAtSeven + "advance 3m30s\nexpect message \"1.1 still serves 50% of the requests\" to=pager" + hasNotRecovered +
				"advance 10m\nexpect message \"1.1 no longer serves\" to=chat",
		},
		"it is only better": {
			processes: rollsBackTo(runs("1.0", 6, never, failingBy(0.05))),
			script:    isBackAtSeven + "advance 7m\nexpect no message \"may not be the cause\"\nexpect message \"Before the rollback: 20%. Usual: 0.2%\" to=pager" + hasNotRecovered,
		},
		"the target refuses its users": {
			processes: rollsBackTo(runs("1.0", 6, never, refusingBy(0.5))),
			script:    isBackAtSeven + "advance 4m\nexpect message \"refused or redirected\" topic=verified to=pager" + hasNotRecovered,
		},
		"it refuses only a scanner": {
			processes: rollsBackTo(runs("1.0", 6, never, mishap{until: never, onTop: 1})),
			script:    isBackAtSeven + "advance 1m\nexpect message \"has recovered\" to=chat",
		},
		"the target gets no requests": {
			processes: rollsBackTo(runs("1.0", 6, never, mishap{until: never, isIdle: true})),
			script:    isBackAtSeven + "advance 10m\nexpect no message \"may not be the cause\"\nexpect message topic=verified to=pager" + hasNotRecovered,
		},
	})
}

func TestWatchKnowsWhatServes(t *testing.T) {
	runTimelines(t, map[string]timeline{
		"a fix by hand replaces it": {
			processes: []process{original, runs("1.1", 0, 1.75, failingBy(0.2)), runs("1.2", 1.75, never)},
			script:    "advance 9m\nexpect no rollback\nexpect outcome superseded",
		},
		"a newer version serves beside it": {
			processes: []process{original, runs("1.1", 0, never, failingBy(0.2)), runs("1.2", 5, never)}, plan: asksForFiveMinutes,
			script: "advance 6m\nexpect message \"1.2 came after 1.1\" to=pager",
		},
		"an older one stays": {
			processes: []process{runs("1.0", longAgo, never), runs("1.1", 0, never)},
			script:    "advance 11m\nexpect message \"Older versions still serve 50%\"",
		},
	})
}

func TestQuestionsFollowTheirTrouble(t *testing.T) {
	failsBy := func(mishaps ...mishap) []process { return []process{original, runs("1.1", 0, never, mishaps...)} }
	runTimelines(t, map[string]timeline{
		"a reminder has current figures": {
			failsBy(failingBy(0.1), failingBy(0.2).during(6, never)), "authority = [{ decide = 'ask', within = '16m' }]",
			"advance 14m\nexpect message \"20% of requests fail\" topic=reminded to=pager\n" +
				"answer ana roll-back\nexpect message \"20% of requests fail\" topic=decided to=chat",
		},
		"it proposes a ceiling that covers them": {
			failsBy(slowerBy(3), slowerBy(8).during(7, never)), "bake = '30m'\nauthority = [{ decide = 'ask', within = '16m' }]",
			"advance 15m\nanswer ana accept\nadvance 5m\nexpect ruling none",
		},
		"none pages after the end": {
			failsBy(failingBy(0.2).during(6, 9)), "bake = '30m'\nauthority = [{ decide = 'ask', within = '10m' }]",
			"advance 18m\nexpect no message topic=reminded to=pager\nexpect message topic=reminded to=chat",
		},
		"a late answer counts": {
			failsBy(failingBy(0.2)), asksForFiveMinutes, "advance 12m\nexpect message \"No answer in time\"\nanswer ana roll-back\nadvance 30s\nexpect rollback 1.0",
		},
	})
}

func TestFactorOfLatencyIsAboutDurations(t *testing.T) {
	const twice = "rule = [{ kind = 'latency', worse_by = '2x' }]"
	slowsBy := func(factor float64) []process { return []process{original, runs("1.1", 0, never, slowerBy(factor))} }
	runTimelines(t, map[string]timeline{
		"within":      {slowsBy(1.7), twice, passesQuietly},
		"beyond":      {slowsBy(2.5), twice, goesBack},
		"the default": {slowsBy(1.7), "rule = [{ kind = 'latency', worse_by = '1.25x' }]", goesBack},
	})
}
