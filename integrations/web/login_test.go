package web_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/integrations/web/dashboard"
	"github.com/bakewatch/bakewatch/watcher"
)

// fakeIdentityProvider accepts tokens "token-of-NAME" and codes "code-of-NAME".
type fakeIdentityProvider struct {
	returnedError             error
	authorizationURLArguments []string // state, nonce and verifier of each login
	exchangeCodeArguments     []string // code, nonce and verifier
}

func (i *fakeIdentityProvider) VerifyBearerToken(_ context.Context, token string) (string, error) {
	person, good := strings.CutPrefix(token, "token-of-")
	if !good && i.returnedError == nil {
		return "", actions.MarkErrorPermanent(errors.New("the token is invalid"))
	}
	return person, i.returnedError
}

func (i *fakeIdentityProvider) AuthorizationURL(_ context.Context, state, nonce, verifier string) (string, error) {
	i.authorizationURLArguments = append(i.authorizationURLArguments, state, nonce, verifier)
	return "https://issuer.example/authorize?" + url.Values{"state": {state}}.Encode(), i.returnedError
}

func (i *fakeIdentityProvider) ExchangeCode(_ context.Context, code, nonce, verifier string) (string, error) {
	i.exchangeCodeArguments = append(i.exchangeCodeArguments, code, nonce, verifier)
	person, good := strings.CutPrefix(code, "code-of-")
	if !good && i.returnedError == nil {
		return "", actions.MarkErrorPermanent(errors.New("the provider rejects the code"))
	}
	return person, i.returnedError
}

type fakeLogouts struct{ ended sync.Map }

func (l *fakeLogouts) EndSession(_ context.Context, id string, _ time.Duration) error {
	l.ended.Store(id, true)
	return nil
}

func (l *fakeLogouts) HasSessionEnded(_ context.Context, id string) (bool, error) {
	_, hasEnded := l.ended.Load(id)
	return hasEnded, nil
}

// newLoginService returns a login service without TLS.
func newLoginService(at web.IdentityProvider) *web.LoginService {
	return &web.LoginService{
		IdentityProvider: at, ProviderSettingsID: "issuer", ExternalURL: "http://127.0.0.1", SessionDuration: time.Hour, Logouts: &fakeLogouts{},
		LoadCookieKey: func(context.Context) ([]byte, error) { return []byte(strings.Repeat("k", web.SecretKeyLength)), nil },
	}
}

// noRedirectTestBrowser stores cookies and doesn't follow redirects.
type noRedirectTestBrowser struct {
	http.Client
	baseURL string
}

func newBrowser(t *testing.T, base string) *noRedirectTestBrowser {
	t.Helper()
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &noRedirectTestBrowser{http.Client{Jar: jar, CheckRedirect: stay, Timeout: time.Minute}, base}
}

func (b *noRedirectTestBrowser) sendRequest(t *testing.T, method, path, body string, headers map[string]string) (*http.Response, string) {
	t.Helper()
	return testHTTPRequest{method: method, path: path, body: body, headers: headers}.sendWithClient(t, &b.Client, b.baseURL)
}

// beginLoginAndReturnState starts a login and returns its state.
func (b *noRedirectTestBrowser) beginLoginAndReturnState(t *testing.T, next string) string {
	t.Helper()
	response, text := b.sendRequest(t, "GET", web.LoginPath+"?next="+url.QueryEscape(next), "", nil)
	to, err := response.Location()
	if err != nil || to.Host != "issuer.example" {
		t.Fatalf("%d %s redirects to %v", response.StatusCode, text, to)
	}
	return to.Query().Get("state")
}

// openLoginCallbackURL opens the URL to which the provider redirects back.
func (b *noRedirectTestBrowser) openLoginCallbackURL(t *testing.T, state, code string) (*http.Response, string) {
	t.Helper()
	return b.sendRequest(t, "GET", web.LoginCallbackPath+"?"+url.Values{"state": {state}, "code": {code}}.Encode(), "", nil)
}

// cancelWatchOverAPI sends a request that needs an identity.
func (b *noRedirectTestBrowser) cancelWatchOverAPI(t *testing.T, headers map[string]string) (*http.Response, string) {
	t.Helper()
	return b.sendRequest(t, "POST", web.APIPathPrefix+"watches/checkout/cancel", `{"reason":"over"}`, headers)
}

