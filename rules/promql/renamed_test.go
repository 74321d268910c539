package promql_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/promtest"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// instanceScrape is what one instance shows at one scrape.
type instanceScrape struct {
	second         float64
	countsByCode   map[string]float64
	role           string
	hasStaleMarker bool // the target is the same, so the old series end with this scrape
}

// drawInstanceScrapes draws an instance whose role changes now and then. A restart changes nothing but the counts.
func drawInstanceScrapes(t *rapid.T) []instanceScrape {
	spacing := float64(rapid.SampledFrom([]int{5, 15, 60}).Draw(t, "scraped every"))
	second := float64(rapid.IntRange(-300, 60).Draw(t, "born"))
	counts, role := map[string]float64{"200": float64(rapid.IntRange(0, 5000).Draw(t, "first"))}, 0
	var scrapes []instanceScrape
	sinceRename := 0.0
	for range rapid.IntRange(1, 40).Draw(t, "scrapes") {
		scrape := instanceScrape{second: second, countsByCode: map[string]float64{}}
		if sinceRename > 300 && rapid.IntRange(0, 5).Draw(t, "rename") == 0 {
			role, sinceRename = role+1, 0
			scrape.hasStaleMarker = rapid.Bool().Draw(t, "same target")
		}
		counts["200"] += float64(rapid.IntRange(0, 50).Draw(t, "good"))
		if errors := rapid.IntRange(0, 3).Draw(t, "bad"); errors > 0 {
			counts["500"] += float64(errors)
		}
		for code, count := range counts {
			scrape.countsByCode[code] = count
		}
		scrape.role = fmt.Sprint(role)
		scrapes = append(scrapes, scrape)
		second += spacing
		sinceRename += spacing
	}
	return scrapes
}

func TestNewSeriesThatContinueNoOthersCountFromZero(t *testing.T) {
	for name, test := range map[string]struct {
		labels    string
		lastValue float64
	}{
		"an instance restarts with the labels of a new version": {`instance="a",`, 1000},
		"without an instance, they may be of another process":   {"", 20},
	} {
		t.Run(name, func(t *testing.T) {
			server := promtest.NewInProcessServer(t)
			server.AddSamples(t, `x_total{`+test.labels+`v="1"}`, promtest.Sample{SecondsAfterDeployment: -10, Value: test.lastValue}, promtest.Sample{SecondsAfterDeployment: 5, Value: promtest.StaleMarker})
			server.AddSamples(t, `x_total{`+test.labels+`v="2"}`, promtest.Sample{SecondsAfterDeployment: 5, Value: 30})
			if got := sumSamples(server.RunQuery(t, promtest.TimeAfterDeployment(15), summedIncreaseOf(t, "x_total"))); got != 30 {
				t.Errorf("counted %v, want 30", got)
			}
		})
	}
}

// A matcher such as instance!="" costs as much as the server has instances, however small the service is.
func TestExactCountAddsNoMatcherToItsSelector(t *testing.T) {
	const selector = `x_total{job="a"}`
	if query := summedIncreaseOf(t, selector); strings.Count(query, "x_total") != strings.Count(query, selector) {
		t.Error(query)
	}
}

func summedIncreaseOf(t *testing.T, text string) string {
	t.Helper()
	selector, err := promql.ParseSelector(text)
	if err != nil {
		t.Fatal(err)
	}
	return promql.SeriesScope{}.SeriesOfDeployment(selector, rules.Deployment{}).SummedIncreaseExpr(rules.Duration(15 * time.Second))
}
