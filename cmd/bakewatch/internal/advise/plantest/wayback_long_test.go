//go:build long

package plantest_test

import "testing"

func TestTotalFailureIsNoticedWithFewUsersOrNone(t *testing.T) {
	t.Parallel()
	runLifeScripts(t, "quiet", "health-checks", "other-counter")
}

func TestTroubleBelongsToTheService(t *testing.T) {
	t.Parallel()
	runLifeScripts(t, "across-releases")
}

func TestGapInAllSamplesIsNoFinding(t *testing.T) {
	t.Parallel()
	runLifeScripts(t, "unmeasured")
}
