package prometheus_test

import (
	"bytes"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/common/config"

	"github.com/bakewatch/bakewatch/integrations/prometheus"
	"github.com/bakewatch/bakewatch/rules"
)

const testPassword = "hunter2-swordfish"

func writeCertificateFile(t *testing.T, server *httptest.Server) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "ca.pem")
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func newAuthenticatingHandler(isAuthenticated func(*http.Request) bool) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !isAuthenticated(r) {
			http.Error(w, "unauthorized", http.StatusUnauthorized)
			return
		}
		newSuccessHandler("vector", singleSeriesResultListJSON, "")(w, r)
	}
}

func TestTLSAndAuthentication(t *testing.T) {
	tokens := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if id, password, ok := r.BasicAuth(); !ok || id != "bakewatch" || password != testPassword {
			http.Error(w, "no", http.StatusUnauthorized)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"access_token":"of-the-hour","token_type":"Bearer"}`)
	}))
	t.Cleanup(tokens.Close)
	passwordFile := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(passwordFile, []byte("\ufeff"+testPassword+"\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	byPassword := func(r *http.Request) bool {
		user, password, ok := r.BasicAuth()
		return ok && user == "ana" && password == testPassword
	}
	byBearer := func(r *http.Request) bool { return r.Header.Get("Authorization") == "Bearer of-the-hour" }
	byTenant := func(r *http.Request) bool { return r.Header.Get("X-Scope-Orgid") == "shop" }
	for name, test := range map[string]struct {
		client          config.HTTPClientConfig
		user            *url.Userinfo
		isAuthenticated func(*http.Request) bool
	}{
		"basic auth":             {config.HTTPClientConfig{BasicAuth: &config.BasicAuth{Username: "ana", Password: testPassword}}, nil, byPassword},
		"basic auth from a file": {config.HTTPClientConfig{BasicAuth: &config.BasicAuth{Username: "ana", PasswordFile: passwordFile}}, nil, byPassword},
		"a user in the URL":      {config.HTTPClientConfig{}, url.UserPassword("ana", testPassword), byPassword},
		"a bearer token":         {config.HTTPClientConfig{Authorization: &config.Authorization{Credentials: "of-the-hour"}}, nil, byBearer},
		"OAuth2":                 {config.HTTPClientConfig{OAuth2: &config.OAuth2{ClientID: "bakewatch", ClientSecret: testPassword, TokenURL: tokens.URL}}, nil, byBearer},
		"a tenant header": {config.HTTPClientConfig{HTTPHeaders: &config.Headers{Headers: map[string]config.Header{
			"X-Scope-OrgID": {Values: []string{"shop"}},
		}}}, nil, byTenant},
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewTLSServer(newAuthenticatingHandler(test.isAuthenticated))
			t.Cleanup(server.Close)
			test.client.TLSConfig.CAFile = writeCertificateFile(t, server)
			address, _ := url.Parse(server.URL)
			address.User = test.user
			if got := queryUpMetric(t, newSampler(t, prometheus.Config{URL: address.String(), HTTPClientConfig: test.client})); got.Err != nil {
				t.Fatal(got.Err)
			}
			unauthenticated := config.HTTPClientConfig{TLSConfig: test.client.TLSConfig}
			assertFailure(t, queryUpMetric(t, newSampler(t, prometheus.Config{URL: server.URL, HTTPClientConfig: unauthenticated})), rules.QueryServerUnreachable, "401")
		})
	}
}

func TestUnknownCertificateIsUnreachable(t *testing.T) {
	server := httptest.NewUnstartedServer(newSuccessHandler("vector", singleSeriesResultListJSON, ""))
	server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, 0)
	server.StartTLS()
	t.Cleanup(server.Close)
	assertFailure(t, queryUpMetric(t, newSampler(t, prometheus.Config{URL: server.URL})), rules.QueryServerUnreachable, "certificate")
}

func TestErrorsAndLogsContainNoSecrets(t *testing.T) {
	echoHeaders := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		newAPIErrorHandler(400, "bad_data", fmt.Sprint(r.Header.Get("X-Key"), " ", r.Header))(w, r)
	})
	running, stopped := httptest.NewServer(echoHeaders), httptest.NewServer(echoHeaders)
	t.Cleanup(running.Close)
	stopped.Close()
	headers := config.HTTPClientConfig{HTTPHeaders: &config.Headers{Headers: map[string]config.Header{
		"X-Key": {Secrets: []config.Secret{testPassword}},
	}}}
	for name, address := range map[string]string{"a server that returns it": running.URL, "a stopped server": stopped.URL} {
		for kind, cfg := range map[string]prometheus.Config{
			"in a header":                  {URL: address, HTTPClientConfig: headers},
			"in the URL":                   {URL: strings.Replace(address, "://", "://ana:"+testPassword+"@", 1)},
			"in the parameters of the URL": {URL: address + "?token=" + testPassword},
		} {
			t.Run(name+", "+kind, func(t *testing.T) {
				var log bytes.Buffer
				cfg.Log = slog.New(slog.NewTextHandler(&log, nil))
				source, err := prometheus.NewSource("main", cfg)
				if err != nil {
					t.Fatal(err)
				}
				s, err := prometheus.NewSampler(nil, source)
				if err != nil {
					t.Fatal(err)
				}
				for range 7 { // until queries are paused
					got := s.QueryInstant(t.Context(), time.Now(), []rules.Query{newQuery("up")})[0]
					if got.Err == nil {
						t.Fatal("got no error")
					}
					shown := fmt.Sprintf("%v %+v %s %v %+v %v %s", got.Err, got.Err, got.Err, source, source, cfg, log.String())
					coded := base64.StdEncoding.EncodeToString([]byte("ana:" + testPassword))
					if strings.Contains(shown, testPassword) || strings.Contains(shown, coded) || strings.Contains(shown, "token=") {
						t.Fatalf("found the secret in %s", shown)
					}
				}
			})
		}
	}
}

func TestSecretsAreRemovedBeforeShortening(t *testing.T) {
	server := newFakeServerTransport(newAPIErrorHandler(400, "bad_data", strings.Repeat(testPassword+" ", 20)))
	s := newSampler(t, prometheus.Config{URL: "http://fake?token=" + testPassword, TransportOverride: server})
	got := queryUpMetric(t, s)
	assertFailure(t, got, rules.QueryInvalid, "<secret>")
	if strings.Contains(got.Err.Error(), testPassword[:4]) {
		t.Fatalf("found a part of the secret in %v", got.Err)
	}
}

func TestInvalidConfigIsRefused(t *testing.T) {
	basic := config.HTTPClientConfig{BasicAuth: &config.BasicAuth{Username: "ana", Password: testPassword}}
	both := basic
	both.BearerToken = testPassword
	for name, test := range map[string]struct {
		cfg  prometheus.Config
		want string
	}{
		"no URL":                      {prometheus.Config{}, "http://host:port"},
		"a file URL":                  {prometheus.Config{URL: "file:///etc/passwd"}, `scheme "file"`},
		"an invalid URL":              {prometheus.Config{URL: "http://ana:" + testPassword + "@ho st\x7f"}, "not a valid URL"},
		"two users":                   {prometheus.Config{URL: "http://ana:" + testPassword + "@host", HTTPClientConfig: basic}, "remove one"},
		"two kinds of authentication": {prometheus.Config{URL: "http://host", HTTPClientConfig: both}, "at most one"},
		"a missing CA":                {prometheus.Config{URL: "https://host", HTTPClientConfig: config.HTTPClientConfig{TLSConfig: config.TLSConfig{CAFile: "none.pem"}}}, "none.pem"},
		"a negative timeout":          {prometheus.Config{URL: "http://host", QueryTimeout: -1}, "negative"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := prometheus.NewSource("eu", test.cfg)
			if err == nil || !strings.Contains(err.Error(), test.want) || !strings.Contains(err.Error(), `prometheus "eu"`) {
				t.Fatalf("got %v, want an error with %q", err, test.want)
			}
			if strings.Contains(err.Error(), testPassword) {
				t.Fatalf("found the secret in %v", err)
			}
		})
	}
}
