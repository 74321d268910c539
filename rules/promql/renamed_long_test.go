//go:build long

package promql_test

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/promtest"
	"github.com/bakewatch/bakewatch/rules/promql"
)

func TestRenamedSeriesAreCountedOnce(t *testing.T) {
	server, run := promtest.NewInProcessServer(t), 0
	rapid.Check(t, func(t *rapid.T) {
		run++
		renames := 0
		for instance := range rapid.IntRange(1, 2).Draw(t, "instances") {
			scrapes := drawInstanceScrapes(t)
			for i, s := range scrapes {
				for code, count := range s.countsByCode {
					series := func(metric, role string) string {
						return fmt.Sprintf(`%s{run="%d",instance="%d",code=%q,role=%q}`, metric, run, instance, code, role)
					}
					server.AddSamples(t, series("renamed_total", s.role), promtest.Sample{SecondsAfterDeployment: s.second, Value: count})
					server.AddSamples(t, series("kept_total", ""), promtest.Sample{SecondsAfterDeployment: s.second, Value: count})
					if i == 0 || scrapes[i-1].role == s.role {
						continue
					}
					renames++
					if _, existed := scrapes[i-1].countsByCode[code]; existed && s.hasStaleMarker {
						server.AddSamples(t, series("renamed_total", scrapes[i-1].role), promtest.Sample{SecondsAfterDeployment: s.second, Value: promtest.StaleMarker})
					}
				}
			}
		}
		interval := rapid.SampledFrom([]int{15, 60}).Draw(t, "interval")
		matcher := rapid.SampledFrom([]string{"", `,code="500"`}).Draw(t, "matcher")
		{
			for second := interval; second <= 600; second += interval {
				count := func(metric string) float64 {
					selector, err := promql.ParseSelector(fmt.Sprintf(`%s{run="%d"%s}`, metric, run, matcher))
					if err != nil {
						t.Fatal(err)
					}
					query := promql.SeriesScope{}.SeriesOfDeployment(selector, rules.Deployment{}).SummedIncrease(rules.Duration(time.Duration(interval) * time.Second))
					return countAndCheckShortcut(t, server, second, query)
				}
				if got, want := count("renamed_total"), count("kept_total"); got != want {
					t.Fatalf("after %ds, %d renames: got %v, want %v", second, renames, got, want)
				}
			}
		}
	})
}
