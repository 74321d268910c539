package embedded

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/model/labels"
)

// unscrapedTestTargets is for tests that don't call Run.
var unscrapedTestTargets = []string{"127.0.0.1:1"}

func openTestServer(t *testing.T, cfg Config) *Server {
	t.Helper()
	s, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

// appendCountingTestSamples appends n samples with the values 1 to n, one per second. The last one is at end.
func appendCountingTestSamples(t *testing.T, s *Server, end time.Time, n int, series ...string) {
	t.Helper()
	app := s.timeSeriesDB.Appender(t.Context())
	for i := range n {
		at := end.Add(time.Duration(i-n+1) * time.Second)
		if _, err := app.Append(0, labels.FromStrings(series...), at.UnixMilli(), float64(i+1)); err != nil {
			t.Fatal(err)
		}
	}
	if err := app.Commit(); err != nil {
		t.Fatal(err)
	}
}

// callTestServerAPI returns the status and the body.
func callTestServerAPI(t *testing.T, s *Server, path string, form url.Values) (int, string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.URLForTransport()+"/api/v1/"+path+"?"+form.Encode(), nil)
	if err != nil {
		t.Fatal(err)
	}
	response, err := (&http.Client{Transport: s.Transport()}).Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, string(body)
}

// queryTestServerValue returns false if there is no value.
func queryTestServerValue(t *testing.T, s *Server, query string, at time.Time) (v float64, ok bool) {
	t.Helper()
	_, body := callTestServerAPI(t, s, "query", url.Values{"query": {query}, "time": {strconv.FormatFloat(float64(at.UnixMilli())/1000, 'f', 3, 64)}})
	var reply struct {
		Data struct {
			Result []struct{ Value [2]any }
		}
	}
	if err := json.Unmarshal([]byte(body), &reply); err != nil {
		t.Fatalf("%v in %s", err, body)
	}
	if len(reply.Data.Result) != 1 {
		return 0, false
	}
	v, err := strconv.ParseFloat(reply.Data.Result[0].Value[1].(string), 64)
	return v, err == nil
}

func TestRestartKeepsSamples(t *testing.T) {
	store, now := t.TempDir(), time.Now()
	first, err := Open(Config{StoreDir: store, ScrapeTargets: unscrapedTestTargets})
	if err != nil {
		t.Fatal(err)
	}
	appendCountingTestSamples(t, first, now, 30, "__name__", "kept_total")
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	second := openTestServer(t, Config{StoreDir: store, ScrapeTargets: unscrapedTestTargets})
	if got, ok := queryTestServerValue(t, second, "kept_total", now); !ok || got != 30 {
		t.Fatalf("got kept_total %v, %v, want 30", got, ok)
	}
	if got, ok := queryTestServerValue(t, second, "count_over_time(kept_total[1m])", now); !ok || got != 30 {
		t.Fatalf("got %v samples, %v, want 30", got, ok)
	}
}

func TestStoreIsLocked(t *testing.T) {
	store := t.TempDir()
	openTestServer(t, Config{StoreDir: store, ScrapeTargets: unscrapedTestTargets})
	_, err := Open(Config{StoreDir: store, ScrapeTargets: unscrapedTestTargets})
	if err == nil || !strings.Contains(err.Error(), fmt.Sprintf("in use by process %d", os.Getpid())) {
		t.Fatalf("got %v, want an error that names the process", err)
	}
}

func TestTwoServersShareRegistry(t *testing.T) {
	registry := prometheus.NewPedanticRegistry()
	for _, name := range []string{"one", "two"} {
		openTestServer(t, Config{NameInMetricsAndLogs: name, StoreDir: t.TempDir(), ScrapeTargets: unscrapedTestTargets, Registerer: registry})
	}
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{}
	for _, family := range families {
		if family.GetName() == "prometheus_tsdb_head_series" {
			for _, m := range family.GetMetric() {
				seen[m.GetLabel()[0].GetValue()] = true
			}
		}
	}
	if !seen["one"] || !seen["two"] || len(seen) != 2 {
		t.Fatalf("got prometheus_tsdb_head_series of %v, want one and two", seen)
	}
	if _, err := Open(Config{NameInMetricsAndLogs: "two", StoreDir: t.TempDir(), ScrapeTargets: unscrapedTestTargets, Registerer: registry}); err == nil ||
		!strings.Contains(err.Error(), `another server named "two"`) {
		t.Fatalf("open another server with the same name: got %v", err)
	}
	if left, err := registry.Gather(); err != nil || len(left) != len(families) {
		t.Fatalf("the failed Open removed %d metric families, %v", len(families)-len(left), err)
	}
}

