package daemon

import (
	"fmt"
	"html"
	"net/http"
	"net/url"
	"strings"
	"testing"
)

const testReasonWithMarkup = `"><img src=x>`

// expectTestPageOrder sends a form of the dashboard, and returns the page to which that leads.
func expectTestPageOrder(t *testing.T, d *Daemon, user, path string, form url.Values, want int) string {
	t.Helper()
	form.Set("reason", testReasonWithMarkup)
	status, page := sendTestHTTPRequestToDaemon(t, d, "POST", path, form.Encode(), func(r *http.Request) {
		withTestPassword(user)(r)
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	})
	if status != want {
		t.Fatalf("%s sends %s: %d, want %d: %s", user, path, status, want, page)
	}
	return page
}

func expectTestReasonAsText(t *testing.T, page string) {
	t.Helper()
	if strings.Contains(page, "<img") || !strings.Contains(html.UnescapeString(page), "<img src=x>") {
		t.Errorf("the reason is missing, or has become markup: %s", page)
	}
}

func TestOrdersOnPagesHaveTheRightsOfTheCommands(t *testing.T) {
	d, _ := startTestDaemon(t, writeAndLoadTestConfig(t, t.TempDir(), "web_config_file = 'web.yml'\n"))
	deployTestVersionAndAwaitWatch(t, d, "2.0")
	ended := fetchTestCheckoutWatchByHTTP(t, d).WatchSeq
	report, release := fmt.Sprintf("/watches/%d/wrong", ended), fmt.Sprint("/releases/", ended)
	deployTestVersionAndAwaitWatch(t, d, "3.0")
	open := fetchTestCheckoutWatchByHTTP(t, d)
	rollback := fmt.Sprintf("/watches/%d/rollback", open.WatchSeq)
	versions := url.Values{"from": {open.Version}, "to": {open.RollbackTarget}}

	expectTestPageOrder(t, d, "eve", rollback, versions, http.StatusForbidden) // may only read
	expectTestReasonAsText(t, expectTestPageOrder(t, d, "ana", rollback, versions, http.StatusOK))
	if question := fetchTestCheckoutWatchByHTTP(t, d).Question; question == nil || len(question.Votes) != 1 {
		t.Fatalf("ana's order should be one of two votes: %+v", question)
	}

	expectTestPageOrder(t, d, "eve", report, url.Values{}, http.StatusForbidden)
	refused := expectTestPageOrder(t, d, "max", report, url.Values{}, http.StatusUnprocessableEntity) // isn't asked in the open question
	if !strings.Contains(refused, "Your command changed nothing") {
		t.Error(refused)
	}
	page := expectTestPageOrder(t, d, "bea", report, url.Values{}, http.StatusOK)
	if !strings.Contains(page, "It was reported as a false alarm.") {
		t.Error(page)
	}
	expectTestPageOrder(t, d, "bea", report, url.Values{}, http.StatusUnprocessableEntity) // only once
	expectTrueEventually(t, "the release's page has the report", func() bool {
		_, page = sendTestHTTPRequestToDaemon(t, d, "GET", release, "", withReaderTestPassword)
		return strings.Contains(page, "bea")
	})
	expectTestReasonAsText(t, page)
}