// identifyOnlyAna only knows ana.
func identifyOnlyAna(p authority.IdentityProof) (string, error) {
	if p.Method == authority.AuthOIDC && p.Subject == "ana" {
		return "ana", nil
	}
	return "", fmt.Errorf("%s %w", p, authority.ErrIdentityNotProven)
}

func TestLoginLastsUntilItExpires(t *testing.T) {
	d, at, now := newDeskWithQuestion(), &fakeIdentityProvider{}, time.Now()
	base := startAPIServerAndReturnURL(t, d, func(c *web.APIAndPagesConfig) {
		c.LoginService, c.IdentifyPersonByProof, c.Now = newLoginService(at), identifyOnlyAna, func() time.Time { return now }
	})
	b := newBrowser(t, base)
	if response, text := b.cancelWatchOverAPI(t, nil); response.StatusCode != http.StatusUnauthorized || response.Header.Get("WWW-Authenticate") != `Bearer realm="bakewatch"` {
		t.Fatalf("before the login: %d %s %v", response.StatusCode, text, response.Header)
	}
	state := b.beginLoginAndReturnState(t, "/answer/x?y=z")
	response, text := b.openLoginCallbackURL(t, state, "code-of-ana")
	if response.StatusCode != http.StatusFound || response.Header.Get("Location") != "http://127.0.0.1/answer/x?y=z" {
		t.Fatalf("%d %s, redirect to %q", response.StatusCode, text, response.Header.Get("Location"))
	}
	if at.authorizationURLArguments[1] != at.exchangeCodeArguments[1] || at.authorizationURLArguments[2] != at.exchangeCodeArguments[2] || len(at.authorizationURLArguments[2]) < 43 || at.authorizationURLArguments[0] == at.authorizationURLArguments[1] {
		t.Errorf("login started with %q, code exchanged with %q", at.authorizationURLArguments, at.exchangeCodeArguments)
	}
	for _, cookie := range response.Cookies() {
		if !cookie.HttpOnly || cookie.SameSite != http.SameSiteLaxMode || cookie.Path != "/" || strings.Contains(cookie.Value, "ana") {
			t.Errorf("cookie %+v", cookie)
		}
	}
	if response, text := b.cancelWatchOverAPI(t, nil); response.StatusCode != http.StatusOK || d.copyRecordedCalls()[0] != `cancel checkout in "": over by oidc ana` {
		t.Fatalf("%d %s %q", response.StatusCode, text, d.copyRecordedCalls())
	}
	if _, text := b.sendRequest(t, "GET", web.LoginPath, "", nil); !strings.Contains(text, "You are logged in as ana") || !strings.Contains(text, `action="logout"`) {
		t.Error(text)
	}
	for _, headers := range []map[string]string{{"Sec-Fetch-Site": "cross-site"}, {"Sec-Fetch-Site": "same-site"}, {"Origin": "https://evil.example"}} {
		if response, text := b.cancelWatchOverAPI(t, headers); response.StatusCode != http.StatusForbidden {
			t.Errorf("request from another site (%v): %d %s", headers, response.StatusCode, text)
		}
	}
	if response, _ := b.sendRequest(t, "GET", web.LoginCallbackPath+"?state="+state+"&code=code-of-ana", "", nil); response.StatusCode != http.StatusUnauthorized {
		t.Errorf("reused login: %d", response.StatusCode)
	}
	now = now.Add(time.Hour)
	if response, text := b.cancelWatchOverAPI(t, nil); response.StatusCode != http.StatusUnauthorized || len(d.copyRecordedCalls()) != 1 {
		t.Errorf("after it expired: %d %s %q", response.StatusCode, text, d.copyRecordedCalls())
	}
}

func TestLogout(t *testing.T) {
	d := newDeskWithQuestion()
	b := newBrowser(t, startAPIServerAndReturnURL(t, d, func(c *web.APIAndPagesConfig) {
		c.LoginService, c.IdentifyPersonByProof = newLoginService(&fakeIdentityProvider{}), identifyOnlyAna
	}))
	b.openLoginCallbackURL(t, b.beginLoginAndReturnState(t, ""), "code-of-ana")
	if response, _ := b.sendRequest(t, "POST", web.LogoutPath, "", map[string]string{"Sec-Fetch-Site": "cross-site"}); response.StatusCode != http.StatusForbidden {
		t.Errorf("request from another site: %d", response.StatusCode)
	}
	if response, text := b.sendRequest(t, "POST", web.LogoutPath, "", nil); response.StatusCode != http.StatusOK || !strings.Contains(text, "logged out") {
		t.Errorf("%d %s", response.StatusCode, text)
	}
	if response, text := b.cancelWatchOverAPI(t, nil); response.StatusCode != http.StatusUnauthorized {
		t.Errorf("%d %s", response.StatusCode, text)
	}
}

