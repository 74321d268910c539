package plantest_test

import (
	"fmt"
	"testing"
)

const (
	isCleared    = "expect message \"is cleared\" topic=verified\nexpect outcome rolled-back\n"
	isNotCleared = "expect no message \"is cleared\"\nexpect outcome rolled-back\n"
)

func TestRollbackClearsAVersionWhoseTargetFailsToo(t *testing.T) {
	outage := failingBy(0.2).during(0, 14)
	withoutLabel := func(all []process) []process {
		for i := range all {
			all[i].version = ""
		}
		return all
	}
	runTimelines(t, map[string]timeline{
		"an outage": {
			processes: rollsBackTo(runs("1.0", 6, never, outage)),
			script: isBackAtSeven + "advance 3m30s\n" + isCleared + "expect message \"1.0 has the problem too\" to=pager\n" +
				"advance 11m\nexpect message topic=trouble-over to=chat\nexpect no message \"false-alarm\"",
		},
		"the outage ends soon after the target's first minute": {
			processes: rollsBackTo(runs("1.0", 6, never, failingBy(0.2).during(0, 9.5))), script: isBackAtSeven + "advance 10m\n" + isCleared,
		},
		"the target has half of it": {
			processes: rollsBackTo(runs("1.0", 6, never, failingBy(0.1))), script: isBackAtSeven + "advance 10m\n" + isNotCleared,
		},
		"the target is worse": {
			processes: rollsBackTo(runs("1.0", 6, never, failingBy(0.9))), script: isBackAtSeven + "advance 10m\n" + isNotCleared,
		},
		"the target starts cold": {
			processes: rollsBackTo(runs("1.0", 6, never, failingBy(0.2).during(6, 7.75))), script: isBackAtSeven + "advance 10m\n" + isNotCleared,
		},
		"an instance that the rollback misses breaks both": {
			processes: rollsBackTo(runs("1.0", 6, never, outage), runs("1.1", 0, 14, outage), original), script: isBackAtSeven + "advance 15m\n" + isNotCleared,
		},
		"nothing shows that the version has gone": {
			processes: withoutLabel(rollsBackTo(runs("1.0", 6, never, outage))), script: isBackAtSeven + "advance 10m\n" + isNotCleared,
		},
	})
}

func TestClearedVersionIsWatchedLikeAnother(t *testing.T) {
	const comesAgain = isBackAtSeven + "advance 13m\n" + isCleared + "announce 1.1 by=eve service=shop\n"
	again := func(more ...process) []process {
		return append(rollsBackTo(runs("1.0", 6, 20, failingBy(0.2).during(0, 12))), more...)
	}
	followedAt := func(minute float64) []process {
		return again(runs("1.1", 20, minute), runs("1.2", minute, never, failingBy(0.2)))
	}
	runTimelines(t, map[string]timeline{
		"it passes": {processes: again(runs("1.1", 20, never)), script: comesAgain + "advance 12m\nexpect outcome passed\nexpect pages 0"},
		"it poisons a cache once more, and stays blamed": {
			processes: again(runs("1.1", 20, 26, failingBy(0.2)), runs("1.0", 26, never, failingBy(0.2).during(26, 34))),
			script:    comesAgain + isBackAtSeven + "advance 8m\n" + isNotCleared + "expect message \"bakewatch false-alarm\"",
		},
		"ten clean minutes make it a target": {
			processes: followedAt(32), plan: "bake = '30m'", script: comesAgain + "advance 12m\nannounce 1.2 by=eve service=shop\nadvance 7m\nexpect rollback 1.1",
		},
		"three don't": {
			processes: followedAt(23), plan: "bake = '30m'", script: comesAgain + "advance 3m\nannounce 1.2 by=eve service=shop\nadvance 7m\nexpect rollback 1.0",
		},
	})
}

func TestCanariesThatStartAsTheirDatabaseFailsStay(t *testing.T) {
	const canaries = 20
	outage := []mishap{failingBy(0.3).during(0, never)}
	line := timeline{processes: []process{runs("1.0", longAgo, 15, outage...), runs("1.1", 0, 15, outage...)}}
	for i := range canaries - 1 {
		name := fmt.Sprint("app", i)
		line.processes = append(line.processes, process{name, "1.0", -35, 15, outage}, process{name, "1.1", 0, 15, outage})
		line.script += fmt.Sprintf("passed 1.0 service=%s\nannounce 1.1 by=eve service=%[1]s strategy=canary\n", name)
	}
	line.script += "advance 10m\nexpect no rollback\nexpect ruling ask"
	runTimelines(t, map[string]timeline{"twenty": line})
}
