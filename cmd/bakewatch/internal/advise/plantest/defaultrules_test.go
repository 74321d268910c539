package plantest_test

import (
	"fmt"
	"strings"
	"testing"
)

const presetPlanTOML = `service = "shop"
owner = "team"
mode = "enforce"
bake = "6m"
interval = "30s"
preset = "prometheus-http"
select.version = "version"
rollback = [{ use = "deployer", reversible = true }]
notify = { page = ["team-chat"], chat = ["log"] }
`

const autoOrAsk = "authority = [{ decide = 'auto' }, { decide = 'ask' }]\n"

// loadRequests has a version answer so many requests every 30s, from minutesAgo on.
func loadRequests(version string, minutesAgo, minutes, good, bad int) string {
	const series = "  http_requests_total{job=\"shop\", instance=%[1]q, version=%[1]q, code=\"%d\"} 0+%dx%d stale\n"
	return fmt.Sprintf("load 30s from -%ds\n", 60*minutesAgo+1) + fmt.Sprintf(series, version, 200, good, 2*minutes) + fmt.Sprintf(series, version, 500, bad, 2*minutes)
}

func TestAnAddedRuleHidesNoErrors(t *testing.T) {
	runInParallel(t, false)
	const (
		queue    = "rule = [{ kind = 'query', expr = 'vector(1)', max = 10 }]\n"
		announce = "passed 1.0\nannounce 1.1 by=ana\nadvance 7m\n"
		passes   = "expect outcome passed\nexpect no message to=team-chat"
	)
	past := loadRequests("1.0", 60, 60, 300, 0)
	bad, good := past+loadRequests("1.1", 0, 20, 150, 150), past+loadRequests("1.1", 0, 20, 300, 0)
	for name, c := range map[string]struct{ plan, script string }{
		"a default rule rolls back": {autoOrAsk + queue, bad + announce + "expect rollback 1.0"},
		"a good version passes":     {autoOrAsk + queue, good + announce + passes},
		"without series":            {autoOrAsk + queue, announce + "expect no rollback\nexpect message \"can't judge\""},
		"with few requests":         {autoOrAsk + queue, loadRequests("1.0", 60, 60, 4, 0) + loadRequests("1.1", 0, 20, 4, 0) + announce + passes},
		"without a past":            {autoOrAsk + queue, loadRequests("1.1", 0, 20, 300, 0) + announce + passes},
	} {
		if got := runOneTest(t, presetPlanTOML+c.plan, "test t\n"+c.script); !strings.HasPrefix(got, "passed") {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestOldVersionIsTheControlWithoutAnAnnouncement(t *testing.T) {
	runInParallel(t, false)
	const compared = "announce 1.1\nadvance 6m\nexpect message \"1.0, same minutes\" to=team-chat\nexpect no message \"as the old version\"\n"
	old, bad := loadRequests("1.0", 30, 50, 300, 0), loadRequests("1.1", 0, 20, 240, 60)
	outage := "load 30s\n  http_requests_total{job=\"shop\", instance=\"1.0\", version=\"1.0\", code=\"500\"} 0+75x40\n"
	for name, script := range map[string]string{
		"a bad canary":                 old + bad + compared + "expect rollback 1.0",
		"beside a stray instance":      old + loadRequests("0.9", 20, 50, 3, 0) + bad + compared,
		"after a version that is gone": "passed 0.9\n" + old + bad + compared,
		"an outage of both":            old + outage + bad + "announce 1.1\nadvance 6m\nexpect no rollback",
	} {
		if got := runOneTest(t, presetPlanTOML+autoOrAsk, "test t\n"+script); !strings.HasPrefix(got, "passed") {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestLaterAnnounceHidesNoRollback(t *testing.T) {
	t.Parallel()
	for lines, want := range map[string]string{
		"announce 3":                                          "failed",
		"announce 3\nannounce 4":                              "failed",
		"announce 3 environment=staging":                      "failed",
		"expect rollback 1\nannounce 3":                       "passed",
		"advance 11m\nexpect outcome rolled-back\nannounce 3": "passed",
	} {
		if got := runOneTest(t, askingPlanTOML, badVersionScript+"answer ben roll-back\nadvance 15s\n"+lines+"\nexpect no rollback"); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %s", lines, got)
		}
	}
}
