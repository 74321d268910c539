package daemon

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bakewatch/bakewatch/configs"
)

func TestServicePageSaysThatPrometheusFailsButNotItsWords(t *testing.T) {
	prometheus := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "hunter2", http.StatusInternalServerError) }))
	t.Cleanup(prometheus.Close)
	folder := t.TempDir()
	writeTestFiles(t, folder, map[string]string{
		"bakewatch.toml": "plans = ['shop.toml']\n[nats]\nstore = 'nats'\nlisten = '127.0.0.1:0'\n[http]\nlisten = '127.0.0.1:0'\n[prometheus.main]\nurl = '" + prometheus.URL + "'\n",
		"shop.toml":      "service = 'shop'\nowner = 'team'\npreset = 'prometheus-http'\n",
	})
	d, _ := startTestDaemon(t, loadTestDaemonConfigFile(t, newUnloadedTestConfig(folder, configs.ComponentCatalog{})))
	var page string
	expectTrueEventually(t, "the page says why it has no plots", func() bool {
		_, page = sendTestHTTPRequestToDaemon(t, d, "GET", "/services/shop", "", func(*http.Request) {})
		return strings.Contains(page, "Prometheus answers with an error.")
	})
	if strings.Contains(page, "hunter2") || !strings.Contains(page, "The last 7 days in production") {
		t.Error(page)
	}
}

func TestPagesShowTheVersionThatPrometheusSeesWithOneQuery(t *testing.T) {
	var queries atomic.Int64
	prometheus := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		series := ""
		if strings.Contains(r.FormValue("query"), "[15s:15s]") {
			queries.Add(1)
			series = fmt.Sprintf(`{"metric":{"bakewatch_part":"1","job":"shop","v":"1.4.2"},"values":[[%s,"3"]]}`, r.FormValue("start"))
		}
		fmt.Fprintf(w, `{"status":"success","data":{"resultType":"matrix","result":[%s]}}`, series)
	}))
	t.Cleanup(prometheus.Close)
	folder := t.TempDir()
	writeTestFiles(t, folder, map[string]string{
		"bakewatch.toml": "plans = ['shop.toml']\n[nats]\nstore = 'nats'\nlisten = '127.0.0.1:0'\n[http]\nlisten = '127.0.0.1:0'\n[prometheus.main]\nurl = '" + prometheus.URL + "'\n",
		"shop.toml":      "service = 'shop'\nowner = 'team'\n[select]\nmatch = { job = '$service' }\nversion = 'v'\n[[rule]]\nkind = 'error-rate'\nerrors = 'failed'\nrequests = 'all'\n",
	})
	d, _ := startTestDaemon(t, loadTestDaemonConfigFile(t, newUnloadedTestConfig(folder, configs.ComponentCatalog{})))
	fetch := func(path string) string {
		_, page := sendTestHTTPRequestToDaemon(t, d, "GET", path, "", func(*http.Request) {})
		return page
	}
	expectTrueEventually(t, "the list has the version", func() bool { return strings.Contains(fetch("/services"), "Prometheus sees 1.4.2 in production") })
	fetch("/services?environment=unknown")
	if page := fetch("/services/shop"); !strings.Contains(page, "(3 instances)") || queries.Load() != 1 {
		t.Errorf("after %d queries: %s", queries.Load(), page)
	}
}
