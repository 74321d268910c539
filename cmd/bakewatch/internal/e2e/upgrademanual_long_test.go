//go:build long

package e2e

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/internal/testkit/manual"
	"github.com/bakewatch/bakewatch/watcher"
)

// Each kind of installation starts with the previous release and an open watch. It runs the commands of docs/upgrade.md.
// Only then does the watched version fail, and it must be rolled back.
func TestManualUpgradesWithAnOpenWatch(t *testing.T) {
	needHelm(t) // for the image
	if runtime.GOOS != "linux" {
		t.Skip("the packages and the image are for Linux")
	}
	previous, next := buildPreviousRelease(t), buildThisRelease(t) // alone, because they take every core
	t.Parallel()
	ways := map[string]func(*testing.T, builtRelease, builtRelease){"package": upgradePackage, "archive": upgradeArchive, "chart": upgradeChart, "standby": upgradeStandbyFirst}
	runOverlappingSubtests(t, ways, func(t *testing.T, upgrade func(*testing.T, builtRelease, builtRelease)) { upgrade(t, previous, next) })
}

// builtRelease is what make dist has written. The version is that in the files' names.
type builtRelease struct{ folder, version string }

const makeTrialRelease = `make dist PLATFORMS=linux/` + runtime.GOARCH + ` DIST_ENV= HELM="$(command -v helm)"`

// buildPreviousRelease keeps it in the user's cache, because compiling it takes minutes.
func buildPreviousRelease(t *testing.T) builtRelease {
	if out, err := exec.Command("git", "cat-file", "-e", previousBuildRevision).CombinedOutput(); err != nil {
		t.Skipf("the previous release needs a clone with its history: %v: %s", err, out)
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	folder := filepath.Join(cache, "bakewatch", "releases", previousBuildRevision)
	if !testkit.Exists(folder) {
		runBash(t, repositoryRoot, `git clone --quiet --shared --no-checkout . "$SOURCE"; cd "$SOURCE"; git checkout --quiet `+previousBuildRevision+`
			`+makeTrialRelease+` VERSION=`+previousBuildVersion+`
			mkdir -p "$OUT.$$"; mv dist/* "$OUT.$$"; mv -T "$OUT.$$" "$OUT"`, "SOURCE="+t.TempDir(), "OUT="+folder)
	}
	return builtRelease{folder, runBash(t, folder, "ls *_checksums.txt | cut -d_ -f2")}
}

// buildThisRelease builds in the checkout, whose packages are already compiled. It leaves dist/ as it was.
func buildThisRelease(t *testing.T) builtRelease {
	folder := t.TempDir()
	runBash(t, repositoryRoot, `if [[ -d dist ]]; then mv dist "$KEPT"; trap 'rm -rf dist; mv "$KEPT/dist" .' EXIT; fi
		`+makeTrialRelease+`
		mv dist "$OUT"`, "KEPT="+t.TempDir(), "OUT="+folder)
	return builtRelease{folder + "/dist", runBash(t, folder+"/dist", "ls *_checksums.txt | cut -d_ -f2")}
}

func runBash(t *testing.T, folder, script string, env ...string) string {
	t.Helper()
	bash := exec.CommandContext(t.Context(), "bash", "-euo", "pipefail", "-c", script)
	bash.Dir, bash.Env = folder, append(os.Environ(), env...)
	output, err := bash.CombinedOutput()
	if err != nil {
		t.Fatalf("%s\n%v\n%s", script, err, output)
	}
	return strings.TrimSpace(string(output))
}

// manualShell runs commands in a scratch root, to which it moves their absolute paths.
type manualShell struct {
	t                *testing.T
	root, version    string
	standIns         string   // shell functions
	replacements     []string // pairs of the manual's words and the test's
	afterEachCommand func()   // does what systemd or the kubelet would
}

// useRelease has the result of the section "Prepare".
func (s *manualShell) useRelease(r builtRelease) {
	s.version = r.version
	runBash(s.t, s.root, `rm -rf dist *.backup; cp -rs "$FILES" dist`, "FILES="+r.folder)
}

func (s *manualShell) movePaths(text string) string {
	return regexp.MustCompile(`([ ="])(/(etc|usr|var)/)`).ReplaceAllString(text, "${1}"+s.root+"${2}")
}

func (s *manualShell) run(commands string) string {
	s.t.Helper()
	moved := strings.NewReplacer(append([]string{"amd64", runtime.GOARCH}, s.replacements...)...).Replace(s.movePaths(commands))
	output := runBash(s.t, s.root, s.standIns+"\n"+moved, "VERSION="+s.version, "HOME="+s.root, "PATH="+s.root+"/usr/bin:"+os.Getenv("PATH")+":/usr/sbin:/sbin")
	s.t.Logf("$ %s\n%s", commands, output)
	s.afterEachCommand()
	return output
}

// follow runs the commands below a heading, and returns the output of the last block.
func (s *manualShell) follow(heading string) (output string) {
	s.t.Helper()
	const page = repositoryRoot + "/docs/upgrade.md"
	_, section, found := strings.Cut(readTestFile(s.t, page), "\n## "+heading+"\n")
	if !found {
		s.t.Fatalf("%s has no section %q", page, heading)
	}
	section, _, _ = strings.Cut(section, "\n## ")
	for _, block := range manual.ParsePage(page, section).Blocks {
		if block.Info == "sh" {
			output = s.run(block.Text)
		}
	}
	return output
}

func (s *manualShell) expectIn(output string, wanted ...string) {
	s.t.Helper()
	for _, want := range wanted {
		if !strings.Contains(output, want) {
			s.t.Fatalf("want %q in\n%s", want, output)
		}
	}
}

const faultSeries = `scene_broken{scene="fault"}`

// addFault adds faultSeries, which is 0 until begin is called.
func (o *testPrometheusWithTarget) addFault(t *testing.T) (begin func()) {
	healthy, broken := t.TempDir(), t.TempDir()
	testkit.WriteFile(t, healthy+"/live", "1")
	testkit.WriteFile(t, broken+"/live", "2")
	o.addServiceWithLiveVersionDir("fault", healthy)
	return func() { o.addServiceWithLiveVersionDir("fault", broken) }
}

// findOpenWatch returns the number of the only open watch.
func (s *manualShell) findOpenWatch(list string) uint64 {
	s.t.Helper()
	var lanes []watcher.LaneView
	if err := json.Unmarshal([]byte(s.run(list+" --open --output json")), &lanes); err != nil || len(lanes) != 1 {
		s.t.Fatalf("%d open watches, want 1: %v", len(lanes), err)
	}
	return lanes[0].OpenWatch.WatchSeq
}
