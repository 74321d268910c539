package web_test

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/web"
)

func TestOnlySelfAuthenticatedHandlersNeedNoPassword(t *testing.T) {
	links, err := web.NewLinkSigner([]byte(strings.Repeat("k", web.SecretKeyLength)), "")
	if err != nil {
		t.Fatal(err)
	}
	cfg := web.APIAndPagesConfig{
		LocalDeskIfActiveReplica: newFuncReturningFakeDesk(newDeskWithQuestion()), IdentifyPersonByProof: func(p authority.IdentityProof) (string, error) { return p.Subject, nil }, WebConfigFile: writeBasicAuthWebConfigFile(t),
		Dashboard: newDashboardOfFakeDesk(newDeskWithQuestion()), LoadLinkSigner: func(context.Context) (*web.LinkSigner, error) { return links, nil }, LoginService: newLoginService(&fakeIdentityProvider{}),
	}
	const mounted = 299 // an otherwise unused status
	reached := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(mounted) })
	base := startServerAndReturnURL(t, func(c *web.ServerConfig) {
		c.MountedHandlers, c.WebConfigFile = web.NewAPIAndPageHandlers(cfg), cfg.WebConfigFile
		c.MountedHandlers.SelfAuthenticatingHandlers["POST /api/v1/slack/actions"] = reached
		c.MountedHandlers.PasswordProtectedHandlers["/prometheus/"] = reached
	})
	for _, test := range []struct {
		method, path string
		open         bool
	}{
		{"POST", "/api/v1/slack/actions", true},
		{"GET", web.AnswerLinkPathPrefix + "token", true},
		{"POST", web.AnswerLinkPathPrefix + "token", true},
		{"GET", web.LoginPath, true},
		{"GET", web.LoginCallbackPath, true},
		{"POST", web.LogoutPath, true},
		{"GET", "/assets/all.css", true},

		{"GET", "/watches/20?password", false},
		{"POST", "/watches/20?password", false},
		{"GET", "/metrics", false},
		{"GET", "/-/healthy", false},
		{"GET", "/-/ready", false},
		{"POST", "/-/reload", false},
		{"PUT", "/-/reload", false},
		{"GET", "/prometheus/api/v1/query", false},
		{"GET", web.APIPathPrefix + "openapi.json", false},
		{"GET", web.APIPathPrefix + "watches", false},
		{"GET", web.APIPathPrefix + "watches/20", false},
		{"GET", web.APIPathPrefix + "verdict?service=checkout", false},
		{"POST", web.APIPathPrefix + "verdict?service=checkout", false},
		{"POST", web.APIPathPrefix + "watches/20/answers", false},
		{"POST", web.APIPathPrefix + "watches/20/rollback", false},
		{"POST", web.APIPathPrefix + "watches/20/cancel", false},
		{"POST", web.APIPathPrefix + "watches/20/wrong", false},
		{"POST", web.APIPathPrefix + "disarm", false},
		{"POST", web.APIPathPrefix + "arm", false},
		{"GET", "/nothing", false},

		{"GET", "/api/v1/slack/actions", false},
		{"POST", "/api/v1/slack/actions/", false},
		{"POST", "/api/v1/slack/other", false},
		{"POST", web.LoginPath, false},
		{"GET", "/login/x", false},
		{"GET", "/api/v1/watches?x=/answer/", false},
	} {
		for password, asked := range map[string]bool{"": !test.open, "guess": !test.open, "secret": false} {
			response, text := testHTTPRequest{method: test.method, path: test.path, passwordOfAna: password, body: "{}"}.send(t, base)
			// This is exporter-toolkit's response. The API responds with JSON.
			if refused := response.StatusCode == http.StatusUnauthorized && text == "Unauthorized\n"; refused != asked {
				t.Errorf("%s %s with %q: %d %s", test.method, test.path, password, response.StatusCode, text)
			}
		}
	}
	for _, path := range []string{"/answer/../metrics", "/answer/%2e%2e/metrics", "/answer/..%2fmetrics", "//metrics", "/login/../-/reload", "/answer/x/../../prometheus/"} {
		response, text := testHTTPRequest{method: "GET", path: path}.send(t, base)
		if strings.Contains(text, "# HELP") || response.StatusCode == mounted || response.StatusCode == http.StatusOK && !strings.Contains(text, "<html") {
			t.Errorf("%s: %d %s", path, response.StatusCode, text)
		}
	}
}

func TestPasswordsWorkTheSameWithTLS(t *testing.T) {
	certified := httptest.NewTLSServer(http.NotFoundHandler())
	defer certified.Close()
	key, err := x509.MarshalPKCS8PrivateKey(certified.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	file := writeBasicAuthWebConfigFile(t)
	users, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string][]byte{
		file:                             append(users, "tls_server_config:\n  cert_file: cert.pem\n  key_file: key.pem\n"...),
		filepath.Dir(file) + "/cert.pem": pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certified.Certificate().Raw}),
		filepath.Dir(file) + "/key.pem":  pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}),
	} {
		if err := os.WriteFile(name, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	base := startServerAndReturnURL(t, func(c *web.ServerConfig) {
		c.WebConfigFile = file
		c.MountedHandlers.SelfAuthenticatingHandlers = map[string]http.Handler{"POST /called/back": http.NotFoundHandler()}
	})
	for path, status := range map[string]int{"/called/back": http.StatusNotFound, "/-/reload": http.StatusUnauthorized} {
		response, text := testHTTPRequest{method: "POST", path: path}.sendWithClient(t, certified.Client(), strings.Replace(base, "http:", "https:", 1))
		if response.StatusCode != status {
			t.Errorf("%s: %d %s, want %d", path, response.StatusCode, text, status)
		}
	}
}