func TestInvalidLoginCallbacksAreRejected(t *testing.T) {
	for name, test := range map[string]struct {
		login  func(*testing.T, *noRedirectTestBrowser) (*http.Response, string)
		status int
		says   string
	}{
		"another state": {func(t *testing.T, b *noRedirectTestBrowser) (*http.Response, string) {
			b.beginLoginAndReturnState(t, "")
			return b.openLoginCallbackURL(t, "other", "code-of-ana")
		}, 401, "started in another browser"},
		"no state": {func(t *testing.T, b *noRedirectTestBrowser) (*http.Response, string) {
			b.beginLoginAndReturnState(t, "")
			return b.openLoginCallbackURL(t, "", "code-of-ana")
		}, 401, "started in another browser"},
		"started in another browser": {func(t *testing.T, b *noRedirectTestBrowser) (*http.Response, string) {
			return b.openLoginCallbackURL(t, newBrowser(t, b.baseURL).beginLoginAndReturnState(t, ""), "code-of-ana")
		}, 401, "started in another browser"},
		"invalid code": {func(t *testing.T, b *noRedirectTestBrowser) (*http.Response, string) {
			return b.openLoginCallbackURL(t, b.beginLoginAndReturnState(t, ""), "stolen")
		}, 401, "rejects the code"},
		"no code": {func(t *testing.T, b *noRedirectTestBrowser) (*http.Response, string) {
			return b.openLoginCallbackURL(t, b.beginLoginAndReturnState(t, ""), "")
		}, 401, "sent no code"},
		"refused by the provider": {func(t *testing.T, b *noRedirectTestBrowser) (*http.Response, string) {
			return b.sendRequest(t, "GET", web.LoginCallbackPath+"?error=access_denied&error_description=%3Cb%3E&state="+b.beginLoginAndReturnState(t, ""), "", nil)
		}, 401, "access_denied &lt;b&gt;"},
		"unknown person": {func(t *testing.T, b *noRedirectTestBrowser) (*http.Response, string) {
			return b.openLoginCallbackURL(t, b.beginLoginAndReturnState(t, ""), "code-of-eve")
		}, 403, "oidc eve"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBrowser(t, startAPIServerAndReturnURL(t, newDeskWithQuestion(), func(c *web.APIAndPagesConfig) {
				c.LoginService, c.IdentifyPersonByProof = newLoginService(&fakeIdentityProvider{}), identifyOnlyAna
			}))
			response, text := test.login(t, b)
			if response.StatusCode != test.status || !strings.Contains(text, test.says) {
				t.Errorf("%d %s, want %d with %q", response.StatusCode, text, test.status, test.says)
			}
			if response, text := b.cancelWatchOverAPI(t, nil); response.StatusCode != http.StatusUnauthorized {
				t.Errorf("the browser is logged in: %d %s", response.StatusCode, text)
			}
		})
	}
}

func TestOnlyValidSessionCookiesAreAccepted(t *testing.T) {
	now := time.Now()
	at := func(change func(*web.LoginService)) *noRedirectTestBrowser {
		return newBrowser(t, startAPIServerAndReturnURL(t, newDeskWithQuestion(), func(c *web.APIAndPagesConfig) {
			c.LoginService, c.IdentifyPersonByProof, c.Now = newLoginService(&fakeIdentityProvider{}), identifyOnlyAna, func() time.Time { return now }
			change(c.LoginService)
		}))
	}
	own := at(func(*web.LoginService) {})
	state := own.beginLoginAndReturnState(t, "")
	here, err := url.Parse(own.baseURL)
	if err != nil {
		t.Fatal(err)
	}
	attempt := own.Jar.Cookies(here)[0].Value
	own.openLoginCallbackURL(t, state, "code-of-ana")
	session := own.Jar.Cookies(here)[0]
	for name, test := range map[string]struct {
		server *noRedirectTestBrowser
		value  string
		status int
	}{
		"another replica":               {at(func(*web.LoginService) {}), session.Value, 200},
		"cookie of a login in progress": {at(func(*web.LoginService) {}), attempt, 401},
		"changed":                       {at(func(*web.LoginService) {}), "AAAAAAAA" + session.Value[8:], 401},
		"truncated":                     {at(func(*web.LoginService) {}), session.Value[:20], 401},
		"empty":                         {at(func(*web.LoginService) {}), "", 401},
		"too long":                      {at(func(*web.LoginService) {}), session.Value + strings.Repeat("A", 5000), 401},
		"another provider":              {at(func(l *web.LoginService) { l.ProviderSettingsID = "other" }), session.Value, 401},
		"another key": {at(func(l *web.LoginService) {
			l.LoadCookieKey = func(context.Context) ([]byte, error) { return []byte(strings.Repeat("o", web.SecretKeyLength)), nil }
		}), session.Value, 401},
		"no key yet": {at(func(l *web.LoginService) {
			l.LoadCookieKey = func(context.Context) ([]byte, error) { return nil, watcher.ErrNotActive }
		}), session.Value, 503},
	} {
		t.Run(name, func(t *testing.T) {
			if response, text := test.server.cancelWatchOverAPI(t, map[string]string{"Cookie": session.Name + "=" + test.value}); response.StatusCode != test.status {
				t.Errorf("%d %s, want %d", response.StatusCode, text, test.status)
			}
		})
	}
}

