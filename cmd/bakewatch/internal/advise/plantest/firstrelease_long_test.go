//go:build long

package plantest_test

import (
	"fmt"
	"strings"
	"testing"
)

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
