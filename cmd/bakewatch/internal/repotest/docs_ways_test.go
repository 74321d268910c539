package repotest

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/internal/testkit/manual"
)

func TestDocsShowTheWaysThroughTheCodeWithNamesThatExist(t *testing.T) {
	page, err := os.ReadFile("../../../../CONTRIBUTING.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, way := range []string{"From an event to a rollback", "From a sample to a verdict"} {
		table := regexp.MustCompile(`(?s)## ` + way + `\n\n.*?\n\n`).FindString(string(page))
		steps := regexp.MustCompile("`(?:(\\w+)\\.)?(\\w+)` \\| `(.+)`").FindAllStringSubmatch(table, -1)
		if len(steps) < 5 {
			t.Errorf("%q has %d steps", way, len(steps))
		}
		for _, step := range steps {
			receiver, name, file := step[1], step[2], step[3]
			if receiver != "" {
				receiver = `\(\w+ \*?` + receiver + `\) `
			}
			if source, err := os.ReadFile("../../../../" + file); err != nil || !regexp.MustCompile(`\nfunc `+receiver+name+`\(`).Match(source) {
				t.Errorf("CONTRIBUTING.md names what doesn't exist: %s", step[0])
			}
		}
	}
}

func readMaintainerPages(t *testing.T) []manual.Page {
	t.Helper()
	return slices.DeleteFunc(manual.ReadPages(t, repositoryRoot), func(p manual.Page) bool {
		return p.Path != repositoryRoot+"/CONTRIBUTING.md" && p.Path != repositoryRoot+"/DESIGN.md"
	})
}

func TestDocsQuoteCodeAsItIs(t *testing.T) {
	withSingleSpaces := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	checked := 0
	for _, p := range readMaintainerPages(t) {
		for _, block := range p.Blocks {
			language, file, _ := strings.Cut(block.Info, " ")
			if language != "go" && language != "toml" {
				continue
			}
			checked++
			source, err := os.ReadFile(repositoryRoot + "/" + file)
			if err != nil {
				t.Errorf("%s: name the block's file after its language: %v", p.LocationOfLine(block.StartLine), err)
			} else if !strings.Contains(withSingleSpaces(string(source)), withSingleSpaces(block.Text)) {
				t.Errorf("%s: %s doesn't have these lines", p.LocationOfLine(block.StartLine), file)
			}
		}
	}
	if checked < 10 {
		t.Errorf("found only %d blocks", checked)
	}
}

func TestDocsForMaintainersNamePathsThatExist(t *testing.T) {
	pathPattern := regexp.MustCompile("`((?:actions|charts|cmd|configs|docs|integrations|internal|rules|tools|watcher)/[\\w./-]+)`")
	for _, p := range readMaintainerPages(t) {
		for _, found := range pathPattern.FindAllStringSubmatch(p.Prose, -1) {
			if !testkit.Exists(repositoryRoot + "/" + found[1]) {
				t.Errorf("%s: %s doesn't exist", p.Path, found[1])
			}
		}
	}
}
