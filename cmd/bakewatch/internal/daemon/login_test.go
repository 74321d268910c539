package daemon

import (
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/oidc/oidctest"
	"github.com/bakewatch/bakewatch/integrations/web"
)

// Eve has an account at the provider, but no [person.NAME].
var (
	testOIDCUserAna = oidctest.User{Subject: "1", Email: "ana@example.com", EmailVerified: true}
	testOIDCUserMax = oidctest.User{Subject: "2", Email: "max@example.com", EmailVerified: true}
	testOIDCUserEve = oidctest.User{Subject: "3", Email: "eve@example.com", EmailVerified: true}
)

// testLoginCallbackURL differs from the daemon's real address, which isn't known in advance.
const testLoginCallbackURL = "http://127.0.0.1:9595" + web.LoginCallbackPath

func writeAndLoadOIDCTestConfig(t *testing.T, folder string, at *oidctest.FakeProvider, more string) Config {
	t.Helper()
	cfg := writeTestConfigFiles(t, folder, more+"[http.oidc]\nissuer = '"+at.Issuer()+"'\nclient_id = '"+at.ClientID+"'\nclient_secret_file = 'secret'\nclaim = 'email'\n")
	text, err := os.ReadFile(cfg.DaemonConfigFilePath)
	if err != nil {
		t.Fatal(err)
	}
	file := strings.Replace(string(text), "https://bakewatch.example", strings.TrimSuffix(testLoginCallbackURL, web.LoginCallbackPath), 1)
	for _, person := range []string{"ana", "max"} {
		file = strings.Replace(file, "basic = '"+person+"'\n", "basic = '"+person+"'\noidc = '"+person+"@example.com'\n", 1)
	}
	writeTestFiles(t, folder, map[string]string{"bakewatch.toml": file, "secret": at.ClientSecret})
	return loadTestDaemonConfigFile(t, cfg)
}

func withTestBearerToken(t *testing.T, at *oidctest.FakeProvider, user oidctest.User) func(*http.Request) {
	bearer := "Bearer " + at.SignToken(t, at.NewClaims(user))
	return func(r *http.Request) { r.Header.Set("Authorization", bearer) }
}

// logInTestUserWithBrowser returns the browser's cookies after a login, and the last response.
func logInTestUserWithBrowser(t *testing.T, d *Daemon, at *oidctest.FakeProvider, user oidctest.User) (cookies func(*http.Request), last *http.Response) {
	t.Helper()
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	client := &http.Client{Jar: jar, CheckRedirect: stay, Timeout: patience}
	gets := func(path string) *http.Response {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+d.HTTPAddress()+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		response, err := client.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		_ = response.Body.Close()
		return response
	}
	begun := gets(web.LoginPath)
	to, err := begun.Location()
	if err != nil || !strings.HasPrefix(to.String(), at.AuthorizationEndpoint()) {
		t.Fatalf("%d redirects to %v", begun.StatusCode, to)
	}
	last = gets(web.LoginCallbackPath + "?" + at.LogInAndGetRedirectURL(t, to.String(), user).RawQuery)
	here := &url.URL{Scheme: "http", Host: d.HTTPAddress()}
	return func(r *http.Request) {
		for _, cookie := range jar.Cookies(here) {
			r.AddCookie(cookie)
		}
	}, last
}

func TestOpenIDLoginIdentifiesPerson(t *testing.T) {
	at := oidctest.StartFakeProvider(t, testLoginCallbackURL)
	for settings, more := range map[string]string{"without passwords": "", "with passwords": "web_config_file = 'web.yml'\n"} {
		t.Run(settings, func(t *testing.T) {
			d, _ := startTestDaemon(t, writeAndLoadOIDCTestConfig(t, t.TempDir(), at, more))
			deployTestVersionAndAwaitWatch(t, d, "2.0")
			status, text := sendTestHTTPRequestToDaemon(t, d, "POST", web.APIPathPrefix+"watches/checkout/rollback", `{"reason":"customers cannot pay"}`, withTestBearerToken(t, at, testOIDCUserMax))
			question := fetchTestCheckoutWatchByHTTP(t, d).Question
			if status != http.StatusOK || question == nil {
				t.Fatalf("%d %s", status, text)
			}
			session, led := logInTestUserWithBrowser(t, d, at, testOIDCUserAna)
			if led.Header.Get("Location") != strings.TrimSuffix(testLoginCallbackURL, web.LoginCallbackPath)+web.LoginPath {
				t.Fatalf("%d redirects to %q", led.StatusCode, led.Header.Get("Location"))
			}
			stranger, led := logInTestUserWithBrowser(t, d, at, testOIDCUserEve)
			if led.StatusCode != http.StatusForbidden {
				t.Errorf("login of an unknown person: %d", led.StatusCode)
			}
			unverified := testOIDCUserAna
			unverified.EmailVerified = false
			keep := fmt.Sprintf(`{"question":%d,"choice":"keep"}`, question.QuestionSeq)
			for _, test := range []struct {
				what   string
				as     func(*http.Request)
				status int
			}{
				{"token of an unknown person", withTestBearerToken(t, at, testOIDCUserEve), 403},
				{"browser of an unknown person", stranger, 401},
				{"unverified address", withTestBearerToken(t, at, unverified), 401},
				{"forged token", func(r *http.Request) {
					r.Header.Set("Authorization", "Bearer "+at.NewForgedTokensByDefect(t, at.NewClaims(testOIDCUserAna))["signed with another key of the same id"])
				}, 401},
				{"person who isn't asked", withTestBearerToken(t, at, testOIDCUserMax), 422},
				{"browser, from another origin", func(r *http.Request) { session(r); r.Header.Set("Sec-Fetch-Site", "same-site") }, 403},
				{"person who is asked", session, 200},
				{"the same person with a token", withTestBearerToken(t, at, testOIDCUserAna), 422}, // has voted
			} {
				if status, text := sendTestHTTPRequestToDaemon(t, d, "POST", web.APIPathPrefix+"watches/checkout/answers", keep, test.as); status != test.status {
					t.Errorf("%s: %d %s, want %d", test.what, status, text, test.status)
				}
			}
			if status, _ := sendTestHTTPRequestToDaemon(t, d, "GET", "/metrics", "", session); status == http.StatusOK && more != "" {
				t.Error("a login gives access to more than the API")
			}
		})
	}
}

