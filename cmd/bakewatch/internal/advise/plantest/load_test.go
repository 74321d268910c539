package plantest_test

import (
	"strings"
	"testing"
)

func TestALaterWatchSeesAPastThatWasLoadedAgain(t *testing.T) {
	runInParallel(t, false)
	const plan = `service = "shop"
owner = "team"
mode = "enforce"
bake = "5m"
preset = "prometheus-http"
rule = [{ kind = "error-rate" }]
rollback = [{ use = "deployer", reversible = true }]
authority = [{ decide = "auto" }]
`
	const script = `test t
load 15s from -3h
  http_requests_total{job="shop", code="200"} 0+800x900
  http_requests_total{job="shop", code="500"} 0+40x900
announce 1.1 previous=1.0
advance 8m
expect outcome passed
load 15s from -4h
  http_requests_total{job="shop", code="200"} 0+800x1100
  http_requests_total{job="shop", code="500"} 0x960 40+40x100
announce 1.2
advance 8m
expect rollback 1.1
`
	if got := runOneTest(t, plan, script); !strings.HasPrefix(got, "passed") {
		t.Error(got)
	}
}
