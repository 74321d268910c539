package main

import (
	"os/exec"
	"regexp"
	"testing"

	"github.com/bakewatch/bakewatch/internal/version"
)

func TestOnlyTheUnchangedTaggedCommitIsTheRelease(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("needs git")
	}
	t.Setenv("GIT_CONFIG_GLOBAL", "/dev/null")
	const commit, stamp = "git -c user.name=a -c user.email=a@example.com commit -am change", `-dev\.\d{14}\.g\w{8}`
	folder, release := t.TempDir(), version.Build{Version: version.Release}
	for _, step := range []struct {
		script, want string
		isLater      bool
	}{
		{"git init", version.Unidentified, false},
		{"touch file && git add file && " + commit, version.Release + stamp, false},
		{"git tag " + version.Tag, version.Release, false},
		{"touch values.yaml", version.Release, false},
		{"echo more >file", `[\d.]+` + stamp + `\.dirty`, true},
		{commit, `[\d.]+` + stamp, true},
	} {
		cmd := exec.CommandContext(t.Context(), "sh", "-c", step.script)
		cmd.Dir = folder
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", step.script, err, out)
		}
		got := readCommit(t.Context(), folder).Version()
		if !regexp.MustCompile("^"+step.want+"$").MatchString(got) || release.IsOlderThan(version.Build{Version: got}) != step.isLater {
			t.Errorf("after %s, the version is %s", step.script, got)
		}
	}
}
