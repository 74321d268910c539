//go:build long

package plantest_test

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
)

func TestErrorsCountAsUsersMeetThem(t *testing.T) { runLifeScripts(t, "mesh", "ingress", "rejected") }

func TestPresetsReadMetricsAsToolsWriteThem(t *testing.T) {
	runLifeScripts(t, "traefik", "linkerd", "micrometer")
}

// deployLate plays so many scrapes of two instances. Those of b arrive lag scrapes late, and fail after failsAfter.
func deployLate(scrapes, lag, failsAfter int) string {
	var s strings.Builder
	sample := func(instance, version string, code int, values string) {
		fmt.Fprintf(&s, "  http_requests_total{job=\"shop\", instance=%q, version=%q, code=\"%d\"} %s\n", instance, version, code, values)
	}
	s.WriteString("load 15s from -1h\n")
	sample("old", "1.0", 200, "0+200x240 stale")
	s.WriteString("load 15s\n")
	sample("a", "1.1", 200, fmt.Sprintf("_ 20+20x%d", scrapes))
	s.WriteString("announce 1.1 by=eve\n")
	for i := 1 - lag; i <= scrapes-lag; i++ {
		if s.WriteString("advance 15s\n"); i > 0 {
			fmt.Fprintf(&s, "load 15s from -%ds\n", 15*lag+1)
			sample("b", "1.1", 200, strconv.Itoa(180*min(i, failsAfter)))
			sample("b", "1.1", 500, strconv.Itoa(180*max(0, i-failsAfter)))
		}
	}
	return s.String()
}

func TestLateSamplesGiveTheSameVerdictLater(t *testing.T) {
	forSeeds(t, 6, "shop", func(r *rand.Rand) string {
		lag, failsAfter := r.IntN(9), r.IntN(8)
		return deployLate(36, lag, failsAfter) + "expect verdict error-rate breached\n" +
			fmt.Sprintf("test healthy %d\n", r.Int()) + deployLate(52, lag, 52) + "expect outcome passed\nexpect no rollback"
	})
}

func TestBakeWaitsForItsLastSamples(t *testing.T) {
	forSeeds(t, 1, "shop", func(*rand.Rand) string { return deployLate(50, 8, 34) + "expect verdict error-rate breached" })
}

func TestSamplesBeyondTheBoundAreReported(t *testing.T) {
	forSeeds(t, 1, "shop", func(*rand.Rand) string {
		return deployLate(60, 12, 60) + "expect message \"Samples arrive more than 2m5s late\"\nexpect no message \"(production) passed\"\nexpect no rollback"
	})
}

func TestPodsTellRevisionsApart(t *testing.T) { runLifeScripts(t, "revisions") }

func TestLostGoodAnswersReachAPerson(t *testing.T) {
	runLifeScripts(t, "lost-answers", "grave-answers")
}
