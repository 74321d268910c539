//go:build long

package e2e

import (
	"fmt"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

const (
	rollBackButton = `button[value="roll-back"]`
	keepButton     = `button[value="keep"]`
	lookingButton  = `button[value="looking"]`
	// timeToAnswer appears once a notification is delivered. It moves the buttons, which then ignore presses for a moment.
	timeToAnswer = ".deadline .left"
)

func TestBrowserAnswersByMouseBelowAProxysPath(t *testing.T) {
	s, b := startDashboard(t, withPasswords)
	proxy := s.startProxy()
	s.causeQuestion("production")
	b.logIn(proxy.url, "ben")
	b.click(rollBackButton)
	s.expectVotes("ben: roll-back in production")
	b.waitUntil(pageShows("main.ended"))
	s.expectOneRollbackTo("1.0.0")
	b.expect(fmt.Sprintf("[...document.links].every((a) => a.host !== location.host || a.href.startsWith(%q))", proxy.url))

	b.do(chromedp.Reload())
	if posts := proxy.postCount.Load(); posts != 1 {
		t.Errorf("after a reload, the vote was sent %d times", posts)
	}
}

func TestBrowserAnswersOnAPhoneByPersonalLinkWithoutPassword(t *testing.T) {
	s, b := startDashboard(t, withPasswords)
	s.causeQuestion("production")
	b.do(chromedp.EmulateViewport(360, 640, chromedp.EmulateMobile, chromedp.EmulateTouch))
	b.open(s.startProxy().url + s.waitForPersonalLinkPath())
	b.expectNoSidewaysScrolling()
	b.do(chromedp.TapXY(b.findCenter(rollBackButton)))
	s.expectVotes("ben: roll-back in production")
	b.waitUntil(pageShows("main.ended"))
}

func TestBrowserAnswersWithoutJavaScript(t *testing.T) {
	s, b := startDashboard(t)
	s.causeQuestion("production")
	callBrowser(b, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true})
	b.open(s.url)
	b.expect("!window.htmx")
	b.click("#as")
	b.do(chromedp.KeyEvent("ben" + kb.Enter))
	b.click(keepButton)
	s.expectVotes("ben: keep in production")
}

func TestBrowserOfWhoMayOnlyLookHasNoButtonAndCantForgeOne(t *testing.T) {
	s, b := startDashboard(t, withPasswords)
	asking := s.causeQuestion("production")
	b.logIn(s.url, "eve")
	for _, path := range []string{"?as=ben", fmt.Sprint("watches/", asking.WatchSeq)} {
		b.open(s.url + path)
		b.expect(pageSays("You can look, but not answer") + " && !" + pageShows("form[method=post]"))
	}
	b.expectedConsoleErrors = []string{"status of 422"}
	b.runScript(fmt.Sprintf(`document.cookie = "bakewatch-as=ben";
		document.body.insertAdjacentHTML("afterbegin",
			'<form method="post"><input name="question" value="%d"><button name="choice" value="roll-back">Forged</button></form>')`, asking.Question.QuestionSeq))
	b.click(rollBackButton)
	b.waitUntil(pageShows("#refusal"))
	s.expectVotes()
}

func TestBrowserIgnoresAPressWhenButtonsHaveJustChanged(t *testing.T) {
	s, b := startDashboard(t)
	s.causeQuestion("production")
	second := s.causeQuestion("staging")
	// The page's clock stands still, so every press is quick however slow this machine is.
	const stopClock, passTime = "window.now = performance.now(); performance.now = () => now", "now += 2000"
	expectRefusal := func() {
		t.Helper()
		b.click(rollBackButton)
		b.waitUntil(pageSays("nothing was sent"))
	}

	b.open(s.url + "?as=ben")
	b.runScript(stopClock)
	b.runScript(`document.getElementById("connection").hidden = false`) // pushes the buttons down
	b.updatePage(1)                                                     // and up again
	expectRefusal()

	b.open(s.url)
	b.runScript(stopClock)
	b.pressTabUntil(rollBackButton)
	if out, code := s.runCommand("answer", "production", "keep", "--as", "ben"); code != 0 {
		t.Fatal(out)
	}
	b.waitUntil(pageShows(fmt.Sprint("#question-", second.Question.QuestionSeq)))
	b.expect("!" + pageShows("button:focus"))
	expectRefusal()

	b.runScript(passTime)
	b.updatePage(1) // leaves the buttons as they are
	b.click(lookingButton)
	s.expectVotes("ben: keep in production", "ben: looking in staging")
}

// Browsers open at most six connections to a server, and each stream of changes would take one.
func TestBrowserAnswersWithManyTabsAndWindowsOpen(t *testing.T) {
	s, b := startDashboard(t)
	b.open(s.url + "?as=ben")
	var windows []*browserTab
	for range 2 {
		openBrowserTab(b.ctx, t, chromedp.WithNewWindow(false)).open(s.url)
	}
	for i := range 7 {
		windows = append(windows, openBrowserTab(b.ctx, t))
		windows[i].open(s.url)
	}
	windows[6].close() // it has the stream
	s.deployBrokenVersion("production")
	for _, window := range windows[:6] {
		window.waitUntil(pageShows(timeToAnswer))
	}
	windows[0].open(s.url)
	windows[0].click(keepButton)
	s.expectVotes("ben: keep in production")
}
