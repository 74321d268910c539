package cli

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/prometheus/embedded"
	"github.com/bakewatch/bakewatch/integrations/prometheus/history"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/backtest"
	"github.com/bakewatch/bakewatch/watcher/simulation"
)

// BenchmarkReplay replays ten healthy deployments of 30 minutes with five rules, evaluated every 15s, after two days of
// metrics. Without queries, the answers come from the folder of an earlier run.
func BenchmarkReplay(b *testing.B) {
	const deploymentCount, firstMinute = 10, 2 * 24 * 60
	folder, versions := b.TempDir(), []pastVersion{{"1.0", 0, firstMinute, 0.002}}
	var deployments []backtest.Deployment
	for i := range deploymentCount {
		v := pastVersion{fmt.Sprint("2.", i), firstMinute + 60*i, firstMinute + 60*(i+1), 0.002}
		versions, deployments = append(versions, v), append(deployments, backtest.Deployment{Event: rules.Deployment{
			Service: "shop", Environment: "production", Version: v.name, Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling, OccurredAt: pastStart.Add(time.Duration(v.from-1) * time.Minute),
		}})
	}
	writePastMetrics(b, filepath.Join(folder, "metrics"), versions)
	plan := strings.Replace(replayedShopPlan, `"1m"`, `"15s"`, 1) + `
[[rule]]
name = "limit"
kind = "error-rate"
max = "2%"
[[rule]]
name = "other errors"
kind = "error-rate"
errors = 'http_requests_total{code="503"}'
requests = 'http_requests_total'
[[rule]]
name = "hard stop"
kind = "error-rate"
judge = "threshold"
max = "20%"
[[rule]]
kind = "query"
expr = 'count(http_requests_total)'
max = 100
`
	testkit.WriteFile(b, filepath.Join(folder, "shop.toml"), plan)
	plans, problems := configs.LoadAndCheckPlanFiles([]string{filepath.Join(folder, "shop.toml")}, nil, NewComponentCatalog())
	archive, err := embedded.OpenArchive(b.Context(), filepath.Join(folder, "metrics"))
	if err != nil || problems.HasErrors() {
		b.Fatal(err, problems)
	}
	defer archive.Close()
	server, _ := archive.NewSampler(plans[0].PrometheusName)
	replay := func(b *testing.B, sampler rules.Sampler) {
		c := backtest.Config{Simulation: simulation.Config{Plans: plans, Sampler: sampler, BuildRules: NewComponentCatalog().BuildRules}, Period: rules.TimeRange{To: pastStart.Add(72 * time.Hour)}}
		if results, err := backtest.Replay(context.Background(), c, deployments); err != nil || results[deploymentCount-1].Grade != backtest.GradeHealthy {
			b.Fatal(err, results)
		}
	}
	readPast := func(folder string) rules.Sampler {
		return history.NewSampler(b.Context(), history.Config{Server: server, Now: time.Now(), Folder: folder})
	}
	replay(b, readPast(folder))
	for _, way := range []struct {
		name       string
		newSampler func() rules.Sampler
	}{
		{"queries as the daemon sends them", func() rules.Sampler { return server }},
		{"queries read ahead and shared", func() rules.Sampler { return readPast("") }},
		{"without queries", func() rules.Sampler { return readPast(folder) }},
	} {
		b.Run(way.name, func(b *testing.B) {
			for b.Loop() {
				replay(b, way.newSampler())
			}
			b.ReportMetric(b.Elapsed().Seconds()*1000/float64(b.N*deploymentCount), "ms/deployment")
		})
	}
}
