//go:build long

package e2e

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/bakewatch/bakewatch/internal/testkit"
)

// browserTimeout is so long that only a fault exceeds it, not a busy machine.
const browserTimeout = time.Minute

// unfinishedUpdatePattern is what htmx logs when a page is left during an update, or the machine is very busy. If a
// request really fails, the browser logs that too.
var unfinishedUpdatePattern = regexp.MustCompile(`^htmx:(afterRequest|sendAbort|sendError|timeout)`)

// browserTab fails its test on errors in the console, which include violations of the content security policy.
type browserTab struct {
	*testing.T
	ctx                   context.Context
	close                 func()
	expectedConsoleErrors []string // parts of their texts
}

func skipUnlessInCI(t *testing.T, missingTool string) {
	t.Helper()
	if os.Getenv("CI") != "" {
		t.Fatal(missingTool)
	}
	t.Skip(missingTool)
}

// startBrowser starts a Chromium with an empty profile. chromedp turns off its sandbox only for root.
func startBrowser(t *testing.T) *browserTab {
	t.Helper()
	program, err := exec.LookPath(cmp.Or(os.Getenv("CHROMIUM"), "chromium"))
	if err != nil {
		skipUnlessInCI(t, err.Error()+": install the package chromium, or set CHROMIUM to the browser's path")
	}
	ctx, stop := chromedp.NewExecAllocator(context.Background(), append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(program), chromedp.StartTimeout(browserTimeout), chromedp.WindowSize(1280, 900), chromedp.DisableGPU,
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true))...)
	t.Cleanup(stop)
	return openBrowserTab(ctx, t)
}

func openBrowserTab(browser context.Context, t *testing.T, options ...chromedp.ContextOption) *browserTab {
	t.Helper()
	b := &browserTab{T: t}
	b.ctx, b.close = chromedp.NewContext(browser, options...)
	if err := chromedp.Do(b.ctx); err != nil {
		t.Fatal(err)
	}
	// The test's context ends before its servers do, whose end the page would report.
	listening, stopListening := context.WithCancel(b.ctx)
	context.AfterFunc(t.Context(), stopListening)
	console := chromedp.Console(listening)
	var reading sync.WaitGroup
	var problems []string
	reading.Go(func() {
		for m := range console {
			if t.Context().Err() == nil && (m.Type == chromedp.ConsoleError || m.IsException()) && !unfinishedUpdatePattern.MatchString(m.Text) {
				problems = append(problems, m.Text+" at "+m.URL)
			}
		}
	})
	t.Cleanup(func() {
		reading.Wait()
		b.close()
		for _, problem := range slices.Compact(slices.Sorted(slices.Values(problems))) {
			if !slices.ContainsFunc(b.expectedConsoleErrors, func(part string) bool { return strings.Contains(problem, part) }) {
				t.Error("the browser's console:", problem)
			}
		}
	})
	return b
}

func runInBrowser[T any](b *browserTab, action chromedp.Action[T]) T {
	b.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, browserTimeout)
	defer cancel()
	result, err := chromedp.Run(ctx, action)
	if err != nil {
		b.Fatal(err)
	}
	return result
}

func callBrowser[P, R any](b *browserTab, command cdp.Command[P, R], params P) R {
	b.Helper()
	return runInBrowser(b, func(ctx context.Context, _ *chromedp.Target) (R, error) { return chromedp.Call(ctx, command, params) })
}

func evaluateInBrowser[T any](b *browserTab, script string) T {
	b.Helper()
	return runInBrowser(b, chromedp.Evaluate[T](script, chromedp.EvalAwaitPromise))
}

func (b *browserTab) do(steps ...chromedp.Action[chromedp.Void]) {
	b.Helper()
	runInBrowser(b, chromedp.Steps(steps...))
}

func (b *browserTab) runScript(script string) {
	b.Helper()
	evaluateInBrowser[chromedp.Void](b, script)
}

func (b *browserTab) open(address string) {
	b.Helper()
	b.do(chromedp.Navigate(address))
	b.waitUntil(`document.fonts.status === "loaded"`)
}

func (b *browserTab) expect(condition string) {
	b.Helper()
	if !evaluateInBrowser[bool](b, "!!("+condition+")") {
		b.Errorf("not true: %s\nThe page says:\n%s", condition, evaluateInBrowser[string](b, "document.body.innerText"))
	}
}

// waitUntil asks from outside, so it works across page loads and with scripts turned off.
func (b *browserTab) waitUntil(condition string) {
	b.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, browserTimeout)
	defer cancel()
	expectTrueEventually(ctx, b.T, condition, func() bool {
		isTrue, _ := chromedp.Run(ctx, chromedp.Evaluate[bool](`document.readyState === "complete" && !!(`+condition+")"))
		return isTrue
	})
}

func pageShows(selector string) string {
	return fmt.Sprintf("document.querySelector(%q)?.checkVisibility()", selector)
}

func pageSays(text string) string { return fmt.Sprintf("document.body.innerText.includes(%q)", text) }

// findCenter doesn't scroll: what a test presses must be on the first screen.
func (b *browserTab) findCenter(selector string) (x, y float64) {
	b.Helper()
	b.waitUntil(pageShows(selector))
	box := evaluateInBrowser[map[string]float64](b, fmt.Sprintf("document.querySelector(%q).getBoundingClientRect().toJSON()", selector))
	return box["x"] + box["width"]/2, box["y"] + box["height"]/2
}

func (b *browserTab) click(selector string) {
	b.Helper()
	b.do(chromedp.MouseClickXY(b.findCenter(selector)))
}

func (b *browserTab) pressTabUntil(selector string) {
	b.Helper()
	testkit.ExpectWithin(b.T, browserTimeout, "the tab key reaches "+selector, func() bool {
		b.do(chromedp.KeyEvent(kb.Tab))
		return evaluateInBrowser[bool](b, pageShows(selector+":focus")+" ?? false")
	})
}

// updatePage does what that many events of the server would, without the pauses between them.
func (b *browserTab) updatePage(times int) {
	b.Helper()
	b.runScript(fmt.Sprintf(`(async () => {
		for (let i = 0; i < %d; i++) await new Promise((done) => {
			document.addEventListener("htmx:afterRequest", () => setTimeout(done), { once: true });
			htmx.trigger(document.body, "changed");
		});
	})()`, times))
}

func (b *browserTab) useColorScheme(scheme string) {
	b.Helper()
	callBrowser(b, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}})
}
