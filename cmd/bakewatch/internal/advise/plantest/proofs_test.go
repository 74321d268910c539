package plantest_test

import (
	"path/filepath"
	"testing"
)

func TestSituationsThatTheDrawLacks(t *testing.T) {
	runInParallel(t, false)
	scripts, err := filepath.Glob("testdata/proofs/*.plantest")
	if err != nil || len(scripts) == 0 {
		t.Fatalf("no scripts: %v", err)
	}
	for _, script := range scripts {
		requireScriptPasses(t, "testdata/proofs/bakewatch.toml", script)
	}
}
