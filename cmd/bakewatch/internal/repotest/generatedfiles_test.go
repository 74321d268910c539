package repotest

import (
	"flag"
	"os"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/cli"
	"github.com/bakewatch/bakewatch/configs"
)

var shouldUpdateGeneratedFiles = flag.Bool("update", false, "write golden and generated files")

func TestSchemasAndReferenceAreUpToDate(t *testing.T) {
	plan, err := configs.PlanJSONSchema(cli.NewComponentCatalog())
	if err != nil {
		t.Fatal(err)
	}
	daemonFile, err := configs.DaemonConfigJSONSchema(cli.NewComponentCatalog())
	if err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{
		"../../../../configs/plan.schema.json":      string(plan),
		"../../../../configs/bakewatch.schema.json": string(daemonFile),
		"../../../../docs/reference/keys.md":        configs.GenerateConfigReferencePage(cli.NewComponentCatalog()),
	} {
		if *shouldUpdateGeneratedFiles {
			if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		have, err := os.ReadFile(path)
		if err != nil || string(have) != want {
			t.Errorf("%s is out of date (%v); update it with go test ./cmd/bakewatch/internal/repotest -run Reference -update", path, err)
		}
	}
}
