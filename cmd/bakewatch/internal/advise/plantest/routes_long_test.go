//go:build long

package plantest_test

import "testing"

func TestRoutesAreAttributedVerifiedAndTimed(t *testing.T) {
	runLifeScripts(t, "route-causes", "route-latency")
}
