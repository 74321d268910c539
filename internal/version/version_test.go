package version

import (
	"regexp"
	"runtime/debug"
	"testing"
	"time"
)

const revision = "0123456789abcdef0123456789abcdef01234567"

func TestBuildsSortInTheOrderOfTheirCommits(t *testing.T) {
	if !regexp.MustCompile(`^\d+\.\d+\.\d+$`).MatchString(Release) {
		t.Fatalf("Release is %q: write it like 1.2.3", Release)
	}
	day := func(n int) time.Time { return time.Date(2027, 1, n, 0, 0, 0, 0, time.UTC) }
	oldestFirst := []string{"0.3.0", "0.4.0"}
	for _, commit := range []Commit{
		{Revision: "ffffffff", Time: day(1)},
		{Revision: revision, Time: day(2)},
		{Revision: revision, Time: day(3), IsReleased: true},
		{Revision: revision, Time: day(3), IsReleased: true, IsModified: true},
	} {
		if !regexp.MustCompile(`^[0-9a-z.-]{1,63}$`).MatchString(commit.Version()) {
			t.Errorf("%s can't be an image's tag and a label", commit.Version())
		}
		oldestFirst = append(oldestFirst, commit.Version())
	}
	oldestFirst = append(oldestFirst, raisePatch(Release), "10.0.0")
	for i, a := range oldestFirst {
		for j, b := range oldestFirst {
			if got := (Build{Version: a}).IsOlderThan(Build{Version: b}); got != (i < j) {
				t.Errorf("%q is older than %q: %v", a, b, got)
			}
		}
	}
	for _, unordered := range []string{Unidentified, "nightly"} {
		if (Build{Version: unordered}).IsOlderThan(Build{Version: Release}) {
			t.Errorf("%s counts as older", unordered)
		}
	}
}

func TestGosRecordNamesTheBuild(t *testing.T) {
	const stamp, details = "-dev.20270102120000.g01234567", " (revision 01234567, development build)"
	const pseudoVersion = "v0.0.0-20270102120000-0123456789ab"
	next := raisePatch(Release)
	checkout := []debug.BuildSetting{{Key: "vcs.revision", Value: revision}, {Key: "vcs.time", Value: "2027-01-02T12:00:00Z"}}
	for name, c := range map[string]struct {
		isReleased bool
		module     string
		settings   []debug.BuildSetting
		want       string
	}{
		"the release":              {true, pseudoVersion, checkout, Release + " (revision 01234567)"},
		"the release with changes": {true, pseudoVersion + "+dirty", checkout, next + stamp + ".dirty" + details},
		"the release without Git":  {true, "(devel)", nil, Release + " (revision unknown)"},
		"before the release":       {false, pseudoVersion, checkout, Release + stamp + details},
		"a tag changes nothing":    {false, "v" + Release, checkout, Release + stamp + details},
		"a commit from a proxy":    {false, pseudoVersion, nil, Release + stamp + details},
		"go run":                   {false, "(devel)", nil, Release + "-dev (revision unknown, development build)"},
	} {
		got := readRecord(&debug.BuildInfo{Main: debug.Module{Version: c.module}, Settings: c.settings}, c.isReleased).Describe()
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
