package plantest_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

// loadVersion returns a version's series, which began some minutes ago. good and failed are for each scrape.
func loadVersion(version string, from, minutes, good, failed int) string {
	script := fmt.Sprintf("load 15s from -%dm\n", from)
	if from == 0 {
		script = "load 15s\n"
	}
	add := func(name, label string, step int) {
		script += fmt.Sprintf("  %s{job=\"shop\", version=%q, %s} 0+%dx%d stale\n", name, version, label, step, 4*minutes)
	}
	add("http_requests_total", `code="200"`, good)
	add("http_requests_total", `code="500"`, failed)
	add("http_request_duration_seconds_bucket", `le="0.1"`, good+failed)
	add("http_request_duration_seconds_bucket", `le="+Inf"`, good+failed)
	return script
}

func TestLittleHistoryHoldsNoOneBack(t *testing.T) {
	const (
		passes   = "advance 10m15s\nexpect outcome passed\nexpect no message to=pager\n"
		unjudged = passes + `expect message "wasn't judged. There is too little history" to=chat`
		goesBack = "advance 5m\nexpect rollback 1.0\nexpect message to=pager"
	)
	for name, c := range testsize.Cases(map[string]struct {
		minutes, good, failed int
		want                  string
	}{
		"healthy, without any":         {0, 149, 1, unjudged},
		"healthy and quiet":            {10, 3, 0, unjudged},
		"healthy and busy":             {10, 150, 0, passes + `expect message "wasn't judged: there is too little history" to=chat`},
		"a tenth fails":                {3, 135, 15, "advance 11m\nexpect outcome open\nexpect no rollback"},
		"all fail":                     {3, 0, 150, goesBack},
		"all of a few fail":            {10, 0, 3, goesBack},
		"all fail, and maybe ever did": {0, 0, 150, "advance 3m\nexpect ruling ask\nexpect message to=pager"},
	}) {
		t.Run(name, func(t *testing.T) {
			forSeeds(t, 1, "shop", func(*rand.Rand) string {
				return loadVersion("1.0", c.minutes, c.minutes, c.good+c.failed, 0) + loadVersion("1.1", 0, 12, c.good, c.failed) + "announce 1.1 by=eve\n" + c.want
			})
		})
	}
}

func TestReleaseEveryTenMinutesLeavesAHistory(t *testing.T) {
	forSeeds(t, 1, "shop", func(*rand.Rand) (script string) {
		for _, version := range []string{"1.1", "1.2", "1.3"} {
			script += loadVersion(version, 0, 10, 150, 0) + fmt.Sprintf(`  http_requests_total{job="shop", version=%[1]q, code="503"} 0+40x6 240x33 stale
announce %[1]s by=eve
advance 10m
expect no message to=pager
`, version)
		}
		return script + loadVersion("1.4", 0, 10, 140, 10) + "announce 1.4 by=eve\nadvance 9m\nexpect rollback 1.3"
	})
}

func TestFirstScrapesAreNoRiseOfTheLoad(t *testing.T) {
	minutes := 5
	forSeeds(t, 6, "cart", func(*rand.Rand) string {
		minutes++
		return fmt.Sprintf(`load 15s from -%dm
  http_requests_total{job="cart", code="200"} 0+150x%[2]d %[3]dx12
  http_requests_total{job="cart", code="500"} 0x%[2]d 150+150x12
announce 1.1 by=eve
advance 2m
expect rollback 1.0`, minutes, 4*minutes, 600*minutes)
	})
}
