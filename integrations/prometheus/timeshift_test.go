package prometheus

import (
	"testing"
	"time"
)

// The sampler's tests compare random queries on the real engine.
func TestOnlyWhatReadsTheOuterTimeIsDelayed(t *testing.T) {
	t.Parallel()
	for query, want := range map[string]string{
		`rate(x[1m] offset 1m) / y`:          `rate(x[1m] offset 1m5s) / y offset 5s`,
		`max_over_time((x - time())[5m:1m])`: `max_over_time((x - time())[5m:1m] offset 5s)`,
		`2 * time()`:                         `2 * (time() - 5)`,
		`max_over_time((x @ end())[5m:1m])`:  "",
		`rate(x[1m] @ 100)`:                  "",
		`x{`:                                 "",
	} {
		if got, ok := delayQuery(query, 5*time.Second); got != want || ok != (want != "") {
			t.Errorf("%s: got %q, want %q", query, got, want)
		}
	}
}
