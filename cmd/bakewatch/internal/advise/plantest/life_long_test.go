//go:build long

package plantest_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

func TestDefaultRulesTellDeadReleasesFromOrdinaryLife(t *testing.T) {
	runLifeScripts(t, "work", "habits", "instances", "in-place", "joined", "proxy", "pods", "outages")
}

func TestSignsOfLifeMeetTheGuards(t *testing.T) {
	runLifeScripts(t, "waits", "gaps", "flag", "slow-fix", "stopped-alert")
}

func TestProbesWithoutARouteLabelDontHideAHang(t *testing.T) {
	forSeeds(t, 3, "shop", func(r *rand.Rand) string {
		users, probes := 30+30*r.Float64(), float64(20+r.IntN(150))
		return fmt.Sprintf(twoVersions, countUp(r, users, probes, 121, 121), countUp(r, users, probes, 16, 60)) + `announce 1.1 by=eve
advance 4m
expect verdict work healthy
advance 3m
expect message "Only health checks seem to be left" to=pager`
	})
}

func TestSeveralProcessesAtOneAddressAreNoCrashLoop(t *testing.T) {
	forSeeds(t, 9, "limit", func(r *rand.Rand) string {
		perScrape := make([]int, 2+r.IntN(6))
		for i := range perScrape {
			perScrape[i] = 10 + r.IntN(80)
		}
		served, failed := "", ""
		for scrape := range 40 {
			process := r.IntN(len(perScrape))
			served += fmt.Sprint(" ", (scrape+1)*perScrape[process])
			failed += fmt.Sprint(" ", min(scrape+1, 2)*perScrape[process]/4) // only in the warm-up
		}
		return fmt.Sprintf(twoVersions, "0+150x120", served) + `  http_requests_total{job="shop", version="1.1", code="500"} _ ` + failed + `
announce 1.1 by=eve
advance 9m
expect no rollback
expect verdict instances healthy
expect verdict error-rate no-data`
	})
}

func TestNoneOfManyVersionsThatStopServingPasses(t *testing.T) { stopServingAtRandom(t, 6) }
