package plantest_test

import "testing"

// replacedAt is two instances of 1.0 that make way for two of 1.1.
func replacedAt(minute float64, mishaps ...mishap) []process {
	return relabelled(minute, "1.0", "1.1", mishaps...)
}

func relabelled(minute float64, before, after string, mishaps ...mishap) []process {
	return []process{runs(before, longAgo, minute), runs(before, longAgo, minute), runs(after, minute, never, mishaps...), runs(after, minute, never, mishaps...)}
}

func TestAnEarlyEventWaitsForItsInstances(t *testing.T) {
	runTimelines(t, map[string]timeline{
		"healthy": {
			replacedAt(5), "",
			"advance 4m\nexpect message \"hasn't appeared yet\" to=chat\nadvance 10m\nexpect outcome open\nadvance 4m\nexpect outcome passed\nexpect pages 0",
		},
		"broken": {replacedAt(5, failingBy(0.3)), "", "advance 5m\nexpect pages 0\nadvance 4m\nexpect rollback 1.0"},
		"an hour early": {
			replacedAt(60), "",
			"advance 29m\nexpect pages 0\nadvance 2m\nexpect pages 1\nexpect no message \"Roll back\"\nadvance 42m\nexpect outcome passed\nexpect no rollback",
		},
		"it never comes": {
			[]process{runs("1.0", longAgo, never)},
			"roll_out = '10m'\n",
			"advance 29m\nexpect outcome open\nexpect pages 1\nadvance 3m\nexpect outcome cancelled\nexpect no rollback",
		},
		"it never comes in shadow": {
			[]process{runs("1.0", longAgo, never)}, "mode = 'shadow'\n", "advance 35m\nexpect message \"hasn't appeared 30m\" to=chat\nexpect pages 0",
		},
		"autoscaling comes between": {
			append(replacedAt(12), runs("1.0", 2, 12)), "", "advance 21m\nexpect outcome open\nadvance 4m\nexpect outcome passed\nexpect pages 0",
		},
		"the old instances fail meanwhile": {
			[]process{runs("1.0", longAgo, 12, failingBy(0.3).during(2, 12)), runs("1.1", 12, never)}, "", "advance 26m\nexpect outcome passed\nexpect no rollback",
		},
		"a change of settings waits for no instance": {
			replacedAt(0), "", "advance 12m\nexpect outcome passed\nannounce 1.1+config.7 by=eve service=shop\nadvance 12m\nexpect outcome passed\nexpect pages 0",
		},
	})
}

func TestALateEventCountsFromTheRollout(t *testing.T) {
	runTimelines(t, map[string]timeline{
		"all requests fail": {replacedAt(-4, failingBy(1)), "", "advance 2m\nexpect rollback 1.0"},
		"a tenth fails":     {replacedAt(-14, failingBy(0.1)), "", "advance 2m\nexpect rollback 1.0"},
		"without a label":   {relabelled(-4, "", "", failingBy(0.3)), "", "advance 2m\nexpect rollback 1.0"},
		"33m, and bad":      {replacedAt(-33, failingBy(0.1)), "", "advance 3m\nexpect rollback 1.0"},
		"33m, and good":     {replacedAt(-33), "", "advance 11m\nexpect outcome passed\nexpect pages 0"},
		"a restart long before is a guess": {
			relabelled(-8, "", "", failingBy(0.3)), "", "advance 9m\nexpect ruling ask\nexpect no rollback",
		},
		"a rollout after the event ends the guess": {
			[]process{runs("", longAgo, -8), runs("", -8, 2), runs("", 2, never, failingBy(0.5))}, "", "advance 9m\nexpect rollback 1.0",
		},
		"without a label, and above a limit": {
			relabelled(-4, "", "", failingBy(0.3)), "[[rule]]\nkind = 'error-rate'\nmax = '2%'\nseverity = 'critical'\n", "advance 2m\nexpect rollback 1.0",
		},
		"a prompt fix for what began with a restart": {
			[]process{runs("", longAgo, -8), runs("", -8, 0, failingBy(0.4)), runs("", 0, never)}, "", "advance 14m\nexpect outcome passed\nexpect pages 0",
		},
		"no bake ends sooner": {
			replacedAt(-8), "", "advance 9m\nexpect outcome open\nexpect message \"before its event\"\nadvance 2m\nexpect outcome passed\nexpect pages 0",
		},
		"it has gone silent": {
			[]process{runs("1.0", longAgo, -12), runs("1.1", -12, -11)}, "", "advance 2m\nexpect message \"before its event\" to=chat",
		},
		"the rollout is beyond its sight": {[]process{runs("1.1", longAgo, never)}, "", "advance 11m\nexpect message \"counts from the event\" to=chat"},
		"the old instances had the trouble": {
			[]process{runs("1.0", longAgo, -5, failingBy(0.3).during(-12, never)), runs("1.1", -5, never)}, "", "advance 12m\nexpect outcome passed\nexpect no rollback",
		},
	})
}

func TestAnAnnouncedVersionEndsNoWatchBeforeItAppears(t *testing.T) {
	const next = "advance 2m\nannounce 1.2 by=eve service=shop"
	breaksLater := replacedAt(0, failingBy(0.3).during(4, never))
	runTimelines(t, map[string]timeline{
		"the one that serves breaks": {breaksLater, "", next + "\nadvance 14m\nexpect message \"1.1\" topic=decided"},
		"a job fails before any change": {
			replacedAt(0), "", next + " step=started\nadvance 1m\nannounce 1.2 service=shop step=failed\nadvance 10m\nexpect outcome passed\nexpect pages 0\nexpect no rollback",
		},
		"a job fails halfway": {
			append(replacedAt(0), runs("1.2", 3, never, failingBy(1))), "",
			next + " step=started\nadvance 2m\nannounce 1.2 service=shop step=failed\nadvance 6m\nexpect message \"1.2\" topic=decided",
		},
		"two come before the first arrives": {
			[]process{runs("1.0", longAgo, 5), runs("1.1", 5, 9), runs("1.2", 9, never, failingBy(0.3))},
			"",
			next + "\nadvance 7m\nexpect pages 0\nadvance 5m\nexpect message \"1.2\" topic=decided",
		},
		"the first never arrives": {
			relabelled(6, "1.0", "1.2", failingBy(0.3)), "", next + "\nadvance 4m\nexpect pages 0\nadvance 5m\nexpect rollback 1.0",
		},
	})
}

