package cli

import (
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
)

func TestHealth(t *testing.T) {
	ready := http.StatusServiceUnavailable
	mux := http.NewServeMux()
	mux.HandleFunc("GET /-/healthy", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "healthy") })
	mux.HandleFunc("GET /-/ready", func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(ready)
		fmt.Fprintln(w, "no Prometheus yet")
	})
	server := httptest.NewServer(mux)
	defer server.Close()

	t.Run("healthy", func(t *testing.T) {
		b := newCLITest(t)
		b.runAndExpectExitCode(0, "health", "--url", server.URL)
		b.expectStdoutContains("healthy")
	})
	t.Run("not ready", func(t *testing.T) {
		b := newCLITest(t)
		b.runAndExpectExitCode(exitCodeFailed, "health", "--ready", "--url", server.URL, "--output", "json")
		b.expectStdoutContains(`"status": 503`, "no Prometheus yet")
	})
	t.Run("no daemon", func(t *testing.T) {
		b := newCLITest(t)
		gone := httptest.NewServer(mux)
		gone.Close()
		b.runAndExpectExitCode(exitCodeFailed, "health", "--url", gone.URL)
		b.expectStderrContains("[http] listen")
	})
}

// startFakeHTTPDaemonAndWriteConfig starts a server that always returns the status, and writes a daemon's file with its
// address.
func startFakeHTTPDaemonAndWriteConfig(t *testing.T, start func(*httptest.Server), status int, secured bool) (file string) {
	t.Helper()
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	start(server)
	t.Cleanup(server.Close)
	listen := server.Listener.Addr().(*net.TCPAddr)
	text := fmt.Sprintf("[nats]\nno_such_key = 1\n[http]\nlisten = \":%d\"\n", listen.Port)
	if secured {
		text += "web_config_file = \"web.yml\"\n"
	}
	return writeTestDaemonConfigFile(t, text)
}

func writeTestDaemonConfigFile(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "bakewatch.toml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestHealthWithDaemonFile(t *testing.T) {
	clear, encrypted := (*httptest.Server).Start, (*httptest.Server).StartTLS
	certified := func(s *httptest.Server) {
		s.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert, MinVersion: tls.VersionTLS12}
		s.StartTLS()
	}
	for name, c := range map[string]struct {
		start          func(*httptest.Server)
		status         int
		secured        bool
		healthy, ready int // the exit codes
	}{
		"another port":             {clear, 200, false, 0, 0},
		"password without TLS":     {clear, 200, true, 0, 0},
		"TLS":                      {encrypted, 200, true, 0, 0},
		"forbidden":                {encrypted, 403, true, 0, exitCodeFailed},
		"client certificate":       {certified, 200, true, 0, exitCodeFailed},
		"unhealthy":                {encrypted, 500, true, exitCodeFailed, exitCodeFailed},
		"TLS, but not in the file": {encrypted, 200, false, exitCodeFailed, exitCodeFailed},
	} {
		t.Run(name, func(t *testing.T) {
			file, b := startFakeHTTPDaemonAndWriteConfig(t, c.start, c.status, c.secured), newCLITest(t)
			b.runAndExpectExitCode(c.healthy, "health", "--config", file)
			b.runAndExpectExitCode(c.ready, "health", "--ready", "--config", file)
		})
	}
	t.Run("the file in this folder", func(t *testing.T) {
		t.Chdir(filepath.Dir(startFakeHTTPDaemonAndWriteConfig(t, clear, http.StatusTeapot, false)))
		b := newCLITest(t)
		b.runAndExpectExitCode(exitCodeFailed, "health")
		b.expectStderrContains("status 418")
	})
	t.Run("--url verifies the certificate", func(t *testing.T) {
		server := httptest.NewUnstartedServer(http.NotFoundHandler())
		server.Config.ErrorLog = log.New(io.Discard, "", 0)
		server.StartTLS()
		defer server.Close()
		b := newCLITest(t)
		b.runAndExpectExitCode(exitCodeFailed, "health", "--url", server.URL)
		b.expectStderrContains("certificate")
	})
}

func TestReadHTTPAddress(t *testing.T) {
	for name, c := range map[string]struct{ text, want string }{
		"default":            {"", "http://127.0.0.1:9595"},
		"all IPv4 addresses": {"http.listen = \"0.0.0.0:80\"", "http://localhost:80"},
		"all IPv6 addresses": {"http.listen = \"[::]:80\"", "http://localhost:80"},
		"one address":        {"http.listen = \"10.1.2.3:80\"", "http://10.1.2.3:80"},
		"web_config_file":    {"http.listen = \"[::1]:80\"\nhttp.web_config_file = \"web.yml\"", "https://[::1]:80"},
		"invalid TOML":       {"[http\n", ""},
		"invalid address":    {"http.listen = \"here\"", ""},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := readHTTPAddressFromConfigFile(writeTestDaemonConfigFile(t, c.text))
			if got.baseURL != c.want || (err == nil) != (c.want != "") {
				t.Errorf("%q, %v; want %q", got.baseURL, err, c.want)
			}
		})
	}
	t.Run("missing file", func(t *testing.T) {
		b := newCLITest(t)
		p := NewProgram(nil, &b.stdout, &b.stderr)
		if got := p.httpAddressFromConfigFileOrDefault("/no/such/file"); got.baseURL != "http://"+defaultHTTPAddress || got.isFromConfigFile {
			t.Errorf("%+v", got)
		}
		b.expectStderrContains("/no/such/file", "using the default address")
	})
}
