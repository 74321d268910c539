package plantest_test

import "testing"

func TestRollbackGoesToTheVersionThatServed(t *testing.T) {
	t.Parallel()
	runLifeScripts(t, "cut-short", "dearer")
}

func TestTotalFailureIsNoticedWithFewUsersOrNone(t *testing.T) {
	t.Parallel()
	runLifeScripts(t, "quiet", "health-checks", "other-counter")
}
