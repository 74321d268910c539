package web_test

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/watcher"
)

// newLinkSigner returns a signer whose key repeats the letter.
func newLinkSigner(t *testing.T, letter string) *web.LinkSigner {
	t.Helper()
	links, err := web.NewLinkSigner([]byte(strings.Repeat(letter, web.SecretKeyLength)), "")
	if err != nil {
		t.Fatal(err)
	}
	return links
}

func newSignedAnswerPath(t *testing.T, links *web.LinkSigner, link web.AnswerLink) string {
	t.Helper()
	address, err := links.SignedURLOfAnswerLink(link)
	if err != nil {
		t.Fatal(err)
	}
	return address
}

func TestAnswerPage(t *testing.T) {
	links, others := newLinkSigner(t, "k"), newLinkSigner(t, "o")
	now := time.Date(2026, 11, 23, 10, 5, 0, 0, time.UTC)
	link := web.AnswerLink{WatchID: "20", QuestionSeq: 23, Person: "bea", ExpiresAtUnixSeconds: now.Add(time.Hour).Unix()}
	path := func(l *web.LinkSigner, link web.AnswerLink) string { return newSignedAnswerPath(t, l, link) }
	withLinks := func(c *web.APIAndPagesConfig) {
		c.LoadLinkSigner = func(context.Context) (*web.LinkSigner, error) { return links, nil }
		c.Now = func() time.Time { return now }
		c.IdentifyPersonByProof = func(p authority.IdentityProof) (string, error) {
			if p.Method == authority.AuthSignedLink && p.Subject == "bea" {
				return "bea", nil
			}
			return "", authority.ErrIdentityNotProven
		}
	}
	form := func(choice string) testHTTPRequest {
		return testHTTPRequest{method: "POST", path: path(links, link), body: url.Values{"choice": {choice}}.Encode(), headers: map[string]string{"Content-Type": "application/x-www-form-urlencoded"}}
	}

	t.Run("opening the page doesn't vote", func(t *testing.T) {
		d := newDeskWithQuestion()
		base := startAPIServerAndReturnURL(t, d, withLinks)
		for _, method := range []string{"GET", "HEAD"} {
			response, text := testHTTPRequest{method: method, path: path(links, link)}.send(t, base)
			if response.StatusCode != http.StatusOK || len(d.copyRecordedCalls()) > 0 {
				t.Errorf("%s: %d, %q", method, response.StatusCode, d.copyRecordedCalls())
			}
			if method == "GET" && (!strings.Contains(text, `value="roll-back"`) || !strings.Contains(text, "fails 4% of requests")) {
				t.Error(text)
			}
			for name, want := range map[string]string{"Content-Security-Policy": "default-src 'none'", "Cache-Control": "no-store", "Referrer-Policy": "same-origin"} {
				if !strings.Contains(response.Header.Get(name), want) {
					t.Errorf("%s is %q", name, response.Header.Get(name))
				}
			}
		}
	})
	t.Run("a button votes, then the page has no buttons", func(t *testing.T) {
		d := newDeskWithQuestion()
		base := startAPIServerAndReturnURL(t, d, withLinks)
		response, text := form("keep").send(t, base)
		if response.StatusCode != http.StatusOK || !slices.Equal(d.copyRecordedCalls(), []string{`answer 20 23 keep "" by link bea`}) || !strings.Contains(text, "You voted to keep") {
			t.Fatalf("%d %s %q", response.StatusCode, text, d.copyRecordedCalls())
		}
		if _, text := (testHTTPRequest{method: "GET", path: path(links, link)}).send(t, base); strings.Contains(text, "<button") || !strings.Contains(text, "You voted to keep") {
			t.Error(text)
		}
	})
	t.Run("a closed question has no buttons", func(t *testing.T) {
		d := newDeskWithQuestion()
		d.returnedView.Question, d.returnedView.Phase, d.returnedView.Outcome = nil, watcher.PhaseClosed, watcher.OutcomeKeptByVotes
		if _, text := (testHTTPRequest{method: "GET", path: path(links, link)}).send(t, startAPIServerAndReturnURL(t, d, withLinks)); strings.Contains(text, "<button") || !strings.Contains(text, "live by vote") {
			t.Error(text)
		}
	})
	changed := func(l web.AnswerLink, change func(*web.AnswerLink)) web.AnswerLink { change(&l); return l }
	cut := path(links, link)
	cut = cut[:len(cut)-2]
	text, _, _ := strings.Cut(path(links, changed(link, func(l *web.AnswerLink) { l.QuestionSeq++ })), ".")
	_, mac, _ := strings.Cut(path(links, link), ".")
	cross := form("keep")
	cross.headers["Sec-Fetch-Site"] = "cross-site"
	for name, test := range map[string]struct {
		call   testHTTPRequest
		status int
	}{
		"with another key":           {testHTTPRequest{method: "GET", path: path(others, link)}, 404},
		"with a changed question":    {testHTTPRequest{method: "GET", path: text + "." + mac}, 404},
		"with a truncated signature": {testHTTPRequest{method: "GET", path: cut}, 404},
		"without a token":            {testHTTPRequest{method: "GET", path: web.AnswerLinkPathPrefix}, 404},
		"after it expired":           {testHTTPRequest{method: "GET", path: path(links, changed(link, func(l *web.AnswerLink) { l.ExpiresAtUnixSeconds = now.Unix() }))}, 404},
		"for an unknown person":      {testHTTPRequest{method: "GET", path: path(links, changed(link, func(l *web.AnswerLink) { l.Person = "eve" }))}, 403},
		"with an unknown choice":     {form("explode"), 400},
		"with the choice withdraw":   {form("withdraw"), 400},
		"from another site":          {cross, 403},
		"for a closed question":      {testHTTPRequest{method: "GET", path: path(links, changed(link, func(l *web.AnswerLink) { l.QuestionSeq = 3 }))}, 200},
		"with a body too large":      {form(strings.Repeat("x", 20<<10)), 400},
	} {
		t.Run("a link "+name, func(t *testing.T) {
			d := newDeskWithQuestion()
			response, text := test.call.send(t, startAPIServerAndReturnURL(t, d, withLinks))
			if response.StatusCode != test.status || strings.Contains(text, "<button") || len(d.copyRecordedCalls()) > 0 {
				t.Errorf("%d %s %q, want %d", response.StatusCode, text, d.copyRecordedCalls(), test.status)
			}
		})
	}
}

