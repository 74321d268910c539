//go:build long

package plantest_test

import "testing"

func TestARollbackNeedsHarmAndBlame(t *testing.T) {
	t.Parallel()
	runLifeScripts(t, "guards-of-place", "guards-without-label", "guards-of-time", "guards-and-limits", "late-event")
}
