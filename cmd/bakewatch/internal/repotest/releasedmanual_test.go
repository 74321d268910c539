package repotest

import (
	"encoding/json"
	"path/filepath"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/cli"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/internal/testkit"
)

// releasedExample is a whole file that the released manual shows. A plan belongs to the last config file before it.
type releasedExample struct {
	Page, Info, Text string
	Line             int
}

func TestReleasedManualsFilesLoad(t *testing.T) {
	t.Parallel()
	catalog := cli.NewComponentCatalog()
	var daemon *configs.DaemonConfig
	for _, line := range readReleasedList(t, "manual.jsonl.gz") {
		var example releasedExample
		testkit.StopOn(t, json.Unmarshal([]byte(line), &example))
		file := filepath.Join(t.TempDir(), "example.toml")
		testkit.WriteFile(t, file, example.Text)
		var problems configs.Problems
		if example.Info == "toml daemon" {
			daemon, problems = configs.LoadDaemonConfig(file, catalog)
		} else {
			_, problems = configs.LoadAndCheckPlanFiles([]string{file}, daemon, catalog)
		}
		if len(problems) > 0 { // a warning fails check --strict
			t.Errorf("%s:%d: %v", example.Page, example.Line, problems)
		}
	}
}
