//go:build long

package promql_test

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/promtest"
)

func TestAJoinCountsEachVersionExactly(t *testing.T) {
	server := promtest.NewInProcessServer(t)
	run := 0
	rapid.Check(t, func(t *rapid.T) {
		run++
		expected := map[string][]float64{"1": make([]float64, scrapeCount), "2": make([]float64, scrapeCount)}
		for i := range rapid.IntRange(1, 4).Draw(t, "instances") {
			labels := fmt.Sprintf(`{job="j%d",instance="%d"`, run, i)
			for series, samples := range drawInstanceSamplesAndAddExpected(t, expected) {
				server.AddSamples(t, fmt.Sprintf(series, labels), samples...)
			}
		}
		scope := newSeriesScope(t, rules.SeriesSelection{
			LabelMatchers: map[string]string{"job": fmt.Sprintf("j%d", run)},
			VersionJoin:   &rules.VersionJoin{MetricName: "target_info", SharedLabels: []string{"job", "instance"}, VersionLabel: "v"},
		})
		for version, counts := range expected {
			d := rules.Deployment{Version: version}
			queries := scope.BuildQueriesFromTemplates("", d, scope.SeriesOfDeployment(parseSelector(t, "requests_total"), d).SummedIncreaseExpr(evaluationInterval))
			for k, want := range counts {
				if got := sumSamples(server.RunQueries(t, promtest.TimeAfterDeployment(float64(15*k+15)), queries)[0].Samples); got != want {
					t.Fatalf("version %s, interval %d: got %v, want %v", version, k, got, want)
				}
			}
		}
	})
}
