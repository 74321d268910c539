package plantest_test

import (
	"strings"
	"testing"
)

// The new version has no requests at all. Only the queue shows that it is dead.
const firstReleasePlanTOML = `service = "shop"
owner = "team"
mode = "enforce"
preset = "prometheus-http"
select.version = "version"
rule = [{ kind = "error-rate", judge = "threshold", max = "3%" }, { kind = "query", expr = 'max(queue)', max = 10 }]
rollback = [{ use = "deployer", reversible = true }]
authority = [{ decide = "auto" }, { decide = "ask" }]
`

func TestDefaultRulesStopADeadFirstRelease(t *testing.T) {
	runInParallel(t, false)
	const past = `test t
load 15s from -1h
  http_requests_total{job="shop", instance="a", version="1.0", code="200"} 0+150x240 stale
  up{job="shop", instance="a"} 1x300
load 15s
`
	const (
		dead      = "  up{job=\"shop\", instance=\"a\"} 1 0x60\n"
		hung      = "  http_requests_total{job=\"shop\", instance=\"a\", version=\"1.1\", code=\"200\"} 0x60\n"
		untouched = "  http_requests_total{job=\"shop\", instance=\"a\", version=\"1.0\", code=\"200\"} 36000+150x60\n"
		failed    = "announce 1.1 step=started\nadvance 1m\nannounce 1.1 failed=timeout\n"
		plan      = `service = "shop"
owner = "team"
mode = "enforce"
bake = "5m"
roll_out = "2m"
preset = "prometheus-http"
select.version = "version"
rollback = [{ use = "deployer", reversible = true }]
authority = [{ decide = "auto" }]
notify = { page = ["team-chat"], chat = ["log"] }
`
	)
	for name, script := range map[string]string{
		"it never starts":        dead + "announce 1.1\nadvance 3m\nexpect rollback 1.0",
		"it hangs":               hung + "announce 1.1\nadvance 3m\nexpect no rollback\nexpect message \"To roll back to 1.0: bakewatch rollback\" to=team-chat",
		"its tool gives up":      dead + failed + "advance 3m\nexpect rollback 1.0",
		"it hangs and fails":     hung + failed + "advance 3m\nexpect no rollback\nexpect message \"bakewatch rollback\" to=team-chat",
		"its tool finds no room": untouched + failed + "advance 6m\nexpect outcome cancelled\nexpect no message to=team-chat",
	} {
		if got := runOneTest(t, plan, past+script); !strings.HasPrefix(got, "passed") {
			t.Errorf("%s: %s", name, got)
		}
	}
}
