package cli

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/survey"
	"github.com/bakewatch/bakewatch/integrations/prometheus/embedded"
)

// startPrometheusWithPassword serves one service to ana with the password hunter22.
func startPrometheusWithPassword(t *testing.T) *httptest.Server {
	t.Helper()
	archive, store, err := embedded.NewEmptyArchive()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = archive.Close() })
	appender := store.Appender(t.Context())
	_, err = appender.Append(0, labels.FromStrings("__name__", "http_requests_total", "job", "shop", "code", "200", "version", "1"), testNow.UnixMilli()-10_000, 1)
	if err != nil || appender.Commit() != nil {
		t.Fatal("the sample wasn't stored: ", err)
	}
	target, _ := url.Parse(archive.URL())
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport = archive.Transport()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "ana" || password != "hunter22" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return server
}

func TestInitFromAnAddressToCheckedPlans(t *testing.T) {
	c, server, file := newCLITest(t), startPrometheusWithPassword(t), filepath.Join(t.TempDir(), "bakewatch.toml")
	withPassword := strings.Replace(server.URL, "//", "//ana:hunter22@", 1)
	expect := func(code int, text string, args ...string) {
		t.Helper()
		got := c.runAndGetExitCode(append(args, "--config", file)...)
		written, _ := os.ReadFile(file)
		if output := c.stdout.String() + c.stderr.String(); got != code || !strings.Contains(output, text) || strings.Contains(output+string(written), "hunter2") {
			t.Fatalf("%v: exit %d, want %d and %q:\n%s%s", args, got, code, text, output, written)
		}
	}
	expect(2, "--prometheus URL", "init")
	expect(2, "write an address like", "init", "--prometheus", "ana:hunter22@prometheus")
	expect(2, "without parameters", "init", "--prometheus", server.URL+"?token=hunter22")
	expect(1, "nothing was written", "init", "--prometheus", strings.Replace(withPassword, "hunter22", "hunter23", 1))
	expect(0, "set PROMETHEUS_PASSWORD", "init", "--prometheus", withPassword)
	expect(0, `"status": "up to date"`, "init", "--prometheus", withPassword+"/", "--output", "json")
	expect(2, "has no such Prometheus", "init", "--prometheus", "http://other")
	expect(2, "--source: main", "init", "--source", "other")
	t.Setenv("PROMETHEUS_PASSWORD", "hunter22")
	expect(0, "good plans: 1, errors: 0, warnings: 0", "check")
	expect(1, "Plans: 1 up to date, 1 skipped.", "init", "shop", "blog")
	server.Close()
	expect(1, "nothing was written", "init")
}

func TestTrafficWithoutAPlanIsNotCalledNoService(t *testing.T) {
	err := new(initOptions).requireService([]survey.Service{{Name: "db", NoPlanReason: "only TCP", IsSeenByProxy: true}})
	if err == nil || !strings.Contains(err.Error(), "a proxy knows services") {
		t.Error(err)
	}
}