func TestLoginOnlyRedirectsToThisServer(t *testing.T) {
	for next, want := range map[string]string{
		"/answer/x": "/answer/x", "": "/login", "https://evil.example/": "/login", "//evil.example/": "/login", "/\\evil.example": "/login",
		"/%2f/evil.example": "/login", "evil": "/login", "javascript:alert(1)": "/login", "/x\r\nSet-Cookie: a=b": "/login", "@evil.example": "/login",
		"/" + strings.Repeat("x", 600): "/login",
	} {
		b := newBrowser(t, startAPIServerAndReturnURL(t, newDeskWithQuestion(), func(c *web.APIAndPagesConfig) {
			c.LoginService, c.IdentifyPersonByProof = newLoginService(&fakeIdentityProvider{}), identifyOnlyAna
		}))
		response, _ := b.openLoginCallbackURL(t, b.beginLoginAndReturnState(t, next), "code-of-ana")
		if to := response.Header.Get("Location"); to != "http://127.0.0.1"+want {
			t.Errorf("%q redirects to %q", next, to)
		}
		again, _ := b.sendRequest(t, "GET", web.LoginPath+"?next="+url.QueryEscape(next), "", nil) // logged in already
		if to := again.Header.Get("Location"); (to == "") != (want == "/login") || to != "" && to != "http://127.0.0.1"+want {
			t.Errorf("when logged in, %q redirects to %q", next, to)
		}
	}
}

