//go:build long

package plantest_test

import (
	"archive/zip"
	"cmp"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/plantest"
)

const releasedPlanTests = repositoryRoot + "/testdata/released/46f58c76/plantests.zip"

// changedResults has the released tests whose result has changed, under the changelog's words for it.
var changedResults = map[string][]string{
	"Without the edition, results follow the first table": {
		"4xx in place of good answers ask, and silence keeps",
		"a control that starts cold gets its time",
		"a fix halves the errors",
		"a heap that grows back after the restart passes",
		"a late bug goes back",
		"a scanner fails on unknown routes from the start",
		"a short gap between two versions is no breach",
		"a small canary that fails is not grave",
		"a version that fails them all goes back",
		"and stay if they come back",
		"errors without a version are not the new version's",
		"instances that go down together after six clean minutes have ten",
		"it ends with its watch",
		"one route broke just before",
		"one that came back does",
		"pods that turn unready together are asked about, and go back after the wait",
		"quiet alerts alone earn no pass",
		"rules that it doesn't list ask, and silence keeps the version",
		"scrapes once a minute are no pauses",
		"so does one whose tool announces only the end",
		"the answer pages although the major outage has paged",
		"the instances of a bad version stay down until its fix reaches them",
		"the next stage starts cold for longer than the canary did",
		"the old version failed as much in its last minutes",
		"the rule only asks",
		"the wait for an outage carries over",
		"worse than the old version beside it",
	},
	"quote sentences from before 0.6.0": {
		"a late outage ends by itself",
		"an outage across the end of the bake",
		"as bad as the last hour",
		"late errors ask at once, and go back after ten minutes",
	},
	"a scanner or a failing health check": {"failures on top of the successful responses"},
	"Late trouble is rolled back after five minutes": {
		"late errors",
		"lesser trouble gets ten, and its page names the setting",
	},
	"If both versions fail from the release's first request": {
		"a canary breaks what both versions use",
		"an even older version fails on the same route",
		"an outage from the start stays",
		"the previous version fails on the same route",
	},
	"`new_rules` other than": {"mean.plantest"}, // its config file is refused
}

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
	for _, r := range newRunner(daemonFile).RunScript(t.Context(), script) {
		name := cmp.Or(r.Name, filepath.Base(file))
		if r.Status != plantest.StatusPassed && !isChangeAnnounced(t, name) {
			t.Errorf("%s: %s", name, strings.Join(r.Details, "\n"))
		}
	}
}

func isChangeAnnounced(t *testing.T, test string) bool {
	for words, tests := range changedResults {
		if slices.Contains(tests, test) {
			return strings.Contains(readText(t, repositoryRoot+"/CHANGELOG.md"), words)
		}
	}
	return false
}
