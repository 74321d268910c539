//go:build long

package plantest_test

import "testing"

func TestTotalFailureIsNoticedWithFewUsersOrNone(t *testing.T) {
	t.Parallel()
	runLifeScripts(t, "quiet", "health-checks", "other-counter")
}
