//go:build long

package cli

import (
	"maps"
	"path/filepath"
	"slices"
	"testing"
)

func TestCommandsWorkInEverySituationOfThePlanTests(t *testing.T) {
	for _, folder := range []string{"life", "control", "proofs"} {
		files, _ := filepath.Glob("../advise/plantest/testdata/" + folder + "/*.plantest")
		if len(files) == 0 {
			t.Errorf("%s has no plan tests", folder)
		}
		for _, file := range files {
			t.Run(folder+"/"+filepath.Base(file), func(t *testing.T) {
				t.Parallel()
				t.Logf("%q", slices.Sorted(maps.Keys(runPrintedCommands(t, file))))
			})
		}
	}
}
