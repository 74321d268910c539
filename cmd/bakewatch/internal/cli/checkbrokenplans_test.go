package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The golden files belong to the tests of configs, which use fake executors and channels.
func TestCheckPrintsAllErrorsOfAFolder(t *testing.T) {
	b := newCLITest(t)
	t.Chdir("../../../../testdata/plans")
	b.runAndExpectExitCode(exitCodeFailed, "check", "broken")
	goldens, err := filepath.Glob("broken/*.golden")
	if err != nil || len(goldens) < 20 {
		t.Fatalf("%d golden files, %v", len(goldens), err)
	}
	said := b.stdout.String()
	for _, file := range goldens {
		golden, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(golden)) {
			if line = strings.TrimSpace(line); !strings.Contains(said, line) {
				t.Errorf("%s: missing:\n%s", file, line)
			}
		}
	}
}
