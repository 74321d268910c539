package web_test

import (
	"crypto/x509"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/web"
)

func TestAnUnusualPathBorrowsNoOpenRoute(t *testing.T) {
	const reachedStatus = 299 // otherwise unused
	reached := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(reachedStatus) })
	base := startServerAndReturnURL(t, func(c *web.ServerConfig) {
		c.WebConfigFile, c.LoginService = writeBasicAuthWebConfigFile(t), newLoginService(&fakeIdentityProvider{})
		c.Metrics, c.EmbeddedPrometheus, c.SlackCallback = reached, reached, reached
	})
	for _, line := range []string{
		"GET /api/v1/slack/actions", "POST /api/v1/slack/actions/", "POST /login", "GET /login/x", "GET /api/v1/watches?x=/assets/", "GET /debug/pprof/",
		"GET /assets/../metrics", "GET /assets/%2e%2e/metrics", "GET /assets/..%2fmetrics", "GET //metrics", "POST /login/../-/reload", "GET /assets/x/../../prometheus/",
	} {
		method, path, _ := strings.Cut(line, " ")
		response, text := testHTTPRequest{method: method, path: path}.send(t, base)
		isMissingAsset := strings.HasPrefix(path, "/assets/") && response.StatusCode == http.StatusNotFound
		if response.StatusCode != http.StatusUnauthorized && !isMissingAsset {
			t.Errorf("%s: %d %s", line, response.StatusCode, text)
		}
	}
}

func TestAnUnreadableWebConfigFileClosesTheDoor(t *testing.T) {
	file := writeBasicAuthWebConfigFile(t)
	base := startServerAndReturnURL(t, func(c *web.ServerConfig) { c.WebConfigFile, c.AllowsAnonymousReading = file, true })
	sendRequest(t, "GET", base+"/-/healthy") // the server has read the file
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	if status, text := sendRequest(t, "GET", base+"/api/v1/openapi.json"); status != http.StatusInternalServerError || strings.Contains(text, file) {
		t.Errorf("%d %s", status, text)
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
		c.SlackCallback = http.NotFoundHandler()
	})
	for path, status := range map[string]int{"/api/v1/slack/actions": http.StatusNotFound, "/-/reload": http.StatusUnauthorized} {
		response, text := testHTTPRequest{method: "POST", path: path}.sendWithClient(t, certified.Client(), strings.Replace(base, "http:", "https:", 1))
		if response.StatusCode != status {
			t.Errorf("%s: %d %s, want %d", path, response.StatusCode, text, status)
		}
	}
}