func TestABadVersionWhoseJobFailedIsLiveIfItServes(t *testing.T) {
	// The rule is breached from the 16th minute on, whichever version serves.
	const asks = "authority = [{ decide = 'ask' }]\n[[rule]]\nkind = 'query'\nexpr = 'minute() > bool 15'\nmax = 0.5\n"
	const fails = "advance 15m\nannounce 1.2 by=eve service=shop step=started\nadvance 1m\nannounce 1.2 service=shop step=failed\nadvance 25m\nexpect outcome left\n"
	halfway := []process{runs("1.1", 0, never), runs("1.1", 0, 15), runs("1.2", 15, never)}
	runTimelines(t, map[string]timeline{
		"it can go back later": {halfway, asks, fails + "expect message \"--from 1.2 --to 1.1\""},
		"its job runs again":   {halfway, asks, fails + "announce 1.2 by=eve service=shop\nexpect outcome open\nexpect message \"It replaces 1.1\""},
		"it never served":      {halfway[:1], asks, fails + "expect no message \"--from 1.2\""},
	})
}

func TestAConstantLabelIsNoticed(t *testing.T) {
	runTimelines(t, map[string]timeline{
		"healthy": {relabelled(0, "0.1.0", "0.1.0"), "", "advance 12m\nexpect outcome passed\nexpect pages 0\nexpect message \"stays at 0.1.0\" to=chat"},
		"broken":  {relabelled(0, "0.1.0", "0.1.0", failingBy(0.3)), "", "advance 6m\nexpect rollback 1.0"},
		"it is said once": {
			[]process{runs("0.1.0", longAgo, 0), runs("0.1.0", 0, 20), runs("0.1.0", 20, never)},
			"",
			"advance 20m\nannounce 1.2 by=eve service=shop\nadvance 12m\nexpect outcome passed\nexpect no message \"put the deployed version\"",
		},
		"a restart before an announced start is no rollout": {
			[]process{runs("0.1.0", longAgo, 0), runs("0.1.0", 0, 40), runs("0.1.0", 40, 50, failingBy(0.4)), runs("0.1.0", 50, never)},
			"",
			"advance 48m\nannounce 1.2 by=eve service=shop step=started\nadvance 14m\nexpect no rollback",
		},
		"a restart shortly before the first release": {
			append(replacedAt(0), process{"cart", "0.9", longAgo, -3, nil}, process{"cart", "0.9", -3, 0.25, nil}, process{"cart", "2.0", 0.25, never, nil}),
			"", "announce 2.0 by=eve service=cart\nadvance 12m\nexpect no message \"stays at\"",
		},
		"a restart with the last release's label is no deployment": {
			relabelled(0, "1.0", "1.0"), "", "advance 25m\nexpect outcome open\nexpect no message \"stays at\"",
		},
	})
}

func TestALabelThatChangesWasNoConstant(t *testing.T) {
	// Bakewatch knows no version of cart, but its label has changed before. It restarts, and its first release comes some minutes after its event.
	cart := func(restart, release float64, label string, mishaps ...mishap) []process {
		return append(replacedAt(0), process{"cart", "0.8", longAgo, -40, nil}, process{"cart", "0.9", -40, restart, nil}, process{"cart", "0.9", restart, release, nil}, process{"cart", label, release, never, mishaps})
	}
	const (
		announce = "announce 2.0 by=eve service=cart\n"
		goesBack = "\nexpect rollback 0.9\nexpect no message \"It stays live\""
	)
	runTimelines(t, map[string]timeline{
		"broken":                        {cart(-3, 2, "2.0", failingBy(0.3)), "", announce + "advance 6m" + goesBack},
		"broken, and much later":        {cart(-10, 9, "2.0", failingBy(0.3)), "", announce + "advance 13m" + goesBack},
		"above a written limit":         {cart(-3, 2, "2.0", failingBy(0.08)), "[[rule]]\nkind = 'error-rate'\nmax = '2%'\n", announce + "advance 8m" + goesBack},
		"the restart follows the event": {cart(1, 5, "2.0", failingBy(0.3)), "", announce + "advance 9m" + goesBack},
		"in another spelling":           {cart(-3, 2, "v2.0", failingBy(0.3)), "", announce + "advance 6m" + goesBack},
		"under another name": {
			cart(-3, 2, "1.0", failingBy(0.3)), "", "announce 4f9c2ab by=eve service=cart\nadvance 7m\nexpect message to=pager\nexpect no rollback",
		},
		"a real constant stays beside a passing stranger": {
			append(relabelled(0, "0.1.0", "0.1.0"), runs("debug", 4, 6, mishap{from: longAgo, until: never, isIdle: true})), "",
			"advance 14m\nexpect outcome passed\nexpect pages 0",
		},
		"healthy: its bake begins when it comes": {
			cart(-3, 6, "2.0"), "",
			announce + "advance 14m\nexpect outcome open\nadvance 6m\nexpect outcome passed\nexpect pages 0",
		},
	})
}
