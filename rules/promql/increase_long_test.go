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

func TestIncreaseExprEqualsTheRawSamples(t *testing.T) {
	server := promtest.NewInProcessServer(t)
	run := 0
	rapid.Check(t, func(t *rapid.T) {
		run++
		all := rapid.SliceOfN(rapid.Custom(drawCounterSamples), 1, 3).Draw(t, "series")
		for i, r := range all {
			server.AddSamples(t, fmt.Sprintf(`requests_total{run="%d",i="%d"}`, run, i), r...)
		}
		selector, err := promql.ParseSelector(fmt.Sprintf(`requests_total{run="%d"}`, run))
		if err != nil {
			t.Fatal(err)
		}
		interval := rapid.SampledFrom([]int{15, 20, 60}).Draw(t, "interval")
		query := promql.SeriesScope{}.SeriesOfDeployment(selector, rules.Deployment{}).SummedIncrease(rules.Duration(time.Duration(interval) * time.Second))
		for second := interval; second <= observedSeconds; second += interval {
			want, lossy := 0.0, false
			for _, r := range all {
				increase, missed := r.expectedIncrease(float64(second-interval), float64(second))
				want += increase
				lossy = lossy || missed
			}
			got := countAndCheckShortcut(t, server, second, query)
			if got > want || got < 0 || (!lossy && got != want) {
				t.Fatalf("after %ds: got %v, want %v (lossy: %v)", second, got, want, lossy)
			}
		}
	})
}