func TestCloseUnregistersMetrics(t *testing.T) {
	registry := prometheus.NewRegistry()
	s := openTestServer(t, Config{StoreDir: t.TempDir(), ScrapeTargets: unscrapedTestTargets, Registerer: registry})
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if families, err := registry.Gather(); err != nil || len(families) != 0 {
		t.Fatalf("%d metric families are left, %v", len(families), err)
	}
	if err := s.RunScraping(t.Context()); err == nil {
		t.Fatal("Run succeeded after Close")
	}
}

func TestAPIWorksAfterRun(t *testing.T) {
	s, now := openTestServer(t, Config{StoreDir: t.TempDir(), ScrapeTargets: unscrapedTestTargets}), time.Now()
	appendCountingTestSamples(t, s, now, 30, "__name__", "kept_total")
	ctx, stop := context.WithCancel(t.Context())
	stop()
	if err := s.RunScraping(ctx); err != nil {
		t.Fatal(err)
	}
	if got, ok := queryTestServerValue(t, s, "kept_total", now); !ok || got != 30 {
		t.Fatalf("got %v, %v, want 30", got, ok)
	}
}

func TestMaxBlockDuration(t *testing.T) {
	for retention, want := range map[time.Duration]time.Duration{
		15 * 24 * time.Hour: 36 * time.Hour, time.Hour: 2 * time.Hour, 3650 * 24 * time.Hour: 31 * 24 * time.Hour,
	} {
		opts := (&Config{Retention: retention, MaxStoreBytes: 7}).tsdbOptions()
		if got := time.Duration(opts.MaxBlockDuration) * time.Millisecond; got != want || opts.MaxBytes != 7 {
			t.Errorf("retention %v: got max block duration %v and %d max bytes, want %v and 7", retention, got, opts.MaxBytes, want)
		}
	}
}

func TestAPIIsUnavailableAfterClose(t *testing.T) {
	s := openTestServer(t, Config{StoreDir: t.TempDir(), ScrapeTargets: unscrapedTestTargets})
	appendCountingTestSamples(t, s, time.Now(), 30, "__name__", "kept_total")
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	for _, call := range []string{"query?query=kept_total", "query_range?query=kept_total&start=0&end=9&step=1", "series?match[]=kept_total", "labels", "label/a/values"} {
		w := httptest.NewRecorder()
		s.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, apiPathPrefix+call, nil))
		if w.Code != http.StatusServiceUnavailable || !strings.Contains(w.Body.String(), `"errorType":"unavailable"`) {
			t.Errorf("%s: %d %s", call, w.Code, w.Body)
		}
	}
}

func TestScrapeConfigFile(t *testing.T) {
	target := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/numbers" {
			w.Header().Set("Content-Type", "text/plain; version=0.0.4")
			_, _ = io.WriteString(w, "answer 42\n")
		}
	}))
	t.Cleanup(target.Close)
	text, err := os.ReadFile("testdata/scrape.yaml")
	if err != nil {
		t.Fatal(err)
	}
	s := openTestServer(t, Config{StoreDir: t.TempDir(), ScrapeConfigFile: writeTestScrapeConfigFile(t, strings.Replace(string(text), "TARGET", strings.TrimPrefix(target.URL, "http://"), 1))})
	ctx, stop := context.WithCancel(t.Context())
	runResult := make(chan error, 1)
	go func() { runResult <- s.RunScraping(ctx) }()
	expectTrueEventually(t, func() bool {
		got, ok := queryTestServerValue(t, s, `answer{job="shop",zone="a"}`, time.Now())
		return ok && got == 42
	})
	stop()
	if err := <-runResult; err != nil {
		t.Fatalf("run: %v", err)
	}
}

