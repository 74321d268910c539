package repotest

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/internal/version"
)

// These files are used as they are, so each needs a copy of the version.
func TestFilesHaveTheReleasesVersion(t *testing.T) {
	const templateInput = `^ +release: .*default: `
	for _, copied := range []struct{ file, before, want string }{
		{"charts/bakewatch/Chart.yaml", `^version: `, version.Release},
		{"charts/bakewatch/Chart.yaml", `^appVersion: `, version.Release},
		{"Dockerfile", `^ARG VERSION=`, version.Unidentified},
		{"docs/ci/action.yml", templateInput, version.Release},
		{"docs/ci/gitlab-ci.yml", templateInput, version.Release},
		{"docs/ci/gitlab-ready.yml", templateInput, version.Release},
	} {
		path := filepath.Join("../../../..", copied.file)
		have, err := os.ReadFile(path)
		line := regexp.MustCompile(`(?m)(` + copied.before + `)\S+`)
		if err != nil || !line.Match(have) {
			t.Fatalf("%s has no line like %s: %v", copied.file, line, err)
		}
		want := line.ReplaceAllString(string(have), "${1}"+copied.want)
		switch {
		case *shouldUpdateGeneratedFiles:
			if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		case string(have) != want:
			t.Errorf("%s doesn't say %s; update it with go test ./cmd/bakewatch/internal/repotest -run ReleasesVersion -update", copied.file, copied.want)
		}
	}
}

// Otherwise the commits after a release would go on to carry its version.
func TestChangelogBeginsWithTheReleasesVersion(t *testing.T) {
	changelog, err := os.ReadFile(filepath.Join(repositoryRoot, "CHANGELOG.md"))
	testkit.StopOn(t, err)
	newest := regexp.MustCompile(`(?m)^## (.*)\n+(This release is commit)?`).FindStringSubmatch(string(changelog))
	if newest == nil || newest[1] != version.Release || newest[2] != "" {
		t.Errorf("the changelog begins with %q, but this source leads to %s; see \"Making a release\" in tools/dist/RELEASING.md", newest, version.Release)
	}
}
