//go:build long

package plantest_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/plantest"
)

func TestEveryShippedPlanHasTestsThatPass(t *testing.T) {
	var plans []string
	for _, folder := range []string{"/plans", "/../docs/example"} {
		err := filepath.WalkDir(shippedConfigFolder+folder, func(path string, entry os.DirEntry, err error) error {
			if name, isTOML := strings.CutSuffix(path, ".toml"); isTOML && entry.Name() != "bakewatch.toml" {
				plans = append(plans, name)
			}
			return err
		})
		if err != nil || len(plans) == 0 {
			t.Fatal("no plans", err)
		}
	}
	for _, plan := range plans {
		t.Run(filepath.Base(plan), func(t *testing.T) {
			t.Parallel()
			runScriptFileAndRequirePass(t, plan+plantest.FileExtension)
		})
	}
}
