//go:build long

package plantest_test

import (
	"archive/zip"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/plantest"
)

// correctedResults has each release's tests that expect a wrong result, with the changelog's words for it.
var correctedResults = map[string]map[string]string{
	"2793bf27": {
		"429 and unmatched routes never count":                               "whatever takes their place",
		"a breach stays when its metric ends":                                "More CPU per request is a remark",
		"someone who restarts all instances is asked at most":                "an occasional restart that loses nothing",
		"fresh instances of the old version that fail too clear the new one": "If both versions have been degraded since the deployment, you are asked",
	},
	"78288b18": {"the route recovers after the rollback": "end the bad version's series at its rollback"},
	"78c15f63": {"the route recovers after the rollback": "end the bad version's series at its rollback"},
	"949e6433": {},
	"9c79de88": {},
}

func TestReleasedPlanTestsKeepTheirResults(t *testing.T) {
	t.Parallel()
	for commit := range correctedResults {
		t.Run(commit, func(t *testing.T) { runReleasedPlanTests(t, commit) })
	}
}

func runReleasedPlanTests(t *testing.T, commit string) {
	t.Parallel()
	folder, scripts := unpackReleasedPlanTests(t, commit)
	if commit == "2793bf27" {
		skipWaits(t, filepath.Join(folder, "cmd/bakewatch/internal/plantest/testdata/life/bakewatch.toml"))
	}
	for _, name := range scripts {
		t.Run(path.Base(name), func(t *testing.T) {
			t.Parallel()
			daemonFile, file := filepath.Join(folder, findDaemonFile(name)), filepath.Join(folder, name)
			if isShipped(name) {
				requireScriptPasses(t, daemonFile, file)
			} else {
				requireSameResults(t, daemonFile, file, commit)
			}
		})
	}
}

func isShipped(script string) bool { return strings.HasPrefix(script, "configs/") }

func findDaemonFile(script string) string {
	switch {
	case isShipped(script):
		return "configs/bakewatch.toml"
	case path.Base(script) == "only-pods.plantest":
		return path.Dir(script) + "/no-prometheus.toml"
	}
	return path.Dir(script) + "/bakewatch.toml"
}

// skipWaits adds the key that the changelog names for the released speed.
func skipWaits(t *testing.T, daemonFile string) {
	if err := os.WriteFile(daemonFile, []byte(`defaults.wait_if_unsure = "0s"`+"\n"+readText(t, daemonFile)), 0o600); err != nil {
		t.Fatal(err)
	}
}

func unpackReleasedPlanTests(t *testing.T, commit string) (folder string, scripts []string) {
	released, err := zip.OpenReader(repositoryRoot + "/testdata/released/" + commit + "/plantests.zip")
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

var wantedWords = regexp.MustCompile(`(?m)^expect message "[^"]*"`)

// requireSameResults lets the messages of the first release with plan tests be reworded, as long as the same channels get one.
func requireSameResults(t *testing.T, daemonFile, file, commit string) {
	text, corrected := readText(t, file), correctedResults[commit]
	if commit == "2793bf27" {
		text = wantedWords.ReplaceAllString(text, `expect message " "`) // every message has a space
	}
	script, err := plantest.ParseScript(file, text)
	if err != nil {
		t.Fatal(err)
	}
	changelog := readText(t, repositoryRoot+"/CHANGELOG.md")
	for _, r := range newRunner(daemonFile).RunScript(t.Context(), script) {
		words, isCorrected := corrected[r.Name]
		switch {
		case isCorrected && !strings.Contains(changelog, words):
			t.Errorf("%s: the changelog lacks %q", r.Name, words)
		case !isCorrected && r.Status != plantest.StatusPassed:
			t.Errorf("%s: %s", r.Name, strings.Join(r.Details, "\n"))
		}
	}
}
