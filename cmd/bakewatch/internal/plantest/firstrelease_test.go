package plantest_test

import (
	"fmt"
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

func TestMetricsShowTheTargetOfAFirstRelease(t *testing.T) {
	runInParallel(t, false)
	serve := func(version string, minutesAgo, minutes, good, bad int) string {
		const series = "  http_requests_total{job=\"shop\", handler=\"/\", version=%q, code=\"%d\"} 0+%dx%d stale\n"
		return fmt.Sprintf("load 15s from -%dm\n"+series+series, minutesAgo, version, 200, good, 4*minutes, version, 500, bad, 4*minutes)
	}
	const auto, asks, none = "expect rollback 1.0", "expect no rollback\nexpect message \"Roll back to 1.0?\"", "expect ruling notify"
	for name, c := range map[string]struct{ past, announce, expect string }{
		"right before":             {serve("0.9", 40, 30, 100, 0) + serve("1.0", 10, 10, 100, 1), "1.1", auto},
		"beside a stray instance":  {serve("0.9", 40, 40, 5, 0) + serve("1.0", 20, 18, 100, 1), "1.1", auto},
		"announced late":           {serve("1.0", 30, 22, 100, 0) + serve("1.1", 8, 8, 100, 0), "1.1", auto},
		"in the event's spelling":  {serve("1.0", 10, 10, 100, 0), "v1.1 previous=v1.0", "expect rollback v1.0"},
		"hours ago":                {serve("1.0", 240, 60, 100, 0), "1.1", asks},
		"before a bad one":         {serve("1.0", 30, 28, 100, 0) + serve("1.0.1", 2, 2, 50, 50), "1.1", asks},
		"too briefly":              {serve("1.0", 2, 2, 100, 0), "1.1", asks},
		"spelled unlike the event": {serve("1.0", 10, 10, 100, 0), "shop:1.1", asks},
		"the event names another":  {serve("1.0", 10, 10, 100, 0), "1.8 previous=1.7", `expect message "Roll back to 1.7?"`},
		"above the limit":          {serve("1.0", 30, 30, 96, 4), "1.1", none},
		"without requests":         {serve("1.0", 30, 30, 0, 0), "1.1", none},
		"with only probes":         {strings.ReplaceAll(serve("1.0", 30, 30, 10, 0), `"/"`, `"/healthz"`), "1.1", none},
		"under no valid name":      {serve("1.0; true", 30, 30, 100, 0), "1.1", none},
		"before a failed rollout":  {serve("1.0", 10, 10, 100, 0), "1.1 step=started\nannounce 1.1 failed=timeout", auto + "\nexpect message \"may be live\""},
	} {
		script := "test t\n" + c.past + "load 15s from -1h\n  queue 0x240 50x20\nannounce " + c.announce + "\nadvance 90s\n" + c.expect
		if got := runOneTest(t, firstReleasePlanTOML, script); !strings.HasPrefix(got, "passed") {
			t.Errorf("%s: %s", name, got)
		}
	}
}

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