func TestVoteWithAnInvalidLinkIsRecordedAsUnproven(t *testing.T) {
	now := time.Date(2026, 11, 23, 10, 5, 0, 0, time.UTC)
	link := web.AnswerLink{WatchID: "20", QuestionSeq: 23, Person: "bea", ExpiresAtUnixSeconds: now.Add(time.Hour).Unix()}
	path := func(l *web.LinkSigner, link web.AnswerLink) string { return newSignedAnswerPath(t, l, link) }
	ours, others := newLinkSigner(t, "k"), newLinkSigner(t, "o")
	expired, withoutQuestion := link, link
	expired.ExpiresAtUnixSeconds = now.Unix()
	withoutQuestion.QuestionSeq = 0
	for name, test := range map[string]struct {
		method, path, want string
		refused            int
	}{
		"another key":           {"POST", path(others, link), "20 23 keep a link: this link is invalid", 1},
		"expired":               {"POST", path(ours, expired), "20 23 keep a link: this link is invalid: it has expired", 1},
		"without a question":    {"POST", path(others, withoutQuestion), "", 1},
		"garbage":               {"POST", web.AnswerLinkPathPrefix + "x", "", 1},
		"another key, only GET": {"GET", path(others, link), "", 0},
		"valid":                 {"POST", path(ours, link), "", 0},
	} {
		t.Run(name, func(t *testing.T) {
			var recorded string
			refused := 0
			base := startAPIServerAndReturnURL(t, newDeskWithQuestion(), func(c *web.APIAndPagesConfig) {
				c.LoadLinkSigner = func(context.Context) (*web.LinkSigner, error) { return ours, nil }
				c.Now = func() time.Time { return now }
				c.OnUnauthenticatedRequest = func(string) { refused++ }
				c.RecordUnprovenVote = func(_ context.Context, ref watcher.WatchRef, a watcher.UnprovenVote) error {
					recorded += fmt.Sprintf("%s %d %s %s: %s", ref.NumberEventIDOrService, a.QuestionSeq, a.Choice, a.ClaimedProof, a.IdentityProofError)
					return nil
				}
			})
			testHTTPRequest{method: test.method, path: test.path, body: "choice=keep", headers: map[string]string{"Content-Type": "application/x-www-form-urlencoded"}}.send(t, base)
			if recorded != test.want || refused != test.refused {
				t.Errorf("recorded %q, want %q; refused %d, want %d", recorded, test.want, refused, test.refused)
			}
		})
	}
}

func TestRecordingOfUnprovenVotesIsLimited(t *testing.T) {
	links, others := newLinkSigner(t, "k"), newLinkSigner(t, "o")
	now := time.Date(2026, 11, 23, 10, 5, 0, 0, time.UTC)
	var recorded, refused int
	base := startAPIServerAndReturnURL(t, newDeskWithQuestion(), func(c *web.APIAndPagesConfig) {
		c.LoadLinkSigner = func(context.Context) (*web.LinkSigner, error) { return links, nil }
		c.Now = func() time.Time { return now }
		c.OnUnauthenticatedRequest = func(string) { refused++ }
		c.RecordUnprovenVote = func(context.Context, watcher.WatchRef, watcher.UnprovenVote) error { recorded++; return nil }
	})
	forges := func(times int) (more int) {
		before := recorded
		for i := range times {
			path := newSignedAnswerPath(t, others, web.AnswerLink{WatchID: fmt.Sprint(i), QuestionSeq: 23, Person: "bea", ExpiresAtUnixSeconds: now.Add(time.Hour).Unix()})
			response, _ := testHTTPRequest{method: "POST", path: path, body: "choice=keep", headers: map[string]string{"Content-Type": "application/x-www-form-urlencoded"}}.send(t, base)
			if response.StatusCode != http.StatusNotFound {
				t.Fatal(response.Status)
			}
		}
		return recorded - before
	}
	if n := forges(100); n == 0 || n > 20 || refused != 100 {
		t.Errorf("%d of 100 votes were recorded, %d counted", n, refused)
	}
	now = now.Add(time.Minute)
	if n := forges(1); n != 1 {
		t.Error("a later vote isn't recorded")
	}
}
