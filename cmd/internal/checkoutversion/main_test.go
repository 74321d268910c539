package main

import (
	"os/exec"
	"regexp"
	"testing"

	"github.com/bakewatch/bakewatch/internal/version"
)

func TestOnlyCommitsAndTrackedFilesChangeTheVersion(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("needs git")
	}
	t.Setenv("GIT_CONFIG_GLOBAL", "/dev/null")
	const commit, stamp = "git -c user.name=a -c user.email=a@example.com commit -am change", `-dev\.\d{14}\.g\w{8}`
	folder := t.TempDir()
	for _, step := range []struct{ script, want string }{
		{"git init", version.Unidentified},
		{"touch file && git add file && " + commit, version.Release + stamp},
		{"git tag v" + version.Release, version.Release + stamp},
		{"touch values.yaml", version.Release + stamp},
		{"echo more >file", version.Release + stamp + `\.dirty`},
		{commit, version.Release + stamp},
	} {
		cmd := exec.CommandContext(t.Context(), "sh", "-c", step.script)
		cmd.Dir = folder
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", step.script, err, out)
		}
		source := readCommit(t.Context(), folder)
		if source.IsReleased != version.IsReleased {
			t.Errorf("after %s, IsReleased is %t", step.script, source.IsReleased)
		}
		source.IsReleased = false // so that the steps also hold in the commit of a release
		got := source.Version()
		if !regexp.MustCompile("^" + step.want + "$").MatchString(got) {
			t.Errorf("after %s, the version is %s", step.script, got)
		}
	}
}
