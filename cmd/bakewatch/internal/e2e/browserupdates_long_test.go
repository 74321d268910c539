//go:build long

package e2e

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/heapprofiler"
	"github.com/chromedp/cdproto/memory"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/watcher"
)

// A busy machine can delay any one update, so the best attempt counts.
func TestBrowserShowsABreachWithinTwoSeconds(t *testing.T) {
	s, b := startDashboard(t)
	b.open(s.url + "?as=ben")
	for _, environment := range dashboardEnvironments {
		s.deployBrokenVersion(environment)
		b.waitUntil(fmt.Sprintf(`document.getElementById("urgent").innerText.includes(%q)`, environment))
		shownAt := time.Now()
		const titleHasDeadline = `document.title.startsWith("Answer by")`
		b.expect(titleHasDeadline + " || " + pageSays("No notification was delivered yet"))
		b.waitUntil(titleHasDeadline)
		entries := s.readJournal()
		if i := slices.IndexFunc(entries, func(e watcher.Entry) bool {
			return e.Kind == watcher.EntryRulingChanged && e.Lane.Environment == environment
		}); i >= 0 {
			delay := shownAt.Sub(entries[i].At)
			t.Logf("shown %s after the journal entry", delay.Round(time.Millisecond))
			if delay <= 2*time.Second {
				return
			}
		}
	}
	t.Error("no breach was shown within 2s")
}

func TestBrowserReadsAndAnswersByKeyboardWhileThePageUpdates(t *testing.T) {
	s, b := startDashboard(t)
	b.open(s.url + "?as=ben")
	b.pressTabUntil("[name=q]")
	b.do(chromedp.KeyEvent("sh"))
	s.deployBrokenVersion("production")
	b.waitUntil(pageShows(timeToAnswer))
	b.do(chromedp.KeyEvent("op"))
	b.pressTabUntil("#headline a")
	b.updatePage(1)
	b.expect(`document.querySelector("[name=q]").value === "shop"`)
	b.do(chromedp.KeyEvent(kb.Enter))

	const values = `[...document.querySelectorAll(".readable .at text")]`
	const shownValues = values + `.flatMap((text, i) => getComputedStyle(text).display === "none" ? [] : i).join()`
	b.waitUntil(pageShows("main.watch") + " && " + values + ".length > 1")
	b.pressTabUntil(".readable")
	b.do(chromedp.KeyEvent(kb.Home + kb.ArrowRight))
	b.updatePage(1)
	b.expect(shownValues + ` === "1"`)
	b.do(chromedp.KeyEvent(kb.ArrowLeft + kb.ArrowLeft))
	b.expect(shownValues + ` === "0"`)

	b.pressTabUntil("summary")
	b.do(chromedp.KeyEvent(kb.Enter))
	b.updatePage(1)
	b.expect(pageShows("details[open] summary:focus") + " && !" + shownValues)
	x, y := b.findCenter(".readable .at rect")
	b.do(chromedp.MouseEvent("mouseMoved", x, y))
	b.waitUntil(shownValues)

	b.pressTabUntil(keepButton)
	b.updatePage(1)
	b.do(chromedp.KeyEvent(kb.Enter))
	s.expectVotes("ben: keep in production")
}

// What leaks, leaks with every update, so a hundred stand for the 6,000 of a night. They alternate between two
// recorded pages, because a question must come and go, and because a live plot grows for good reasons.
func TestBrowserLeftOpenOvernightDoesNotGrow(t *testing.T) {
	const updates, maxBytesPerUpdate = 100, 2000
	s, b := startDashboard(t, withPasswords)
	proxy := s.startProxy()
	b.logIn(proxy.url, "ben")
	const recordPage = `fetch("").then((response) => response.text()).then((page) => { (window.pages ??= []).push(page) })`
	b.runScript(recordPage)
	s.causeQuestion("production")
	b.runScript(recordPage)
	b.runScript(`document.addEventListener("htmx:beforeSwap", ({ detail }) => {
		detail.serverResponse = pages[window.swapsLeft-- > 0 ? swapsLeft % 2 : 0];
		if (swapsLeft > 0 && swapsLeft % 10 === 0) document.dispatchEvent(new Event("visibilitychange")); // reconnects
	})`)
	measure := func() (memory.GetDOMCountersResult, float64) {
		for range 3 { // one collection may leave the last response's document behind
			callBrowser(b, heapprofiler.CollectGarbage, cdp.Empty{})
		}
		return callBrowser(b, memory.GetDOMCounters, cdp.Empty{}), callBrowser(b, runtime.GetHeapUsage, cdp.Empty{}).UsedSize
	}
	passHours := func() {
		b.runScript(fmt.Sprint("swapsLeft = ", updates))
		for range updates / 20 {
			b.updatePage(20)
		}
	}
	passHours() // the browser compiles the scripts
	evening, eveningHeap := measure()
	passHours()
	testkit.Poll(t, time.Second, browserTimeout, "the page is as small as before", func() bool { // an update may be under way
		morning, morningHeap := measure()
		t.Logf("before: %+v, %.0f bytes; after: %+v, %.0f bytes", evening, eveningHeap, morning, morningHeap)
		return morning.Nodes < evening.Nodes+updates/20 && morning.JsEventListeners < evening.JsEventListeners+updates/20 &&
			morningHeap < eveningHeap+updates*maxBytesPerUpdate
	})
}

func TestBrowserSaysWhenTheConnectionIsLostAndCatchesUp(t *testing.T) {
	s, b := startDashboard(t)
	b.expectedConsoleErrors = []string{"net::ERR_", "503", "Response Status Error", "MIME type"}
	isLost := pageSays("No connection since")
	proxy := s.startProxy()
	b.open(proxy.url)

	proxy.isStalled.Store(true)
	s.causeQuestion("production")
	b.waitUntil(isLost)
	proxy.isStalled.Store(false)
	b.waitUntil("!" + isLost + " && " + pageShows(".question"))

	proxy.showsLoginPage.Store(true)
	proxy.server.CloseClientConnections()
	b.waitUntil(isLost)
	b.expect(pageShows(".question") + ` && document.title !== "Log in"`)

	b.open(s.url)
	s.stopDaemonAndExpectStreamsToEnd()
	b.waitUntil(isLost)
	s.replaceInFile("bakewatch.toml", "[http]\nlisten = \"127.0.0.1:0\"", fmt.Sprintf("[http]\nlisten = %q", strings.Split(s.url, "/")[2]))
	s.startDaemon("")
	s.causeQuestion("staging")
	b.waitUntil("!" + isLost + " && " + pageShows("[id^=waiting]"))
}

// stopDaemonAndExpectStreamsToEnd needs no stopwatch: a stream that holds up the shutdown is cut off in the end.
func (s *dashboardFixture) stopDaemonAndExpectStreamsToEnd() {
	request, _ := http.NewRequest(http.MethodGet, s.url, nil)
	request.Header.Set("Accept", "text/event-stream")
	stream, err := http.DefaultClient.Do(request)
	if err != nil {
		s.Fatal(err)
	}
	defer stream.Body.Close()
	began := time.Now()
	s.process.stopGracefully()
	s.Logf("stopped in %s", time.Since(began).Round(time.Millisecond))
	if _, err := io.ReadAll(stream.Body); err != nil {
		s.Errorf("an open stream delayed the shutdown, and was cut off: %v", err)
	}
}
