package plantest_test

import "testing"

func TestRollbackGoesToTheVersionThatServed(t *testing.T) {
	t.Parallel()
	runLifeScripts(t, "cut-short", "dearer", "served-last", "ended-trouble")
}
