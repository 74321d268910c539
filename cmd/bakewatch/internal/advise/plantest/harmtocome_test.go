package plantest_test

import "testing"

func TestHarmToComeHoldsAVersionBack(t *testing.T) {
	t.Parallel()
	runLifeScripts(t, "harm-to-come", "nightly-job", "no-requests")
}
