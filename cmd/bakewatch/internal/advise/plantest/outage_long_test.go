//go:build long

package plantest_test

import (
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

func TestOutageAtAnyRequestChangesNoDecision(t *testing.T) {
	tryOutages(t, testsize.Choose[uint64](3, 12))
}

func TestSilenceRollsBackAtAnyErrorRate(t *testing.T) {
	runInParallel(t, false)
	const asks = `authority = [{ decide = "ask", needs = { oncall = 1 }, within = "4m", silence = "roll-back" }]`
	for _, percent := range []int{5, 100} {
		if got := new(outage).run(t, testRule+asks, failing("shop", "a", 0, percent)+release); got != "ask back to 1.0" {
			t.Errorf("%d%%: %q", percent, got)
		}
	}
}