func TestQuestionToSeveralPeopleLinksToLoginPage(t *testing.T) {
	at := oidctest.StartFakeProvider(t, testLoginCallbackURL)
	d, _ := startTestDaemon(t, writeAndLoadOIDCTestConfig(t, t.TempDir(), at, ""))
	deployTestVersionAndAwaitWatch(t, d, "2.0")
	if status, text := sendTestHTTPRequestToDaemon(t, d, "POST", web.APIPathPrefix+"watches/checkout/rollback", `{"reason":"customers cannot pay"}`, withTestBearerToken(t, at, testOIDCUserMax)); status != http.StatusOK {
		t.Fatalf("%d %s", status, text)
	}
	view := fetchTestCheckoutWatchByHTTP(t, d)
	asked := actions.MessageQuestion{WatchID: fmt.Sprint(view.WatchSeq), QuestionSeq: view.Question.QuestionSeq}
	linked := d.sender.AddWatchLink(t.Context(), d.cfg.DaemonConfigAtStart.Channels["log"], actions.Message{Watch: asked.WatchID, Question: &asked})
	path, ours := strings.CutPrefix(linked.Links[actions.AnswerLinkLabel], strings.TrimSuffix(testLoginCallbackURL, web.LoginCallbackPath))
	if !ours {
		t.Fatalf("%q", linked.Links)
	}
	session, _ := logInTestUserWithBrowser(t, d, at, testOIDCUserAna)
	if status, text := sendTestHTTPRequestToDaemon(t, d, "GET", path, "", session); status != http.StatusOK || !strings.Contains(text, "<button") {
		t.Errorf("%d %s", status, text)
	}
	form := url.Values{"question": {fmt.Sprint(asked.QuestionSeq)}, "choice": {"keep"}}.Encode()
	status, text := sendTestHTTPRequestToDaemon(t, d, "POST", path, form, func(r *http.Request) {
		session(r)
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	})
	if votes := fetchTestCheckoutWatchByHTTP(t, d).Question.Votes; status != http.StatusOK || len(votes) != 1 || votes[0].Person != "ana" {
		t.Errorf("%d %s %+v", status, text, votes)
	}
}

func TestDaemonWorksWithoutIdentityProvider(t *testing.T) {
	at := oidctest.StartFakeProvider(t, testLoginCallbackURL)
	at.SetDown(true)
	folder := t.TempDir()
	d, stop := startTestDaemon(t, writeAndLoadOIDCTestConfig(t, folder, at, ""))
	deployTestVersionAndAwaitWatch(t, d, "2.0")
	if status, text := sendTestHTTPRequestToDaemon(t, d, "GET", web.LoginPath, "", func(*http.Request) {}); status != http.StatusServiceUnavailable || !strings.Contains(text, "Login unavailable") {
		t.Errorf("%d %s", status, text)
	}
	at.SetDown(false)
	expectTrueEventually(t, "people can log in", func() bool {
		status, _ := sendTestHTTPRequestToDaemon(t, d, "POST", web.APIPathPrefix+"disarm", `{"service":"*"}`, withTestBearerToken(t, at, testOIDCUserAna))
		return status == http.StatusOK
	})
	session, _ := logInTestUserWithBrowser(t, d, at, testOIDCUserAna)
	stop()
	again, _ := startTestDaemon(t, writeAndLoadOIDCTestConfig(t, folder, at, ""))
	expectTrueEventually(t, "the login holds across a restart", func() bool {
		status, _ := sendTestHTTPRequestToDaemon(t, again, "POST", web.APIPathPrefix+"arm", `{"service":"*"}`, session)
		return status == http.StatusOK
	})
}
