package web_test

import (
	"net/http"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/web"
)

func TestOnlyKnownHostsAreServed(t *testing.T) {
	base := startServerAndReturnURL(t, func(c *web.ServerConfig) { c.AllowedHosts = []string{"bw.example.com", "*.corp.example"} })
	for want, hosts := range map[int][]string{
		200: {"localhost:1", "10.1.2.3:9595", "[::1]", "bakewatch:9595", "bw.ops.svc", "bw.ops.svc.cluster.local.", "BW.example.com:443", "a.corp.example"},
		421: {"evil.example", "localhost.evil.example", "127.0.0.1.evil.example", "xbw.example.com", "evilcorp.example"},
	} {
		for _, host := range hosts {
			for path, want := range map[string]int{"/metrics": want, "/-/ready": 200} {
				if response, _ := (testHTTPRequest{method: "GET", path: path, headers: map[string]string{"Host": host}}).send(t, base); response.StatusCode != want {
					t.Errorf("%s%s: got %d, want %d", host, path, response.StatusCode, want)
				}
			}
		}
	}
}

func TestOtherSitesCannotReload(t *testing.T) {
	base := startServerAndReturnURL(t, func(*web.ServerConfig) {})
	for origin, want := range map[string]int{"https://evil.example": 403, "null": 403, base: 200} {
		if response, _ := (testHTTPRequest{method: "POST", path: "/-/reload", headers: map[string]string{"Origin": origin}}).send(t, base); response.StatusCode != want {
			t.Errorf("%s: got %d, want %d", origin, response.StatusCode, want)
		}
	}
}

func TestAPrivateDaemonLetsNoProxyReloadOrQuery(t *testing.T) {
	base := startServerAndReturnURL(t, func(c *web.ServerConfig) { c.EmbeddedPrometheus = http.NotFoundHandler() })
	for _, path := range []string{"/-/reload", "/prometheus/"} {
		response, text := testHTTPRequest{method: "POST", path: path, headers: map[string]string{"X-Forwarded-For": "192.0.2.1"}}.send(t, base)
		if response.StatusCode != http.StatusUnauthorized {
			t.Errorf("%s: %d %s", path, response.StatusCode, text)
		}
	}
}
