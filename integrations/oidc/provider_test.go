package oidc_test

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/oidc"
	"github.com/bakewatch/bakewatch/integrations/oidc/oidctest"
	"github.com/bakewatch/bakewatch/rules"
)

const redirectURL = "https://bakewatch.example/callback"

var testUserAna = oidctest.User{Subject: "4711", Email: "Ana@Example.com", EmailVerified: true}

// newFakeProviderAndClient returns a fake provider and a client for it.
func newFakeProviderAndClient(t *testing.T, change func(*oidc.Options)) (*oidctest.FakeProvider, *oidc.Provider) {
	t.Helper()
	at := oidctest.StartFakeProvider(t, redirectURL)
	options := oidc.DefaultOptions()
	options.Issuer, options.ClientID = at.Issuer(), at.ClientID
	options.ClientSecretFile = filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(options.ClientSecretFile, []byte(at.ClientSecret+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	change(options)
	if err := options.Check(); err != nil {
		t.Fatal(err)
	}
	client, err := options.NewProvider(redirectURL)
	if err != nil {
		t.Fatal(err)
	}
	return at, client
}

func withDefaultOptions(*oidc.Options)   {}
func withEmailAsSubject(o *oidc.Options) { o.SubjectClaim = "email" }

func hasErrorClass(err error, class actions.ErrorClass) bool {
	var of *actions.Error
	return errors.As(err, &of) && of.Class == class
}

func TestVerifyBearerToken(t *testing.T) {
	withAudiences := func(o *oidc.Options) { o.BearerTokenAudiences = []string{"api", "bakewatch"} }
	for name, test := range map[string]struct {
		options func(*oidc.Options)
		change  func(jwt.MapClaims)
		subject string // empty: the token is rejected
		says    string
	}{
		"sub":                 {withDefaultOptions, func(jwt.MapClaims) {}, "4711", ""},
		"email":               {withEmailAsSubject, func(jwt.MapClaims) {}, "ana@example.com", ""},
		"several audiences":   {withDefaultOptions, func(c jwt.MapClaims) { c["aud"] = []string{"other", c["aud"].(string)} }, "4711", ""}, //nolint:forcetypeassert // the tests wrote it
		"configured audience": {withAudiences, func(c jwt.MapClaims) { c["aud"] = "bakewatch" }, "4711", ""},
		"client_id, with other audiences configured": {withAudiences, func(jwt.MapClaims) {}, "", "audience"},
		"another audience":                           {withDefaultOptions, func(c jwt.MapClaims) { c["aud"] = "other" }, "", "audience"},
		"no audience":                                {withDefaultOptions, func(c jwt.MapClaims) { delete(c, "aud") }, "", "audience"},
		"another issuer":                             {withDefaultOptions, func(c jwt.MapClaims) { c["iss"] = "https://evil.example" }, "", "different provider"},
		"expired":                                    {withDefaultOptions, func(c jwt.MapClaims) { c["exp"] = time.Now().Add(-time.Second).Unix() }, "", "expired"},
		"no expiry":                                  {withDefaultOptions, func(c jwt.MapClaims) { delete(c, "exp") }, "", "expired"},
		"not valid yet":                              {withDefaultOptions, func(c jwt.MapClaims) { c["nbf"] = time.Now().Add(time.Hour).Unix() }, "", "nbf"},
		"no sub":                                     {withDefaultOptions, func(c jwt.MapClaims) { delete(c, "sub") }, "", `no claim "sub"`},
		"unverified email":                           {withEmailAsSubject, func(c jwt.MapClaims) { c["email_verified"] = false }, "", "hasn't verified"},
		"no email_verified":                          {withEmailAsSubject, func(c jwt.MapClaims) { delete(c, "email_verified") }, "", "hasn't verified"},
		"email_verified as a string":                 {withEmailAsSubject, func(c jwt.MapClaims) { c["email_verified"] = "true" }, "", "can't read"},
		"no email":                                   {withEmailAsSubject, func(c jwt.MapClaims) { delete(c, "email") }, "", `no claim "email": the provider must`},
		"email with a Kelvin sign instead of a K": {withEmailAsSubject, func(c jwt.MapClaims) { c["email"] = "\u212Aim@example.com" }, "\u212Aim@example.com", ""},
	} {
		t.Run(name, func(t *testing.T) {
			at, client := newFakeProviderAndClient(t, test.options)
			claims := at.NewClaims(testUserAna)
			test.change(claims)
			subject, err := client.VerifyBearerToken(t.Context(), at.SignToken(t, claims))
			if test.subject != "" {
				if err != nil || subject != test.subject {
					t.Fatalf("%q, %v", subject, err)
				}
				return
			}
			if subject != "" || !hasErrorClass(err, actions.ErrorClassPermanent) || !strings.Contains(err.Error(), test.says) {
				t.Errorf("%q, %v, want %q", subject, err, test.says)
			}
		})
	}
}

func TestForgedTokensAreRejectedWithoutFloodingTheProvider(t *testing.T) {
	at, client := newFakeProviderAndClient(t, withDefaultOptions)
	for name, token := range at.NewForgedTokensByDefect(t, at.NewClaims(testUserAna)) {
		if subject, err := client.VerifyBearerToken(t.Context(), token); subject != "" || err == nil || strings.Contains(err.Error(), at.ClientSecret) {
			t.Errorf("%s: %q, %v", name, subject, err)
		}
	}
	var last error
	for range 50 {
		_, last = client.VerifyBearerToken(t.Context(), at.NewForgedTokensByDefect(t, at.NewClaims(testUserAna))["signed with an unknown key"])
		if hasErrorClass(last, actions.ErrorClassSafeToRetry) {
			break
		}
	}
	if !hasErrorClass(last, actions.ErrorClassSafeToRetry) || at.KeyFetchCount() > 10 {
		t.Errorf("%v; the keys were fetched %d times", last, at.KeyFetchCount())
	}
	if subject, err := client.VerifyBearerToken(t.Context(), at.SignToken(t, at.NewClaims(testUserAna))); subject != "4711" || err != nil {
		t.Errorf("valid token: %q, %v", subject, err)
	}
}

func TestBrowserLogin(t *testing.T) {
	at, client := newFakeProviderAndClient(t, withEmailAsSubject)
	address, err := client.AuthorizationURL(t.Context(), "a-state", "a-nonce", pkceVerifier)
	if err != nil {
		t.Fatal(err)
	}
	back := at.LogInAndGetRedirectURL(t, address, testUserAna)
	if back.Query().Get("state") != "a-state" || !strings.HasPrefix(back.String(), redirectURL+"?") {
		t.Fatal(back)
	}
	code := back.Query().Get("code")
	subject, err := client.ExchangeCode(t.Context(), code, "a-nonce", pkceVerifier)
	if err != nil || subject != "ana@example.com" {
		t.Fatalf("%q, %v", subject, err)
	}
	if subject, err := client.ExchangeCode(t.Context(), code, "a-nonce", pkceVerifier); !hasErrorClass(err, actions.ErrorClassPermanent) {
		t.Errorf("reused code: %q, %v", subject, err)
	}
}

var pkceVerifier = strings.Repeat("v", 43)

func TestInvalidLoginsAreRejected(t *testing.T) {
	for name, test := range map[string]struct {
		nonce, verifier string
		user            oidctest.User
		code            string
	}{
		"another nonce":    {"other", pkceVerifier, testUserAna, ""},
		"no nonce":         {"", pkceVerifier, testUserAna, ""},
		"another verifier": {"a-nonce", strings.Repeat("w", 43), testUserAna, ""},
		"unknown code":     {"a-nonce", pkceVerifier, testUserAna, "made-up"},
		"unverified email": {"a-nonce", pkceVerifier, oidctest.User{Subject: "9", Email: "ana@example.com"}, ""},
		"no email":         {"a-nonce", pkceVerifier, oidctest.User{Subject: "9", EmailVerified: true}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			at, client := newFakeProviderAndClient(t, withEmailAsSubject)
			address, err := client.AuthorizationURL(t.Context(), "a-state", "a-nonce", pkceVerifier)
			if err != nil {
				t.Fatal(err)
			}
			code := at.LogInAndGetRedirectURL(t, address, test.user).Query().Get("code")
			if test.code != "" {
				code = test.code
			}
			if subject, err := client.ExchangeCode(t.Context(), code, test.nonce, test.verifier); subject != "" || !hasErrorClass(err, actions.ErrorClassPermanent) {
				t.Errorf("%q, %v", subject, err)
			}
		})
	}
}

func TestLoginWithoutEmailAdvisesTheScopeOnlyIfItWasNotRequested(t *testing.T) {
	for name, test := range map[string]struct {
		scopes       []string
		advisesScope bool
	}{
		"by default":   {nil, false},
		"listed":       {[]string{"profile", "email"}, false},
		"other scopes": {[]string{"profile"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			at, client := newFakeProviderAndClient(t, func(o *oidc.Options) { o.SubjectClaim, o.Scopes = "email", test.scopes })
			address, err := client.AuthorizationURL(t.Context(), "a-state", "a-nonce", pkceVerifier)
			if err != nil {
				t.Fatal(err)
			}
			code := at.LogInAndGetRedirectURL(t, address, oidctest.User{Subject: "9"}).Query().Get("code")
			_, err = client.ExchangeCode(t.Context(), code, "a-nonce", pkceVerifier)
			if err == nil || !strings.Contains(err.Error(), "must put the claim into the ID token") || strings.Contains(err.Error(), "add the scope") != test.advisesScope {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestErrorsAreRetryableWhileTheProviderIsDown(t *testing.T) {
	at, client := newFakeProviderAndClient(t, withDefaultOptions)
	at.SetDown(true)
	_, err := client.AuthorizationURL(t.Context(), "s", "n", pkceVerifier)
	if !hasErrorClass(err, actions.ErrorClassSafeToRetry) || !strings.Contains(err.Error(), at.Issuer()) {
		t.Fatal(err)
	}
	at.SetDown(false)
	again, late := time.NewTicker(100*time.Millisecond), time.After(20*time.Second)
	defer again.Stop()
	for err = client.CheckMetadataAvailable(t.Context()); err != nil; err = client.CheckMetadataAvailable(t.Context()) {
		select {
		case <-again.C:
		case <-late:
			t.Fatal(err)
		}
	}
	token := at.SignToken(t, at.NewClaims(testUserAna))
	at.SetDown(true)
	if _, err := client.VerifyBearerToken(t.Context(), token); !hasErrorClass(err, actions.ErrorClassSafeToRetry) {
		t.Errorf("verify a token: %v", err)
	}
	if _, err := client.ExchangeCode(t.Context(), "code", "n", pkceVerifier); !hasErrorClass(err, actions.ErrorClassSafeToRetry) {
		t.Errorf("exchange a code: %v", err)
	}
}

func TestUnencryptedURLsInTheMetadataAreRejected(t *testing.T) {
	good := oidctest.StartFakeProvider(t, redirectURL)
	for _, key := range []string{"jwks_uri", "authorization_endpoint", "token_endpoint"} {
		t.Run(key, func(t *testing.T) {
			mux := http.NewServeMux()
			server := httptest.NewServer(mux)
			defer server.Close()
			mux.HandleFunc("/.well-known/openid-configuration", func(w http.ResponseWriter, _ *http.Request) {
				metadata := map[string]string{
					"issuer": server.URL, "jwks_uri": good.JWKSEndpoint(), "authorization_endpoint": good.AuthorizationEndpoint(), "token_endpoint": good.TokenEndpoint(),
				}
				metadata[key] = "http://192.0.2.1/"
				w.Header().Set("Content-Type", "application/json")
				_ = json.NewEncoder(w).Encode(metadata)
			})
			options := oidc.DefaultOptions()
			options.Issuer, options.ClientID = server.URL, "bakewatch"
			client, err := options.NewProvider(redirectURL)
			if err != nil {
				t.Fatal(err)
			}
			claims := good.NewClaims(testUserAna)
			claims["iss"], claims["aud"] = server.URL, "bakewatch"
			_, authorizeErr := client.AuthorizationURL(t.Context(), "s", "n", pkceVerifier)
			_, exchangeErr := client.ExchangeCode(t.Context(), "code", "n", pkceVerifier)
			_, verifyErr := client.VerifyBearerToken(t.Context(), good.SignToken(t, claims))
			err = map[string]error{"jwks_uri": verifyErr, "authorization_endpoint": authorizeErr, "token_endpoint": exchangeErr}[key]
			if err == nil || !strings.Contains(err.Error(), "must use https") {
				t.Errorf("%v", err)
			}
			if key != "jwks_uri" && verifyErr != nil {
				t.Errorf("valid token: %v", verifyErr)
			}
		})
	}
}

func TestHangingProviderRespectsTheCallersDeadline(t *testing.T) {
	asked, hang := make(chan struct{}, 10), make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		asked <- struct{}{}
		<-hang
	}))
	defer server.Close()
	defer close(hang)
	options := oidc.DefaultOptions()
	options.Issuer, options.ClientID = server.URL, "bakewatch"
	options.Timeout = rules.Duration(time.Minute) // longer than the test waits
	client, err := options.NewProvider(redirectURL)
	if err != nil {
		t.Fatal(err)
	}
	waits := func() <-chan error {
		ended := make(chan error, 1)
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		go func() {
			defer cancel()
			ended <- client.CheckMetadataAvailable(ctx)
		}()
		return ended
	}
	first := waits()
	<-asked
	for name, ended := range map[string]<-chan error{"first caller": first, "second caller": waits()} {
		select {
		case err := <-ended:
			if !hasErrorClass(err, actions.ErrorClassSafeToRetry) {
				t.Errorf("%s: %v", name, err)
			}
		case <-time.After(30 * time.Second):
			t.Errorf("%s is still waiting", name)
		}
	}
	if len(asked) > 0 {
		t.Error("a second request was sent while the first one hangs")
	}
}
