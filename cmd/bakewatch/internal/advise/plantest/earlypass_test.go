package plantest_test

import "testing"

func TestPeoplePassAVersionEarly(t *testing.T) {
	const allows = "pass_by = ['oncall']\n"
	runTimelines(t, map[string]timeline{
		"it is watched to the end": {
			replacedAt(0), allows, "advance 2m\nanswer ana pass\nexpect message \"ana passed 1.1 early\" to=chat\nanswer ben pass refused\nexpect outcome open\nadvance 9m\nexpect outcome passed",
		},
		"it can still go back": {
			replacedAt(0, failingBy(0.3).during(3, never)), allows, "advance 2m\nanswer ana pass\nadvance 14m\nexpect message \"no longer counts\" to=chat\nexpect rollback 1.0",
		},
		"no one may by default":    {replacedAt(0), "", "advance 2m\nanswer ana pass refused"},
		"before any data":          {replacedAt(0), allows, "answer ana pass refused"},
		"before it appears":        {replacedAt(5), allows, "advance 3m\nanswer ana pass refused\nadvance 4m\nanswer ana pass"},
		"while it fails":           {replacedAt(0, failingBy(0.1)), allows + "mode = 'notify'\n", "advance 1m\nanswer ana pass refused\nadvance 4m\nanswer ana pass refused"},
		"while it fails in shadow": {replacedAt(0, failingBy(0.1)), allows + "mode = 'shadow'\n", "advance 5m\nanswer ana pass refused"},
		"while it is slow":         {replacedAt(0, slowerBy(4)), allows + "mode = 'notify'\n", "advance 5m\nanswer ana pass refused"},
		"with a written limit": {
			replacedAt(0), allows + "[[rule]]\nkind = 'error-rate'\nmax = '2%'\n", "advance 2m\nanswer ana pass\nexpect outcome open",
		},
		"before a required test": {
			replacedAt(0), allows + "[[rule]]\nkind = 'check'\ntest = 'smoke'\n",
			"advance 2m\nanswer ana pass refused\nevidence 1.1 passed name=smoke\nadvance 1m\nanswer ana pass",
		},
		"it fixes an outage": {
			[]process{runs("1.0", longAgo, 0, failingBy(0.6).during(-10, never)), runs("1.1", 0, never)}, allows, "advance 2m\nanswer ana pass\nexpect message \"early\"",
		},
	})
}
