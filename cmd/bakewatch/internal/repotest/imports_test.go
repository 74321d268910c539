package repotest

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"

	_ "github.com/bakewatch/bakewatch/internal/testkit/testheap"
)

const modulePathPrefix = "github.com/bakewatch/bakewatch/"

// floors has every package, the lowest first. One may import its own floor and those below, in tests as well.
// The longest pattern that matches counts.
var floors = []struct {
	name     string
	packages []string
}{
	{"words", []string{"rules", "rules/quantity", "rules/eventsource", "internal/..."}},
	{"the judge's tools", []string{"rules/promql", "rules/counting", "internal/pastcache"}},
	{"the picture", []string{picturePackage}},
	{"the reader", []string{"internal/judge/read"}},
	{"the yardstick", []string{"internal/judge/yardstick", "internal/judge/percentile"}},
	{"the course", []string{"internal/judge/course"}},
	{"the guards", []string{"internal/judge/guard", "internal/judge/grave", "internal/judge/serving", "internal/judge/effect", "internal/judge/adapter", "internal/judge/callers"}},
	{"a service's own signs", []string{"internal/judge/ownsigns/..."}},
	{"kinds of rules", []string{"rules/..."}},
	{"the judge", []string{"internal/judge/..."}},
	{"evaluating", []string{"internal/evaluate", "internal/week/weekcache", "internal/week/versioncache"}},
	{"configuration", []string{"configs/..."}},
	{"actions", []string{"actions/..."}},
	// Commands and the loop both use the last ones, so they can't be below watcher/internal.
	{"the watcher", []string{"watcher/...", "internal/earlypass", "internal/control/permit", "internal/releasetable"}},
	{"integrations", []string{"integrations/..."}},
	{"programs", []string{"cmd/...", "tools/...", "docs/..."}},
}

func floorOf(folder string) (floor int) {
	longest := 0
	for i, f := range floors {
		for _, pattern := range f.packages {
			length := len(strings.TrimSuffix(pattern, "/..."))
			if length > longest && matchesAnyPackagePattern([]string{pattern}, folder) {
				floor, longest = i, length
			}
		}
	}
	return floor
}

// userFilePackage reads people's files for all that may do IO.
const userFilePackage = "internal/userfile"

// panicsPackage recovers for all others, and logs that.
const panicsPackage = "internal/panics"

// testHelperPackages serve the tests of several top-level folders.
var testHelperPackages = []string{"internal/testkit/..."}

// picturePackage holds the types that rules judge from.
const picturePackage = "internal/judge/picture"

// purePackages depend on their arguments alone. Their code reads no clock, starts no goroutine and
// does no IO; their tests may.
var purePackages = []string{
	"rules/...",
	"actions/authority", "internal/control/...", "internal/pace", "watcher/internal/controlduty",
	"internal/paging", "internal/earlypass", "internal/partial", "internal/phrase", "internal/versionname", "internal/deployed", "internal/commitstatus", "cmd/internal/statuses",
	"internal/ceiling", "internal/logpattern", "internal/logselector", "watcher/internal/acceptance", "watcher/internal/attention",
	"internal/evaluate", "internal/judge/...", "internal/login", "internal/planlinks", "internal/planorigin", "internal/rename", "internal/disarm", "internal/printable", "internal/proposal", "internal/release/...", "internal/versionstate", "internal/pastcache", "internal/week", "internal/releasetable",
	"watcher", "watcher/messages", "watcher/plot", "watcher/audit", "watcher/ready", "watcher/record", "watcher/replay", "watcher/report", "watcher/internal/standing", "watcher/internal/undo", "watcher/internal/target", "watcher/internal/topic", "watcher/internal/history",
	"cmd/benchmark/bakewatch", "cmd/benchmark/oracle", "cmd/benchmark/peers", "cmd/benchmark/simulator",
}

// forbiddenIOImports lists packages that do no IO, and what their code therefore must not import.
var forbiddenIOImports = []struct{ packages, imports []string }{
	{[]string{"rules/...", "actions/...", "internal/...", "watcher/..."}, []string{"net", "net/http/...", "os/...", "github.com/nats-io/...", "github.com/prometheus/client_golang/..."}},
	{purePackages, []string{"io/fs", "log/slog"}},
}

