//go:build long

package plantest_test

import (
	"archive/zip"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/plantest"
)

const releasedPlanTests = repositoryRoot + "/testdata/released/46f58c76/plantests.zip"

// changedResults has the released tests whose result has changed, with the changelog's words for it.
var changedResults = map[string]string{}

func TestReleasedPlanTestsKeepTheirResults(t *testing.T) {
	t.Parallel()
	folder, scripts := unpackReleasedPlanTests(t)
	for _, name := range scripts {
		t.Run(path.Base(name), func(t *testing.T) {
			t.Parallel()
			requireSameResults(t, filepath.Join(folder, findDaemonFile(name)), filepath.Join(folder, name))
		})
	}
}

func findDaemonFile(script string) string {
	switch {
	case strings.HasPrefix(script, "configs/"):
		return "configs/bakewatch.toml"
	case path.Base(script) == "only-pods.plantest":
		return path.Dir(script) + "/no-prometheus.toml"
	}
	return path.Dir(script) + "/bakewatch.toml"
}

func unpackReleasedPlanTests(t *testing.T) (folder string, scripts []string) {
	released, err := zip.OpenReader(releasedPlanTests)
	if err != nil {
		t.Fatal(err)
	}
	defer released.Close()
	folder = t.TempDir()
	if err := os.CopyFS(folder, released); err != nil {
		t.Fatal(err)
	}
	for _, file := range released.File {
		if path.Ext(file.Name) == plantest.FileExtension {
			scripts = append(scripts, file.Name)
		}
	}
	return folder, scripts
}

func requireSameResults(t *testing.T, daemonFile, file string) {
	script, err := plantest.ReadScript(file)
	if err != nil {
		t.Fatal(err)
	}
	changelog := readText(t, repositoryRoot+"/CHANGELOG.md")
	for _, r := range newRunner(daemonFile).RunScript(t.Context(), script) {
		words, isChanged := changedResults[r.Name]
		switch {
		case isChanged && !strings.Contains(changelog, words):
			t.Errorf("%s: the changelog lacks %q", r.Name, words)
		case !isChanged && r.Status != plantest.StatusPassed:
			t.Errorf("%s: %s", r.Name, strings.Join(r.Details, "\n"))
		}
	}
}