func TestTokensAndPasswords(t *testing.T) {
	file := writeBasicAuthWebConfigFile(t)
	away := &fakeIdentityProvider{returnedError: actions.MarkErrorSafeToRetry(errors.New("connection refused"))}
	for name, test := range map[string]struct {
		file    string
		at      *fakeIdentityProvider
		headers map[string]string
		user    string
		acts    int // status of a request that needs an identity
		reads   int // status of a read-only request
	}{
		"token":                                            {"", &fakeIdentityProvider{}, map[string]string{"Authorization": "Bearer token-of-ana"}, "", 200, 200},
		"token with a lower-case scheme":                   {"", &fakeIdentityProvider{}, map[string]string{"Authorization": "bearer token-of-ana"}, "", 200, 200},
		"token, passwords configured":                      {file, &fakeIdentityProvider{}, map[string]string{"Authorization": "Bearer token-of-ana"}, "", 200, 200},
		"invalid token":                                    {"", &fakeIdentityProvider{}, map[string]string{"Authorization": "Bearer nonsense"}, "", 401, 401},
		"invalid token, passwords configured":              {file, &fakeIdentityProvider{}, map[string]string{"Authorization": "Bearer nonsense"}, "", 401, 401},
		"token of an unknown person":                       {"", &fakeIdentityProvider{}, map[string]string{"Authorization": "Bearer token-of-eve"}, "", 403, 403},
		"token of an unknown person, passwords configured": {file, &fakeIdentityProvider{}, map[string]string{"Authorization": "Bearer token-of-eve"}, "", 403, 403},
		"no credentials":                                   {"", &fakeIdentityProvider{}, nil, "", 401, 401},
		"no credentials, passwords configured":             {file, &fakeIdentityProvider{}, nil, "", 401, 401},
		"password":                                         {file, &fakeIdentityProvider{}, nil, "secret", 200, 200},
		"wrong password":                                   {file, &fakeIdentityProvider{}, nil, "guess", 401, 401},
		"claimed name":                                     {"", &fakeIdentityProvider{}, claimedNameBenHeaders, "", 401, 401},
		"token, provider down":                             {"", away, map[string]string{"Authorization": "Bearer token-of-ana"}, "", 503, 503},
		"password, provider down":                          {file, away, nil, "secret", 200, 200},
		"token in the query":                               {"", &fakeIdentityProvider{}, map[string]string{"X-Query": "access_token=token-of-ana"}, "", 401, 401},
		"token from another site":                          {"", &fakeIdentityProvider{}, map[string]string{"Authorization": "Bearer token-of-ana", "Sec-Fetch-Site": "cross-site"}, "", 403, 200},
		"another scheme":                                   {"", &fakeIdentityProvider{}, map[string]string{"Authorization": "Digest token-of-ana"}, "", 401, 401},
	} {
		t.Run(name, func(t *testing.T) {
			base := startAPIServerAndReturnURL(t, newDeskWithQuestion(), func(c *web.APIAndPagesConfig) {
				c.LoginService, c.WebConfigFile, c.TrustNamesFromLocalhost = newLoginService(test.at), test.file, true
				c.IdentifyPersonByProof = func(p authority.IdentityProof) (string, error) {
					if p.Method == authority.AuthBasic {
						return p.Subject, nil
					}
					return identifyOnlyAna(p)
				}
			})
			query := ""
			if q := test.headers["X-Query"]; q != "" {
				query = "?" + q
			}
			acts := testHTTPRequest{method: "POST", path: web.APIPathPrefix + "watches/checkout/cancel" + query, body: `{"reason":"over"}`, headers: test.headers, passwordOfAna: test.user}
			if response, text := acts.send(t, base); response.StatusCode != test.acts {
				t.Errorf("%d %s, want %d", response.StatusCode, text, test.acts)
			}
			reads := testHTTPRequest{method: "GET", path: web.APIPathPrefix + "watches" + query, headers: test.headers, passwordOfAna: test.user}
			if response, text := reads.send(t, base); response.StatusCode != test.reads {
				t.Errorf("read: %d %s, want %d", response.StatusCode, text, test.reads)
			}
		})
	}
}

func TestLoginWhileTheProviderIsDown(t *testing.T) {
	at := &fakeIdentityProvider{returnedError: actions.MarkErrorSafeToRetry(errors.New("connection refused"))}
	b := newBrowser(t, startAPIServerAndReturnURL(t, newDeskWithQuestion(), func(c *web.APIAndPagesConfig) {
		c.LoginService, c.IdentifyPersonByProof = newLoginService(at), identifyOnlyAna
	}))
	if response, text := b.sendRequest(t, "GET", web.LoginPath, "", nil); response.StatusCode != http.StatusServiceUnavailable || !strings.Contains(text, "Login unavailable") {
		t.Errorf("%d %s", response.StatusCode, text)
	}
	at.returnedError = nil
	if response, text := b.openLoginCallbackURL(t, b.beginLoginAndReturnState(t, ""), "code-of-ana"); response.StatusCode != http.StatusFound {
		t.Errorf("when it is back: %d %s", response.StatusCode, text)
	}
}

