package repotest

import (
	"cmp"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/internal/testkit/manual"
)

// contributorPages quote code and name paths, so these tests compare them with the repository.
var contributorPages = []string{
	"CONTRIBUTING.md",
	"DESIGN.md",
	"cmd/bakewatch/README.md",
	"cmd/bakewatch/internal/e2e/README.md",
	"cmd/benchmark/README.md",
	"configs/README.md",
	"integrations/README.md",
	"internal/judge/README.md",
	"rules/README.md",
	"tools/dist/RELEASING.md",
	"watcher/README.md",
}

func readPage(t *testing.T, name string) manual.Page {
	t.Helper()
	path := repositoryRoot + "/" + name
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return manual.ParsePage(path, string(text))
}

func readContributorPages(t *testing.T) (pages []manual.Page) {
	t.Helper()
	for _, name := range contributorPages {
		pages = append(pages, readPage(t, name))
	}
	return pages
}

func TestDocsShowTheWaysThroughTheCodeWithNamesThatExist(t *testing.T) {
	stepPattern := regexp.MustCompile("`(?:(\\w+)\\.)?(\\w+)` \\| `(.+)`")
	for way, page := range map[string]string{
		"From an event to a rollback": "CONTRIBUTING.md",
		"From a sample to a verdict":  "DESIGN.md",
		"One verdict on errors":       "DESIGN.md",
		"One verdict on latency":      "DESIGN.md",
	} {
		_, section, _ := strings.Cut(readPage(t, page).Prose, "## "+way+"\n")
		section, _, _ = strings.Cut(section, "\n#")
		steps := stepPattern.FindAllStringSubmatch(section, -1)
		if len(steps) < 5 {
			t.Errorf("%s: %q has %d steps", page, way, len(steps))
		}
		for _, step := range steps {
			receiver, name, file := step[1], step[2], step[3]
			if receiver != "" {
				receiver = `\(\w+ \*?` + receiver + `\) `
			}
			if source, err := os.ReadFile(repositoryRoot + "/" + file); err != nil || !regexp.MustCompile(`\nfunc `+receiver+name+`\(`).Match(source) {
				t.Errorf("%s names what doesn't exist: %s", page, step[0])
			}
		}
	}
}

func TestDocsQuoteCodeAsItIs(t *testing.T) {
	withSingleSpaces := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	checked := 0
	for _, p := range readContributorPages(t) {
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
	for _, p := range readContributorPages(t) {
		for _, found := range pathPattern.FindAllStringSubmatch(p.Prose, -1) {
			if !testkit.Exists(repositoryRoot + "/" + found[1]) {
				t.Errorf("%s: %s doesn't exist", p.Path, found[1])
			}
		}
	}
}

// TestDocsHaveValidLinks doesn't read the pages in tools/.
func TestDocsOnReleasingHaveValidLinks(t *testing.T) {
	const folder = "tools/dist"
	for _, link := range markdownLinkPattern.FindAllStringSubmatch(readPage(t, folder+"/RELEASING.md").Prose, -1) {
		file, anchor, _ := strings.Cut(link[1], "#")
		target := readPage(t, folder+"/"+cmp.Or(file, "RELEASING.md"))
		isLinked := func(heading []string) bool {
			words := nonSlugCharsPattern.ReplaceAllString(strings.ToLower(heading[1]), "")
			return strings.ReplaceAll(words, " ", "-") == anchor
		}
		headings := markdownHeadingPattern.FindAllStringSubmatch(target.Prose, -1)
		if anchor != "" && !slices.ContainsFunc(headings, isLinked) {
			t.Errorf("%s has no heading #%s", target.Path, anchor)
		}
	}
}
