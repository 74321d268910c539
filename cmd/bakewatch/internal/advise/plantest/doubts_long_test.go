//go:build long

package plantest_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// These are the proofs of doubts that need a Prometheus that fails or lags.

func TestFailedScrapesRollNothingBackWhileTheProxyCannotBeRead(t *testing.T) {
	t.Parallel()
	const movedPort = `load 15s from -1h
  http_requests_total{job="shop", version="1.0", instance="old", code="200"} 0+150x240 stale
  up{job="shop", instance="old"} 1x240 stale
  nginx_ingress_controller_requests{service="shop", status="200"} 0+150x300
load 15s
  up{job="shop", instance="a"} _ 0x60
`
	server := &badServer{reason: rules.QueryThrottled, fails: func(query string, from, _ time.Duration) bool {
		return from > 0 && strings.Contains(query, "nginx_ingress")
	}}
	if got, _ := server.decide(t, movedPort, "advance 5m\nexpect verdict instances breached"); got != "" {
		t.Errorf("it was %s", got)
	}
}

func TestACanaryIsNotRolledBackBeforeItsDaysAreRead(t *testing.T) {
	t.Parallel()
	// At noon each day, a job fails for five minutes. Today it runs on the canary.
	const dailyJob = `load 1m from -73h
  http_requests_total{job="shop", version="1.0", instance="old", code="200"} 0+800x4319
  http_requests_total{job="shop", version="1.0", instance="old", code="500"} 0x60 800+800x4 4000x1434 4800+800x4 8000x1434 8800+800x4 12000x1390
load 15s from -1h
  http_requests_total{job="shop", version="1.0", instance="old", code="200"} 3456000+200x239 3504000+100x60
load 15s
  http_requests_total{job="shop", version="1.1", instance="a", code="200"} 0+100x60
  http_requests_total{job="shop", version="1.1", instance="a", code="500"} 0+200x20 4000x40
`
	for _, readAfter := range []time.Duration{0, time.Minute, 3 * time.Minute, time.Hour} {
		server := &badServer{reason: rules.QueryTimedOut, fails: func(_ string, from, now time.Duration) bool { return from < -time.Hour && now < readAfter }}
		if got, after := server.decide(t, dailyJob, "advance 6m", `rule = [{ kind = "error-rate", warm_up = "0s" }]`); got != "" {
			t.Errorf("with days that can be read after %s, it was %s after %s", readAfter, got, after)
		}
	}
}

// A surge fails 1% of its requests, which the plan allows. Its good answers are counted four minutes later than its errors.
func TestErrorsRollNothingBackWhileGoodAnswersArriveTooLate(t *testing.T) {
	forSeeds(t, 1, "limit", func(*rand.Rand) string {
		const series, lag = "  http_requests_total{job='shop', instance=%q, version='1.1', code='%d'} %v\n", 16
		var s strings.Builder
		for _, prompt := range []string{"a", "c"} {
			fmt.Fprintf(&s, "load 15s\n"+series+series, prompt, 200, "0+100x80", prompt, 500, "0x32 50+50x60")
		}
		s.WriteString("announce 1.1 by=eve\nadvance 4m\n")
		for i := 1; i <= 50; i++ {
			fmt.Fprintf(&s, "advance 15s\nload 15s from -%ds\n"+series, 15*lag+1, "b", 200, 100*i+10000*max(0, i-32))
		}
		return s.String() + "expect no rollback"
	})
}
