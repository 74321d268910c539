//go:build servers

package servertest

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/common/promslog"
	"github.com/prometheus/common/route"
	promconfig "github.com/prometheus/prometheus/config"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/tsdb"
	v1 "github.com/prometheus/prometheus/web/api/v1"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/freeport"
	"github.com/bakewatch/bakewatch/integrations/prometheus"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func retryUntilNoError(t *testing.T, try func() error) {
	t.Helper()
	deadline := time.After(2 * time.Minute)
	for err := try(); err != nil; err = try() {
		select {
		case <-deadline:
			t.Fatal(err)
		case <-time.After(200 * time.Millisecond):
		}
	}
}

func findFreeAddress(t *testing.T) string {
	t.Helper()
	address, err := freeport.Reserve(t.Context())
	must(t, err)
	return address.String()
}

// startProgram runs a program in a new folder, or skips the test without it.
func startProgram(t *testing.T, name string, args ...string) (kill func()) {
	t.Helper()
	version, err := exec.CommandContext(t.Context(), name, "--version").CombinedOutput()
	if errors.Is(err, exec.ErrNotFound) {
		t.Skipf("SKIPPED: there is no %s on PATH; see tools/servers/install", name)
	}
	t.Log(name, strings.SplitN(string(version), "\n", 2)[0])
	var output strings.Builder
	command := exec.CommandContext(t.Context(), name, args...)
	command.Dir, command.Stdout, command.Stderr = t.TempDir(), &output, &output
	must(t, command.Start())
	kill = sync.OnceFunc(func() { _, _ = command.Process.Kill(), command.Wait() })
	t.Cleanup(func() {
		if kill(); t.Failed() {
			t.Logf("the end of the log of %s:\n%s", name, output.String()[max(0, output.Len()-1000):])
		}
	})
	return kill
}

func startPrometheus2(t *testing.T, all []prompb.TimeSeries) prometheus.Config {
	address := findFreeAddress(t)
	startProgram(t, "prometheus", "--config.file="+os.DevNull, "--storage.tsdb.path=data", "--web.listen-address="+address, "--web.enable-remote-write-receiver", "--enable-feature=native-histograms")
	writeSeries(t, "http://"+address+"/api/v1/write", http.Header{}, all)
	return prometheus.Config{URL: "http://" + address}
}

// startPrometheus3 serves the web API, engine and store of the module in go.mod.
func startPrometheus3(t *testing.T, all []prompb.TimeSeries) prometheus.Config {
	db, err := tsdb.Open(t.TempDir(), nil, nil, tsdb.DefaultOptions(), nil)
	must(t, err)
	t.Cleanup(func() { _ = db.Close() })
	appendSeries(t, db, all)
	engine := promql.NewEngine(promql.EngineOpts{
		MaxSamples: 50_000_000, Timeout: time.Minute, EnableAtModifier: true, EnableNegativeOffset: true, NoStepSubqueryIntervalFn: func(int64) int64 { return 60_000 },
	})
	api := v1.NewAPI(engine, db, nil, nil, nil,
		func(context.Context) v1.ScrapePoolsRetriever { return nil },
		func(context.Context) v1.TargetRetriever { return nil },
		func(context.Context) v1.AlertmanagerRetriever { return nil },
		func() promconfig.Config { return promconfig.DefaultConfig }, nil, v1.GlobalURLOptions{},
		func(f http.HandlerFunc) http.HandlerFunc { return f },
		nil, "", false, false, 0, promslog.NewNopLogger(),
		func(context.Context) v1.RulesRetriever { return nil },
		0, 0, 0, false, nil, nil, nil, nil, nil, nil, nil, nil, false, nil, false, false, false, false, 0,
		false, false, nil, nil, v1.OpenAPIOptions{}, parser.NewParser(parser.Options{}))
	router := route.New().WithPrefix("/api/v1")
	api.Register(router)
	server := httptest.NewServer(router)
	t.Cleanup(server.Close)
	return prometheus.Config{URL: server.URL}
}

func startVictoriaMetrics(t *testing.T, all []prompb.TimeSeries) prometheus.Config {
	address := findFreeAddress(t)
	startProgram(t, "victoria-metrics", "-storageDataPath=data", "-httpListenAddr="+address, "-search.minStalenessInterval=5m")
	writeSeries(t, "http://"+address+"/api/v1/write", http.Header{}, all)
	return prometheus.Config{URL: "http://" + address}
}

// testThanos is a querier over two receivers. Each has half of the series, as tenant "shop".
type testThanos struct {
	url       string
	killStore func()
}

func startThanos(t *testing.T, all []prompb.TimeSeries, hasStrictEndpoints bool) (thanos testThanos) {
	endpoints := "endpoints:\n"
	for _, half := range [][]prompb.TimeSeries{all[:len(all)/2], all[len(all)/2:]} {
		grpc, write := findFreeAddress(t), findFreeAddress(t)
		thanos.killStore = startProgram(t, "thanos", "receive", "--grpc-address="+grpc, "--http-address="+findFreeAddress(t), "--remote-write.address="+write,
			"--receive.capnproto-address="+findFreeAddress(t), `--label=replica="`+grpc+`"`)
		writeSeries(t, "http://"+write+"/api/v1/receive", http.Header{"Thanos-Tenant": {"shop"}}, half)
		if endpoints += "- address: " + grpc + "\n"; hasStrictEndpoints {
			endpoints += "  strict: true\n"
		}
	}
	address, file := findFreeAddress(t), filepath.Join(t.TempDir(), "endpoints.yml")
	must(t, os.WriteFile(file, []byte(endpoints), 0o600))
	startProgram(t, "thanos", "query", "--grpc-address="+findFreeAddress(t), "--http-address="+address, "--endpoint.sd-config-file="+file,
		"--query.replica-label=replica", "--query.enforce-tenancy", "--query.tenant-header=X-Scope-OrgID")
	thanos.url = "http://" + address
	return thanos
}

// configOfTenant goes through the key "tenant" of the daemon's file.
func (s testThanos) configOfTenant(t *testing.T, tenant string) prometheus.Config {
	client, err := configs.HTTPClient{TenantID: tenant}.PrometheusClientConfig()
	must(t, err)
	return prometheus.Config{URL: s.url, HTTPClientConfig: client}
}
