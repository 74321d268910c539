package web_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/web"
)

// startServerAndReturnURL runs a server until the test ends and returns its URL.
func startServerAndReturnURL(t *testing.T, change func(*web.ServerConfig)) string {
	t.Helper()
	cfg := web.ServerConfig{
		ListenAddress: "127.0.0.1:0", Metrics: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "bakewatch_things_total 0") }),
		CheckReady: func() error { return nil }, ReloadConfigAndPlans: func(context.Context) error { return nil },
	}
	change(&cfg)
	cfg.IsPublic = func(hasPasswords bool) bool { return hasPasswords || cfg.LoginService != nil }
	ctx, stop := context.WithCancel(t.Context())
	server, err := web.NewListeningServer(ctx, cfg)
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- server.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	return "http://" + server.Addr()
}

func sendRequest(t *testing.T, method, url string) (int, string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, string(body)
}

func TestOperationalEndpoints(t *testing.T) {
	broken := func(c *web.ServerConfig) {
		c.CheckReady = func() error { return errors.New("the store is full") }
		c.ReloadConfigAndPlans = func(context.Context) error { return errors.New("plans/a.toml:3:1: unknown key") }
	}
	healthy := func(c *web.ServerConfig) { c.EmbeddedPrometheus = http.NotFoundHandler() }
	for name, c := range map[string]struct {
		config       func(*web.ServerConfig)
		method, path string
		status       int
		says         string
	}{
		"metrics":           {healthy, "GET", "/metrics", 200, "bakewatch_things_total 0"},
		"health":            {broken, "GET", "/-/healthy", 200, "healthy"},
		"ready":             {healthy, "GET", "/-/ready", 200, "ready"},
		"not ready":         {broken, "GET", "/-/ready", 503, "the store is full"},
		"reload":            {healthy, "POST", "/-/reload", 200, "reloaded"},
		"failed reload":     {broken, "POST", "/-/reload", 500, "plans/a.toml:3:1"},
		"reload with a GET": {healthy, "GET", "/-/reload", 405, ""},
		"mounted handler":   {healthy, "GET", "/prometheus/api", 404, "404"},
	} {
		t.Run(name, func(t *testing.T) {
			status, body := sendRequest(t, c.method, startServerAndReturnURL(t, c.config)+c.path)
			if status != c.status || !strings.Contains(body, c.says) {
				t.Errorf("%d %q, want %d with %q", status, body, c.status, c.says)
			}
		})
	}
}

func TestOccupiedPortIsAnError(t *testing.T) {
	address := strings.TrimPrefix(startServerAndReturnURL(t, func(*web.ServerConfig) {}), "http://")
	if _, err := web.NewListeningServer(t.Context(), web.ServerConfig{ListenAddress: address}); err == nil {
		t.Error("two servers on one port")
	}
}

func TestSlowRequestsTimeOut(t *testing.T) {
	for _, path := range []string{"/api/v1/slack/actions", "/-/reload"} {
		base := startServerAndReturnURL(t, func(c *web.ServerConfig) {
			c.RequestReadTimeout, c.WebConfigFile = 100*time.Millisecond, writeBasicAuthWebConfigFile(t)
			c.SlackCallback = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if _, err := io.ReadAll(r.Body); err != nil {
					w.WriteHeader(http.StatusRequestTimeout)
				}
			})
		})
		conn, err := net.DialTimeout("tcp", strings.TrimPrefix(base, "http://"), 5*time.Second)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if _, err := io.WriteString(conn, "POST "+path+" HTTP/1.1\r\nHost: bakewatch\r\nContent-Length: 100\r\n\r\n{"); err != nil {
			t.Fatal(err)
		}
		if err := conn.SetReadDeadline(time.Now().Add(5 * time.Second)); err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadAll(conn); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%s: the connection is still open", path)
		}
	}
}
