//go:build long

package e2e

import (
	"flag"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/bakewatch/bakewatch/integrations/web/dashboard"
	"github.com/bakewatch/bakewatch/internal/testkit"
)

var writesScreenshots = flag.Bool("screenshots", false, "write the pictures of the dashboard in docs/")

// The demo's month fills the pages. The test follows their links, so a new page is checked without being named here.
func TestBrowserFindsEveryPageAccessible(t *testing.T) {
	const maxPagesPerPattern = 2
	t.Parallel()
	axe, b := readAxeOrSkip(t), startBrowser(t)
	home := b.openDemoWithQuestion()
	pages, countsByPattern := http.NewServeMux(), map[string]int{}
	for _, pattern := range dashboard.PagePatterns() {
		pages.Handle(pattern, http.NotFoundHandler())
	}
	links := []string{home, home + "releases?outcome=Rolled+back"} // only those lead to a false alarm
	for i := 0; i < len(links); i++ {
		_, pattern := pages.Handler(httptest.NewRequest(http.MethodGet, links[i], nil))
		if pattern == "" || countsByPattern[pattern] == maxPagesPerPattern || slices.Contains(links[:i], links[i]) {
			continue
		}
		countsByPattern[pattern]++
		if strings.HasSuffix(pattern, ".csv") {
			continue
		}
		b.expectAccessiblePage(axe, links[i])
		links = append(links, evaluateInBrowser[[]string](b, "[...document.links].filter((a) => a.host === location.host).map((a) => a.origin + a.pathname)")...)
		if pattern == "GET /watches/{watch}" { // no link leads there, because the demo's plans have no pass_by
			links = append(links, links[i]+"/pass")
		}
	}
	for _, pattern := range dashboard.PagePatterns() {
		if countsByPattern[pattern] == 0 {
			t.Errorf("no link leads to %s", pattern)
		}
	}
	b.expectAccessiblePage(axe, home+"?q=nothing-matches")
	b.expectedConsoleErrors = []string{"(Not Found) at " + home + "watches/999999"}
	b.expectAccessiblePage(axe, home+"watches/999999")
}

func TestScreenshotsShowTheDemosQuestion(t *testing.T) {
	if !*writesScreenshots {
		t.Skip("only for make screenshots")
	}
	b := startBrowser(t)
	b.do(chromedp.EmulateViewport(1280, 900))
	b.openDemoWithQuestion()
	// The picture ends with the question, so that it fits on the README's first screen.
	b.do(chromedp.EmulateViewport(1280, evaluateInBrowser[int64](b, `Math.floor(document.querySelector(".question").getBoundingClientRect().bottom)`)))
	for scheme, name := range map[string]string{"light": "dashboard.png", "dark": "dashboard-dark.png"} {
		b.useColorScheme(scheme)
		if err := os.WriteFile(filepath.Join(repositoryRoot, "docs", name), runInBrowser(b, chromedp.CaptureScreenshot()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func (b *browserTab) openDemoWithQuestion() (home string) {
	b.Helper()
	folder, output := b.TempDir(), &testkit.Output{}
	startBakewatchTestProcess(b.T, folder, output, []string{"TMPDIR=" + folder}, "demo", "--ask")
	testkit.ExpectWithin(b.T, testkit.Patience, "the demo asks", func() bool { return strings.Contains(output.String(), "Question: ") })
	b.open(regexp.MustCompile(`http://\S+\?as=\w+`).FindString(output.String()))
	b.waitUntil(pageShows(rollBackButton) + " && " + pageShows(".question .plot"))
	return runInBrowser(b, chromedp.Location())
}

func readAxeOrSkip(t *testing.T) string {
	t.Helper()
	script, err := os.ReadFile(filepath.Join(repositoryRoot, "tools/node_modules/axe-core/axe.min.js"))
	if err != nil {
		skipUnlessInCI(t, "axe-core is missing: install npm, then make test-long fetches it")
	}
	return string(script)
}

func (b *browserTab) expectAccessiblePage(axe, address string) {
	b.Helper()
	b.open(address)
	b.runScript(axe)
	b.runScript(`document.addEventListener("htmx:beforeSwap", (update) => update.preventDefault()); // axe needs a page that holds still
		for (const details of document.querySelectorAll("details")) details.open = true;
		document.getElementById("connection").hidden = false`)
	// Colors don't depend on the width, so two runs cover both schemes and both layouts.
	for scheme, width := range map[string]int64{"light": 1280, "dark": 360} {
		b.useColorScheme(scheme)
		b.do(chromedp.EmulateViewport(width, 900))
		b.expectNoSidewaysScrolling()
		for _, violation := range evaluateInBrowser[[]string](b, `axe.run({ preload: false, resultTypes: ["violations"] }).then(({ violations }) =>
			violations.map(({ id, nodes }) => [id, nodes.length + " times, first in " + nodes[0].html, nodes[0].failureSummary].join("\n")))`) {
			b.Errorf("%s, %s, %d px: %s", address, scheme, width, violation)
		}
	}
}

func (b *browserTab) expectNoSidewaysScrolling() {
	b.Helper()
	if excess := evaluateInBrowser[int](b, "document.documentElement.scrollWidth - document.documentElement.clientWidth"); excess > 0 {
		b.Errorf("%s is %d px too wide", runInBrowser(b, chromedp.Location()), excess)
	}
}

func TestBrowserAppliesAFiltersChoiceAtOnce(t *testing.T) {
	s, b := startDashboard(t)
	const list = "select[name=environment]"
	for _, path := range []string{"", "services", "releases"} {
		t.Log("on /" + path)
		b.open(s.url + path)
		b.waitUntil(pageShows(list))
		b.runScript(`{ // as if chosen from the open list, which is no part of the page
			const list = document.querySelector("` + list + `");
			list.focus();
			list.value = "africa";
			list.dispatchEvent(new Event("change", { bubbles: true }));
		}`)
		b.waitUntil(`location.search.includes("environment=africa")`)
		b.waitUntil(`document.activeElement.name === "environment"`)

		b.runScript("window.isSamePage = true")
		b.do(chromedp.KeyEvent(kb.ArrowDown), chromedp.KeyEvent(kb.ArrowDown))
		b.expect(`window.isSamePage && document.activeElement.value === "asia"`)
		b.do(chromedp.KeyEvent(kb.Enter))
		b.waitUntil(`location.search.includes("environment=asia")`)
	}
}

func TestBrowserShowsWholeNamesInLists(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	home := b.openDemoWithQuestion()
	for _, path := range []string{"services", "releases", "plans", "report"} {
		b.open(home + path)
		b.waitUntil(pageShows(".list"))
		for _, width := range []int64{1440, 1024} {
			b.do(chromedp.EmulateViewport(width, 900))
			b.expectNoSidewaysScrolling()
			cut := evaluateInBrowser[[]string](b, `[...document.querySelectorAll(".list :is(.name, .team, .in, .version, .environment, .by, .outcome)")]
				.filter((cell) => cell.scrollWidth > cell.clientWidth).map((cell) => cell.innerText)`)
			if len(cut) > 0 {
				b.Errorf("%s at %d px cuts %d names, such as %q", path, width, len(cut), cut[0])
			}
		}
	}
}
