package guard

import (
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const repositoryRoot = "../../../"

func TestTheReferenceHasEveryGuardWithItsTopic(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile(repositoryRoot + "docs/reference/guards.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "# Guards\n")
	section, _, _ = strings.Cut(section, "\n#")
	topics := map[Name]string{}
	rowWithOptionalTopic := regexp.MustCompile(`(?m)^\| ([a-z][^|]*) \|(?: ([^|]+) \|)?[^|\n]+\|[^|\n]+\|$`)
	for _, row := range rowWithOptionalTopic.FindAllStringSubmatch(section, -1) {
		topics[Name(row[1])] = row[2]
	}
	delete(topics, "guard") // the head
	for _, g := range guards {
		if got, hasRow := topics[g.Name]; !hasRow || got != g.topic.name {
			t.Errorf("the reference needs a row of its own for %q, with the topic %q", g.Name, g.topic.name)
		}
		delete(topics, g.Name)
	}
	for name := range topics {
		t.Errorf("the reference has %q, which is no guard", name)
	}
}

// findInSource returns the files below the folders that match. It leaves out tests.
func findInSource(t *testing.T, pattern string, folders ...string) (found []string) {
	t.Helper()
	root, wanted := os.DirFS(repositoryRoot), regexp.MustCompile(pattern)
	for _, folder := range folders {
		err := fs.WalkDir(root, folder, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			source, err := fs.ReadFile(root, path)
			if wanted.Match(source) {
				found = append(found, path)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return found
}

func TestNoDefaultRuleLowersItsOwnPower(t *testing.T) {
	t.Parallel()
	lowers := `LimitPower\(|MaxPower[^=\n]*( =|:) rules\.Power(Ask|Notify)`
	for _, path := range findInSource(t, lowers, "rules/compare", "rules/eprocess", "rules/threshold", "rules/query", "rules/internal", "internal/judge", "internal/evaluate") {
		isOfWrittenCheck := strings.HasPrefix(path, "rules/internal/check/")
		if !isOfWrittenCheck && !strings.HasPrefix(path, "internal/judge/guard/") {
			t.Errorf("%s limits a power. State a fact instead, and add a guard with its proof", path)
		}
	}
}

func TestOnlyTheBenchmarkSwitchesGuardsOff(t *testing.T) {
	t.Parallel()
	got := findInSource(t, `guard\.Intercept`, "actions", "cmd", "configs", "integrations", "internal", "rules", "watcher")
	if !slices.Equal(got, []string{"cmd/benchmark/internal/ablation/ablation.go"}) {
		t.Errorf("got %q", got)
	}
}

func TestEveryDeclaredNameIsInTheList(t *testing.T) {
	t.Parallel()
	source, err := os.ReadFile("names.go")
	declared := regexp.MustCompile(`Name = "(.*?)"`).FindAllStringSubmatch(string(source), -1)
	if err != nil || len(declared) == 0 {
		t.Fatalf("no names: %v", err)
	}
	for _, name := range declared {
		if !slices.ContainsFunc(guards, func(g Guard) bool { return g.Name == Name(name[1]) }) {
			t.Errorf("%q needs an entry, with its proof", name[1])
		}
	}
}