// evaluatingFuncNames are only for evaluatingPackages and tests, so that all commands come to the same verdicts.
var (
	evaluatingFuncNames = []string{"AddQueryResultsAndEvaluate", "CombineTestsAndMarkBreaches"}
	evaluatingPackages  = []string{"rules/...", "internal/judge"}
)

// clientNames ask Prometheus. The clientlessPackages only declare them: they return queries, and are given the results.
var (
	clientNames        = []string{"Sampler", "StreamingSampler", "QueryInstant", "QueryRange", "StreamResults"}
	clientlessPackages = []string{"rules/...", "internal/judge/..."}
)

var forbiddenClockFuncNames = []string{"Now", "Since", "Until", "After", "NewTimer", "NewTicker", "Tick", "AfterFunc", "Sleep"}

func TestImportsAndPurity(t *testing.T) {
	root := os.DirFS(repositoryRoot)
	err := fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && (entry.Name() == "testdata" || entry.Name() == "node_modules" || len(name) > 1 && name[0] == '.') {
			return fs.SkipDir
		}
		if err != nil || path.Ext(name) != ".go" {
			return err
		}
		source, err := fs.ReadFile(root, name)
		for _, problem := range findImportAndPurityProblems(t, name, source) {
			t.Error(problem)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestImportProblemsAreFound(t *testing.T) {
	for _, c := range []struct{ file, code, want string }{
		{"integrations/slack/a.go", `import "` + modulePathPrefix + `integrations/exec"`, "slack imports integrations/exec: integrations must not import each other"},
		{"integrations/web/a_test.go", `import "` + modulePathPrefix + `integrations/webhook"`, "integrations must not import each other"},
		{"integrations/slack/a.go", `import "` + modulePathPrefix + `integrations/contract"`, "only for tests"},
		{"integrations/slack/a_test.go", `import "` + modulePathPrefix + `integrations/contract"`, ""},
		{"integrations/slack/a.go", `import "` + modulePathPrefix + `integrations/outbound"`, ""},
		{"integrations/new/part/a.go", `import "` + modulePathPrefix + `integrations/new"`, ""},
		{"integrations/nats/a.go", `import "` + modulePathPrefix + `watcher/loop"`, "don't know the loop"},
		{"rules/up/a_test.go", `import "` + modulePathPrefix + `watcher"`, "is above"},
		{"configs/a.go", `import "` + modulePathPrefix + `integrations/web"`, "is above"},
		{"cmd/bakewatch/a.go", `import "` + modulePathPrefix + `cmd/benchmark/peers"`, "the benchmark is not part of Bakewatch"},
		{"cmd/bakewatch/internal/daemon/a_test.go", `import "` + modulePathPrefix + `cmd/benchmark/peers"`, "the benchmark is not part of Bakewatch"},
		{"cmd/benchmark/a.go", `import "` + modulePathPrefix + `cmd/internal/incidents"`, ""},
		{"watcher/loop/a.go", `var e = evidence.AddQueryResultsAndEvaluate(at, nil)`, "leave that to internal/judge"},
		{"cmd/benchmark/a.go", `var combine = rules.CombineTestsAndMarkBreaches`, "leave that to internal/judge"},
		{"internal/judge/a.go", `var combine = rules.CombineTestsAndMarkBreaches`, ""},
		{"actions/a.go", `func f() { _ = recover() }`, "leave that to internal/panics"},
		{"internal/evaluate/a.go", `import "os"`, "must not do IO"},
		{"watcher/a.go", `import "` + modulePathPrefix + `internal/userfile"`, "must not do IO"},
		{"internal/evaluate/a_test.go", `import "` + modulePathPrefix + `watcher"`, "is above"},
		{"internal/testkit/giteatest/a.go", `import "` + modulePathPrefix + `integrations/freeport"`, "is above"},
		{"internal/judge/picture/a.go", `import "` + modulePathPrefix + `rules"`, ""},
		{"internal/judge/picture/a.go", `import "` + modulePathPrefix + `rules/counting"`, "only types"},
		{"internal/judge/picture/a.go", `import "github.com/prometheus/prometheus/promql/parser"`, "no PromQL"},
		{"internal/judge/read/a.go", `import "` + modulePathPrefix + `rules/counting"`, ""},
		{"rules/up/a.go", `import "` + modulePathPrefix + `internal/judge/read"`, ""},
		{"rules/up/a.go", `import "` + modulePathPrefix + `internal/judge"`, "is above"},
		{"internal/judge/course/a.go", `import "` + modulePathPrefix + `internal/judge/guard"`, "is above"},
		{"watcher/a.go", `import "` + modulePathPrefix + `configs"`, "only programs"},
		{"integrations/prometheus/a.go", `import "` + modulePathPrefix + `internal/pastcache"`, ""},
		{"internal/pastcache/a.go", `var now = time.Now`, "take the time as an argument"},
		{"internal/judge/read/a.go", `func f() { go f() }`, "starts a goroutine"},
		{"internal/judge/read/a.go", `var s rules.StreamingSampler`, "knows no client"},
		{"rules/a.go", `func f(s Sampler) {}`, "knows no client"},
		{"rules/up/a.go", `var results = s.QueryRange()`, "knows no client"},
		{"rules/up/a.go", `type Sampler interface{ QueryInstant() }`, "knows no client"},
		{"rules/a.go", `type Sampler interface{ QueryInstant() }`, ""},
		{"rules/up/a_test.go", `var s rules.Sampler`, ""},
		{"rules/up/a.go", `var limit = e.LimitPower`, "note a guard.Doubt"},
		{"watcher/a.go", `import "net"`, "must not do IO"},
		{"watcher/a.go", `import "net/netip"`, ""},
		{"actions/a.go", `import "github.com/nats-io/nats.go"`, "must not do IO"},
		{"actions/a_test.go", `import "os"`, ""},
		{"rules/a.go", `import "log/slog"`, "must not do IO"},
		{"rules/up/a.go", `var now = time.Now`, "take the time as an argument"},
		{"actions/authority/a.go", `func f() { time.Sleep(1) }`, "take the time as an argument"},
		{"rules/a.go", `func f() { go f() }`, "starts a goroutine"},
		{"rules/a.go", `func f(g *sync.WaitGroup) { g.Go(nil) }`, "starts a goroutine"},
		{"rules/a_test.go", `func f() { go time.Sleep(1) }`, ""},
		{"actions/a.go", `func f() { go time.Sleep(1) }`, ""},
	} {
		found := strings.Join(findImportAndPurityProblems(t, c.file, []byte("package a\n"+c.code)), "\n")
		if (found == "") != (c.want == "") || !strings.Contains(found, c.want) {
			t.Errorf("%s with %s: got %q, want %q", c.file, c.code, found, c.want)
		}
	}
}

// findImportAndPurityProblems returns what a file does against the tables above, each with its line.
func findImportAndPurityProblems(t *testing.T, name string, source []byte) (problems []string) {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, name, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	folder, inTest := path.Dir(name), strings.HasSuffix(name, "_test.go") || matchesAnyPackagePattern(testHelperPackages, path.Dir(name))
	report := func(n ast.Node, problem string) {
		if problem != "" {
			problems = append(problems, fmt.Sprintf("%s: %s %s", files.Position(n.Pos()), folder, problem))
		}
	}
	for _, spec := range file.Imports {
		report(spec, findImportProblem(folder, spec, inTest))
	}
	if inTest {
		return problems
	}
	isPure := matchesAnyPackagePattern(purePackages, folder)
	ast.Inspect(file, func(n ast.Node) bool {
		if declared, is := n.(*ast.TypeSpec); is && folder == "rules" && slices.Contains(clientNames, declared.Name.Name) {
			return false
		}
		report(n, findClientProblem(folder, n))
		report(n, findEvaluationProblem(folder, n))
		report(n, findPowerProblem(folder, n))
		report(n, findRecoveryProblem(folder, n))
		if isPure {
			report(n, findPurityProblem(n))
		}
		return true
	})
	return problems
}

func findRecoveryProblem(folder string, n ast.Node) string {
	if name, is := n.(*ast.Ident); is && name.Name == "recover" && folder != panicsPackage {
		return "recovers by itself: leave that to " + panicsPackage
	}
	return ""
}

func findImportProblem(folder string, spec *ast.ImportSpec, inTest bool) string {
	imported, _ := strconv.Unquote(spec.Path.Value)
	if ours, is := strings.CutPrefix(imported, modulePathPrefix); is {
		if reason := forbiddenImportReason(folder, ours, inTest); reason != "" {
			return "imports " + ours + ": " + reason
		}
		return ""
	}
	if folder == picturePackage && !inTest && strings.HasPrefix(imported, "github.com/prometheus/") {
		return "imports " + imported + ", but knows no PromQL: leave that to its reader"
	}
	for _, rule := range forbiddenIOImports {
		if !inTest && folder != userFilePackage && folder != panicsPackage && matchesAnyPackagePattern(rule.packages, folder) && matchesAnyPackagePattern(rule.imports, imported) {
			return "imports " + imported + ", but must not do IO: leave that to the caller"
		}
	}
	return ""
}

// forbiddenImportReason says why a folder must not import another one of this module; "" if it may.
func forbiddenImportReason(folder, imported string, inTest bool) string {
	from, to := strings.Split(folder, "/"), strings.Split(imported, "/")
	own, other := floorOf(folder), floorOf(imported)
	switch {
	case folder == picturePackage && imported != "rules" && !inTest:
		return "it holds only types, and may import nothing but rules itself"
	case matchesAnyPackagePattern(testHelperPackages, imported) && !inTest && folder != "rules/internal/promtest" && from[0] != "cmd":
		return "that is only for tests"
	case inTest && to[0] == "rules": // the tests of all floors may build a rule
		return ""
	case imported == userFilePackage && folder != imported:
		if !slices.Contains([]string{"cmd", "configs", "integrations"}, from[0]) || matchesAnyPackagePattern(purePackages, folder) {
			return "it must not do IO"
		}
		return ""
	case other > own:
		return fmt.Sprintf("the floor %q is above %q", floors[other].name, floors[own].name)
	case to[0] == "configs" && from[0] != "configs" && from[0] != "cmd":
		return "only programs read the configuration"
	case matchesAnyPackagePattern([]string{"cmd/bakewatch/..."}, folder) && matchesAnyPackagePattern([]string{"cmd/benchmark/..."}, imported):
		return "the benchmark is not part of Bakewatch"
	case from[0] == "integrations" && imported == "watcher/loop" && !inTest:
		return "adapters implement the ports of watcher and rules, and don't know the loop"
	case from[0] != "integrations" || to[0] != "integrations" || from[1] == to[1] || to[1] == "outbound" || to[1] == "freeport":
		return ""
	case to[1] != "contract":
		return "integrations must not import each other; share code through integrations/outbound"
	case !inTest:
		return "the contract suite is only for tests"
	}
	return ""
}

func findClientProblem(folder string, n ast.Node) string {
	if use, is := n.(*ast.Ident); is && slices.Contains(clientNames, use.Name) && matchesAnyPackagePattern(clientlessPackages, folder) {
		return "uses " + use.Name + ", but knows no client: return queries, and let the caller ask"
	}
	return ""
}

func findEvaluationProblem(folder string, n ast.Node) string {
	if use, is := n.(*ast.SelectorExpr); is && slices.Contains(evaluatingFuncNames, use.Sel.Name) && !matchesAnyPackagePattern(evaluatingPackages, folder) {
		return "uses " + use.Sel.Name + ": leave that to internal/judge"
	}
	return ""
}

func findPowerProblem(folder string, n ast.Node) string {
	if use, is := n.(*ast.SelectorExpr); is && use.Sel.Name == "LimitPower" && folder != "internal/judge/guard" {
		return "limits power: note a guard.Doubt instead"
	}
	return ""
}

// findPurityProblem says what a piece of code does that pure packages must not do; "" if nothing.
func findPurityProblem(n ast.Node) string {
	switch n := n.(type) {
	case *ast.GoStmt:
		return "starts a goroutine, but is pure: leave that to the caller"
	case *ast.SelectorExpr:
		of, _ := n.X.(*ast.Ident)
		switch {
		case n.Sel.Name == "Go":
			return "starts a goroutine, but is pure: leave that to the caller"
		case of != nil && of.Name == "time" && slices.Contains(forbiddenClockFuncNames, n.Sel.Name):
			return "uses time." + n.Sel.Name + ", but is pure: take the time as an argument"
		}
	}
	return ""
}

// matchesAnyPackagePattern reports whether a path is in a list, or below an entry that ends in "/...".
func matchesAnyPackagePattern(list []string, path string) bool {
	return slices.ContainsFunc(list, func(entry string) bool {
		base, below := strings.CutSuffix(entry, "/...")
		return path == base || below && strings.HasPrefix(path, base+"/")
	})
}
