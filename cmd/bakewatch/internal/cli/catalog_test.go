package cli

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
)

// An integration that is missing in the catalog can't be configured.
func TestEveryIntegrationIsInTheCatalog(t *testing.T) {
	c := NewComponentCatalog()
	listed := map[string][]rules.ComponentKind{"executor": c.ExecutorKinds, "channel": c.ChannelKinds}
	examples, err := filepath.Glob("../../../../integrations/*/example.toml")
	if err != nil || len(examples) == 0 {
		t.Fatalf("found no example.toml (%v)", err)
	}
	for _, example := range examples {
		name := filepath.Base(filepath.Dir(example))
		if name == "httpapi" { // a package called http would hide net/http
			name = "http"
		}
		t.Run(name, func(t *testing.T) {
			if _, err := os.Stat(filepath.Join(filepath.Dir(example), "README.md")); err != nil {
				t.Error(err)
			}
			for _, kinds := range listed {
				if slices.ContainsFunc(kinds, func(k rules.ComponentKind) bool { return k.Name == name }) {
					return
				}
			}
			t.Errorf("catalog.go doesn't list integrations/%s", name)
		})
	}
}

func TestShippedExamplesAreValid(t *testing.T) {
	b := newCLITest(t)
	b.runAndExpectExitCode(0, "check", "--config", "../../../../configs/bakewatch.toml")
}
