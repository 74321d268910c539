//go:build servers

package servertest

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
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
	"github.com/bakewatch/bakewatch/integrations/prometheus"
)

// startPrometheus3 serves the web API, engine and store of the module in go.mod.
func startPrometheus3(t *testing.T, all []prompb.TimeSeries) prometheus.Config {
	db, err := tsdb.Open(t.TempDir(), nil, nil, tsdb.DefaultOptions(), nil)
	must(t, err)
	t.Cleanup(func() { _ = db.Close() })
	appendSeries(t, db, all)
	engine := promql.NewEngine(promql.EngineOpts{
		MaxSamples: 50_000_000, Timeout: time.Minute, EnableAtModifier: true, EnableNegativeOffset: true, NoStepSubqueryIntervalFn: func(int64) int64 { return 60_000 },
	})
	api := v1.NewAPI(engine, db, nil, nil,
		func(context.Context) v1.ScrapePoolsRetriever { return nil },
		func(context.Context) v1.TargetRetriever { return nil },
		func(context.Context) v1.AlertmanagerRetriever { return nil },
		func() promconfig.Config { return promconfig.DefaultConfig }, nil, v1.GlobalURLOptions{},
		func(f http.HandlerFunc) http.HandlerFunc { return f },
		nil, "", false, false, 0, promslog.NewNopLogger(),
		func(context.Context) v1.RulesRetriever { return nil },
		0, 0, 0, false, nil, nil, nil, nil, nil, nil, nil, nil, false, nil, false, false, false, 0,
		false, false, nil, nil, v1.OpenAPIOptions{}, parser.NewParser(parser.Options{}), false, time.Minute)
	router := route.New().WithPrefix("/api/v1")
	api.Register(router)
	server := httptest.NewServer(router)
	t.Cleanup(server.Close)
	return prometheus.Config{URL: server.URL}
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
