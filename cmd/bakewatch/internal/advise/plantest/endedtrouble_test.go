package plantest_test

import (
	"fmt"
	"math"
	"testing"
)

const (
	atQuickPace = "pace = 'quick'\nbake = '30m'\n"
)

func after(outage mishap, version ...mishap) []process {
	return []process{runs("1.0", longAgo, 0, outage), runs("1.1", 0, never, version...)}
}

func TestOutageThatIsOverExcusesNothing(t *testing.T) {
	timelines := map[string]timeline{
		"a smaller fault goes back":     {after(failingBy(0.6).during(-20, -4), failingBy(0.1)), atQuickPace, "advance 5m\nexpect rollback 1.0"},
		"after a mild outage too":       {after(failingBy(0.15).during(-22, -3), failingBy(0.05)), atQuickPace, "advance 5m\nexpect rollback 1.0"},
		"after one that has just ended": {after(failingBy(0.2).during(-20, -1.5), failingBy(0.05)), atQuickPace, "advance 5m\nexpect rollback 1.0"},
		"a slow version after a slow outage": {
			after(slowerBy(10).during(-22, -4), slowerBy(4)), atQuickPace, "advance 10m\nexpect rollback 1.0",
		},
		"a healthy version passes": {after(failingBy(1).during(-20, -4)), atQuickPace, "advance 31m\nexpect outcome passed\nexpect pages 0"},
		"the outage comes back": {
			after(failingBy(1).during(-20, -4), failingBy(1).during(1, never)), atQuickPace, asksBecause("may have come back"),
		},
		"a part of it comes back": {
			after(failingBy(1).during(-20, -4), failingBy(0.3).during(1, never)), atQuickPace, asksBecause("may have come back"),
		},
		"it comes back with the version": {after(failingBy(0.5).during(-20, -4), failingBy(0.5)), atQuickPace, asksBecause("may have come back")},
		"an old outage explains nothing": {after(failingBy(0.5).during(-30, -15), failingBy(0.5)), atQuickPace, "advance 5m\nexpect rollback 1.0"},
	}
	for endedAt := -7.0; endedAt <= -3; endedAt++ {
		timelines[fmt.Sprintf("it ended at minute %g", endedAt)] = timeline{
			after(failingBy(1).during(-22, endedAt), failingBy(0.5)), atQuickPace, "advance 5m\nexpect message to=pager\nexpect rollback 1.0",
		}
	}
	runTimelines(t, timelines)
}

func TestFixThatDoesNotHelpIsTold(t *testing.T) {
	const fix = "announce 1.2 by=eve service=shop label.fixes=1.1\n"
	follows := func(before mishap, since ...mishap) []process {
		return []process{original, runs("1.1", 0, 50, before.during(12, never)), runs("1.2", 50, never, since...)}
	}
	passesFirst := "advance 50m\nexpect outcome passed\n" + fix
	runTimelines(t, map[string]timeline{
		"most requests fail": {follows(failingBy(0.6), failingBy(0.6)), "", passesFirst + "advance 5m\nexpect message \"60%\" to=pager"},
		"some fail":          {follows(failingBy(0.08), failingBy(0.08)), "", passesFirst + "advance 10m\nexpect message \"/list fails 8%\" to=pager"},
		"it helps":           {follows(failingBy(0.6)), "", passesFirst + "advance 11m\nexpect outcome passed\nexpect pages 0"},
	})
}

func TestEarlierTroubleExcusesOnlyWhileItLasts(t *testing.T) {
	payments := func(until float64) process {
		return process{"payments", "7", longAgo, never, []mishap{failingBy(0.4).during(-8.5, until)}}
	}
	const dependsOnPayments = atQuickPace + "shop: depends_on = ['payments']\n"
	outage := failingBy(0.2).during(-8, never)
	runTimelines(t, map[string]timeline{
		"its own errors outlast the dependency's": {
			append(after(outage, failingBy(0.2), failingBy(0.36).during(0, 4)), payments(4)), dependsOnPayments,
			"advance 4m\nexpect ruling ask\nadvance 5m\nexpect ruling ask\nadvance 20m\nexpect no rollback",
		},
		"the dependency still fails": {append(after(outage, outage), payments(never)), dependsOnPayments, "advance 20m\nexpect ruling notify"},
		"both recover":               {append(after(outage, outage.during(0, 4)), payments(4)), dependsOnPayments, "advance 40m\nexpect outcome passed\nexpect no message \"Roll back to\""},
		"a large outage leaves a small fault": {
			after(failingBy(0.6).during(-8, never), failingBy(0.2), failingBy(0.68).during(0, 10)), atQuickPace, "advance 16m\nexpect ruling ask",
		},
	})
}

// fades returns errors that halve in so many minutes, on top of some that stay.
func fades(share, halfLife, staying float64) (steps []mishap) {
	for minute := 0.0; minute < 40; minute += 0.25 {
		steps = append(steps, failingBy(staying+share*math.Exp2(-minute/halfLife)).during(minute, never))
	}
	return steps
}

func TestColdStartThatFadesIsNotBlamed(t *testing.T) {
	runTimelines(t, map[string]timeline{
		"it pages no one at the quick pace":      {releases(fades(0.2, 1.5, 0.002)...), atQuickPace, "advance 40m\nexpect outcome passed\nexpect pages 0"},
		"it stays at the patient pace":           {releases(fades(0.2, 1.5, 0.002)...), "bake = '30m'", "advance 40m\nexpect outcome passed"},
		"what stays of it goes back":             {releases(fades(0.15, 0.5, 0.05)...), atQuickPace, "advance 7m\nexpect rollback 1.0"},
		"a major outage pages although it falls": {releases(fades(0.9, 3, 0.002)...), atQuickPace, "advance 4m\nexpect message to=pager"},
	})
}
