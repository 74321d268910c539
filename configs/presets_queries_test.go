package configs_test

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// answerSurvey shows a small service on Kubernetes, behind a proxy, that has every metric but a native histogram. It has no past.
func answerSurvey(r rules.BaselineRequest) (all [][]rules.QueryResult) {
	for _, q := range r.Queries {
		results := make([]rules.QueryResult, r.InstantCount())
		if len(results) == 1 && !strings.Contains(q.PromQLTemplate, "histogram_count") && !strings.Contains(q.PromQLTemplate, "resets") {
			results[0].Samples = []rules.Sample{{Labels: map[string]string{"namespace": "shop", "pod": "shop-a", "route": "/pay"}, Value: 1}}
		}
		all = append(all, results)
	}
	return all
}

func TestDefaultRulesOfEachPresetAskFewShortQueries(t *testing.T) {
	t.Parallel()
	const maxQueries, maxBytes = 10, 2000
	presets, err := os.ReadFile("presets.toml")
	if err != nil {
		t.Fatal(err)
	}
	var shapes promql.ShapeCache
	for _, match := range regexp.MustCompile(`(?m)^\[preset\.([\w-]+)\]`).FindAllStringSubmatch(string(presets), -1) {
		preset, count := match[1], 0
		plan := loadOnePlan(t, minimalDaemonTOML, strings.Replace(enforcedPresetPlanTOML, "prometheus-http", preset, 1))
		d := rules.Deployment{Service: plan.Service, Environment: "production", Version: "2.4.0", PreviousVersion: "2.3.9", OccurredAt: time.Unix(1_800_000_000, 0)}
		for _, rule := range judge.Start(judge.Config{Plan: &plan, Deployment: d, Build: kinds.BuildRules}).Rules {
			rule.ReadBaseline(answerSurvey, nil)
			count += len(rule.Queries)
			for _, compact := range rule.Queries {
				q := compact.Expand()
				text, err := promql.BindTemplate(q.PromQLTemplate, q.PlaceholderValues)
				if err != nil || len(text) > maxBytes {
					t.Errorf("%s: %d bytes, %v: %s", preset, len(text), err, text)
				}
				isShared := !strings.Contains(q.PromQLTemplate, "$") && preset == "blackbox"
				hasPattern := preset == "envoy-gateway" // only a pattern selects all clusters of a route
				if shape, _ := shapes.AppendValues(nil, q.PromQLTemplate, q.PlaceholderValues); shape == nil && !isShared && !hasPattern {
					t.Errorf("%s: it can't be merged: %s", preset, text)
				}
			}
		}
		if count == 0 || count > maxQueries {
			t.Errorf("%s: %d queries", preset, count)
		}
	}
}
