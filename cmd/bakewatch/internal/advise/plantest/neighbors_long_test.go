//go:build long

package plantest_test

import "testing"

func TestAnExcuseLastsAsLongAsItsCause(t *testing.T) {
	t.Parallel()
	const goesBack = "advance 4m\nexpect rollback 1.0"
	bad, later := fails("shop", 0, 99, 240), fails("shop", 3, 99, 90)
	runNeighborStories(t, map[string]neighborStory{
		"a dependency fails for an hour": {ailments: []ailment{fails("shop", 3, 64, 90), fails("payments", 2, 63, 270)}, script: isAskedAbout("75m", "payments")},
		"a thin slow tail lasts an hour": {ailments: []ailment{slows("shop", 15), slows("cart", 12), slows("mail", 20)}, script: isAskedAbout("64m", "3 services")},
		"a limit's window outlasts it": {
			ailments: []ailment{fails("shop", 3, 8, 200), fails("payments", 3, 7, 270)}, plan: limitRule, script: isAskedAbout("16m", "payments"),
		},
		"a dependency hangs": {ailments: []ailment{later, {service: "payments", from: 3, to: 99, lost: 300}}, script: isAskedAbout("9m", "payments")},
		"failing requests are slow only here": {
			ailments: []ailment{{service: "shop", from: 3, to: 99, failed: 150, slow: 150}, fails("cart", 3, 99, 90), fails("mail", 3, 99, 90)},
			script:   isAskedAbout("12m", "3 services"),
		},
		"the only witness is rolling out": {
			ailments: []ailment{fails("shop", 3, 99, 300), fails("cart", 3, 99, 300)},
			before:   "announce 7 service=cart step=started\n", script: "advance 6m\nexpect rollback 1.0",
		},
		"the version stays bad":       {ailments: []ailment{later, fails("payments", 2, 8, 270)}, script: isAskedAbout("9m", "payments") + "\n" + goesBack},
		"the old version coped":       {ailments: []ailment{bad, fails("payments", -10, 99, 270)}, script: goesBack},
		"a dependency fails a little": {ailments: []ailment{bad, fails("payments", 0, 99, 15)}, script: goesBack},
		"the version stops calling":   {ailments: []ailment{bad, {service: "payments", to: 99, lost: 300}}, script: goesBack},
	})
}
