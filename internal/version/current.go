package version

import (
	"cmp"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"golang.org/x/mod/module"
)

// The linker sets these in make build and make dist. Otherwise Go's own record stands in.
var linkedVersion, linkedRevision string

// Current returns the build of this program.
func Current() Build { return current() }

var current = sync.OnceValue(func() Build {
	info, _ := debug.ReadBuildInfo()
	recorded := readRecord(cmp.Or(info, &debug.BuildInfo{}), IsReleased)
	return Build{
		Version:  cmp.Or(strings.TrimPrefix(linkedVersion, "v"), recorded.Version),
		Revision: cmp.Or(linkedRevision, recorded.Revision),
	}
})

func readRecord(info *debug.BuildInfo, isReleased bool) Build {
	name, isModified := strings.CutSuffix(info.Main.Version, "+dirty")
	commit := Commit{IsReleased: isReleased, IsModified: isModified}
	// After go install from a proxy, only the module's version names the commit.
	commit.Revision, _ = module.PseudoVersionRev(name)
	commit.Time, _ = module.PseudoVersionTime(name)
	for _, setting := range info.Settings {
		switch setting.Key {
		case "vcs.revision":
			commit.Revision = setting.Value
		case "vcs.time":
			commit.Time, _ = time.Parse(time.RFC3339, setting.Value)
		}
	}
	return Build{Version: commit.Version(), Revision: commit.Revision}
}