func TestFirstScrapeIsImmediate(t *testing.T) {
	scraped := make(chan struct{}, 100)
	target := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { scraped <- struct{}{} }))
	t.Cleanup(target.Close)
	s := openTestServer(t, Config{StoreDir: t.TempDir(), ScrapeTargets: []string{strings.TrimPrefix(target.URL, "http://")}, ScrapeInterval: time.Hour})
	runResult := make(chan error, 1)
	go func() { runResult <- s.RunScraping(t.Context()) }()
	select {
	case <-scraped:
	case <-time.After(3 * time.Minute):
		t.Fatal("no scrape within 20s")
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if err := <-runResult; err != nil {
		t.Fatalf("run: %v", err)
	}
}

func TestInvalidConfigIsRefused(t *testing.T) {
	for name, test := range map[string]struct {
		cfg  Config
		want string
	}{
		"no store directory":            {Config{ScrapeTargets: unscrapedTestTargets}, "set a store directory"},
		"nothing to scrape":             {Config{StoreDir: "x"}, "set either scrape targets"},
		"targets and a scrape file":     {Config{StoreDir: "x", ScrapeTargets: unscrapedTestTargets, ScrapeConfigFile: "y"}, "set either scrape targets"},
		"a short interval":              {Config{StoreDir: "x", ScrapeTargets: unscrapedTestTargets, ScrapeInterval: time.Millisecond}, "shorter than the minimum of 100ms"},
		"a target that is a URL":        {Config{StoreDir: "x", ScrapeTargets: []string{"http://a/metrics"}}, "not a valid hostname"},
		"an invalid label":              {Config{StoreDir: "x", ScrapeTargets: unscrapedTestTargets, ExtraTargetLabels: map[string]string{"\xff": "b"}}, "not a valid label name"},
		"a missing scrape file":         {Config{StoreDir: "x", ScrapeConfigFile: "testdata/none.yaml"}, "none.yaml"},
		"an empty scrape file":          {Config{StoreDir: "x", ScrapeConfigFile: writeTestScrapeConfigFile(t, "global: {}")}, "no scrape_configs"},
		"a scrape file with rules":      {Config{StoreDir: "x", ScrapeConfigFile: writeTestScrapeConfigFile(t, "rule_files: [a.yaml]\nscrape_configs: [{job_name: a}]")}, "remove rule_files"},
		"a scrape file with a typo":     {Config{StoreDir: "x", ScrapeConfigFile: writeTestScrapeConfigFile(t, "scrape_config: []")}, "scrape_config"},
		"unsupported service discovery": {Config{StoreDir: "x", ScrapeConfigFile: writeTestScrapeConfigFile(t, "scrape_configs: [{job_name: a, consul_sd_configs: []}]")}, "it may use static_configs"},
	} {
		t.Run(name, func(t *testing.T) {
			if test.cfg.StoreDir != "" {
				test.cfg.StoreDir = filepath.Join(t.TempDir(), "store")
			}
			s, err := Open(test.cfg)
			if err == nil {
				t.Cleanup(func() { _ = s.Close() })
			}
			if err == nil || !strings.Contains(err.Error(), test.want) {
				t.Fatalf("got %v, want an error with %q", err, test.want)
			}
		})
	}
}

func writeTestScrapeConfigFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "scrape.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func expectTrueEventually(t *testing.T, condition func() bool) {
	t.Helper()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	deadline := time.Now().Add(3 * time.Minute)
	for !condition() {
		if time.Now().After(deadline) {
			t.Fatal("timeout after 20s")
		}
		<-tick.C
	}
}

func TestStoreOpenedWithAClockThatWasAheadAcceptsSamplesAfterItIsSet(t *testing.T) {
	s, wrong := openTestServer(t, Config{StoreDir: t.TempDir(), ScrapeTargets: unscrapedTestTargets}), time.Now().Add(time.Minute)
	now := wrong.Add(-time.Hour)
	appendCountingTestSamples(t, s, now.Add(-time.Hour), 5, "__name__", "x")
	appendCountingTestSamples(t, s, wrong, 30, "__name__", "x")
	if err := s.FollowClockStepBack(t.Context(), now, time.Hour); err != nil {
		t.Fatal(err)
	}
	appendCountingTestSamples(t, s, now, 10, "__name__", "x")
	if got, _ := queryTestServerValue(t, s, "count_over_time(x[3h])", wrong); got != 15 {
		t.Errorf("%v samples, want the 15 with true times", got)
	}
}