func TestQuestionPage(t *testing.T) {
	d := newDeskWithQuestion()
	b := newBrowser(t, startAPIServerAndReturnURL(t, d, func(c *web.APIAndPagesConfig) {
		c.LoginService, c.IdentifyPersonByProof = newLoginService(&fakeIdentityProvider{}), identifyOnlyAna
	}))
	votes := func(form string, headers map[string]string) (*http.Response, string) {
		t.Helper()
		sent := map[string]string{"Content-Type": "application/x-www-form-urlencoded"}
		maps.Copy(sent, headers)
		return b.sendRequest(t, "POST", dashboard.WatchPathPrefix+"20", form, sent)
	}
	if response, text := b.sendRequest(t, "GET", dashboard.WatchPathPrefix+"20", "", nil); response.Header.Get("Location") != "http://127.0.0.1/login?next=%2Fwatches%2F20" {
		t.Errorf("GET without a login: %d %s", response.StatusCode, text)
	}
	if response, text := votes("question=23&choice=keep", nil); response.StatusCode != http.StatusUnauthorized || len(d.copyRecordedCalls()) > 0 {
		t.Errorf("POST without a login: %d %s %q", response.StatusCode, text, d.copyRecordedCalls())
	}
	response, _ := b.openLoginCallbackURL(t, b.beginLoginAndReturnState(t, dashboard.WatchPathPrefix+"20"), "code-of-ana")
	if to := response.Header.Get("Location"); to != "http://127.0.0.1/watches/20" {
		t.Fatalf("redirects to %q", to)
	}
	if _, text := b.sendRequest(t, "GET", dashboard.WatchPathPrefix+"20", "", nil); !strings.Contains(text, `name="question" value="23"`) || !strings.Contains(text, `value="keep"`) || !strings.Contains(text, ">ana</a>") {
		t.Error(text)
	}
	for form, status := range map[string]int{"choice=keep": 400, "question=x&choice=keep": 400, "question=23&choice=explode": 400, "question=23&choice=withdraw": 400, strings.Repeat("x", 20<<10): 400} {
		if response, text := votes(form, nil); response.StatusCode != status {
			t.Errorf("%.40q: %d %s", form, response.StatusCode, text)
		}
	}
	if response, _ := votes("question=23&choice=keep", map[string]string{"Sec-Fetch-Site": "same-site"}); response.StatusCode != http.StatusForbidden || len(d.copyRecordedCalls()) > 0 {
		t.Fatalf("request from another site: %d %q", response.StatusCode, d.copyRecordedCalls())
	}
	if response, text := votes("question=23&choice=keep", nil); response.StatusCode != http.StatusOK || !slices.Equal(d.copyRecordedCalls(), []string{`answer 20 23 keep "" by oidc ana`}) || !strings.Contains(text, "You voted to keep") {
		t.Errorf("%d %s %q", response.StatusCode, text, d.copyRecordedCalls())
	}
	d.returnedView.Question, d.returnedView.Phase = nil, watcher.PhaseBaking
	if _, text := b.sendRequest(t, "GET", dashboard.WatchPathPrefix+"20", "", nil); !strings.Contains(text, "checkout 2.4.0") || strings.Contains(text, "<button") {
		t.Error(text)
	}
}

func TestCookiesAreSecureWithHTTPS(t *testing.T) {
	for external, secure := range map[string]bool{"https://bakewatch.example": true, "HTTPS://bakewatch.example": true, "http://127.0.0.1": false} {
		base := startAPIServerAndReturnURL(t, newDeskWithQuestion(), func(c *web.APIAndPagesConfig) {
			c.LoginService, c.IdentifyPersonByProof = newLoginService(&fakeIdentityProvider{}), identifyOnlyAna
			c.LoginService.ExternalURL = external
		})
		response, text := testHTTPRequest{method: "GET", path: web.LoginPath}.send(t, base)
		cookies := response.Cookies()
		if len(cookies) != 1 {
			t.Fatalf("%s: %d %s", external, response.StatusCode, text)
		}
		if c := cookies[0]; c.Secure != secure || strings.HasPrefix(c.Name, "__Host-") != secure || c.Domain != "" {
			t.Errorf("%s: %+v", external, c)
		}
	}
}

func TestPagesHideInternalErrors(t *testing.T) {
	var log strings.Builder
	base := startAPIServerAndReturnURL(t, newDeskWithQuestion(), func(c *web.APIAndPagesConfig) {
		c.LoginService, c.IdentifyPersonByProof, c.Log = newLoginService(&fakeIdentityProvider{}), identifyOnlyAna, slog.New(slog.NewTextHandler(&log, nil))
		c.LoginService.LoadCookieKey = func(context.Context) ([]byte, error) { return nil, errors.New("open /etc/bakewatch/inside: denied") }
		c.LoadLinkSigner = func(context.Context) (*web.LinkSigner, error) {
			return nil, errors.New("open /etc/bakewatch/inside: denied")
		}
	})
	for _, path := range []string{web.LoginPath, web.AnswerLinkPathPrefix + "x"} {
		log.Reset()
		response, text := testHTTPRequest{method: "GET", path: path}.send(t, base)
		if response.StatusCode != http.StatusInternalServerError || strings.Contains(text, "inside") || !strings.Contains(text, "log") {
			t.Errorf("%s: %d %s", path, response.StatusCode, text)
		}
		if !strings.Contains(log.String(), "inside") {
			t.Errorf("%s: log %q", path, log.String())
		}
	}
}
