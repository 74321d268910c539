package configs_test

import (
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
	"github.com/bakewatch/bakewatch/rules/promql"
)

func TestCallersCountOnlyWhereTheyCanBeToldApart(t *testing.T) {
	own := func(matchers string) string {
		return "rule = [{ kind = 'error-rate', requests = 'istio_requests_total', errors = 'istio_requests_total{" + matchers + "}' }]"
	}
	for text, want := range map[string]bool{
		"preset = 'istio'": true,
		"preset = 'istio'\nselect.version = 'version'":                                 false,
		own(`response_code=~"5..",reporter="destination",destination_workload="shop"`): true,
		own(`response_code="500",reporter="destination",destination_workload="shop"`):  false,
		own(`response_code=~"5..",reporter="source",destination_workload="shop"`):      false,
		own(`response_code=~"5..",destination_workload="shop"`):                        false,
		own(`response_code=~"5..",reporter="destination",app="shop"`):                  false,
	} {
		options := string(loadOnePlan(t, minimalDaemonTOML, planHeaderTOML+text).Rules[0].Options)
		if strings.Contains(options, "caller_errors") != want {
			t.Errorf("%s: %s", text, options)
		}
	}
}

func TestQueriesOfProxiesAreMerged(t *testing.T) {
	var shapes promql.ShapeCache
	for _, preset := range []string{"istio", "nginx-ingress", "traefik", "otel-http"} {
		built, err := kinds.BuildRules(loadOnePlan(t, minimalDaemonTOML, planHeaderTOML+"preset = '"+preset+"'"))
		if err != nil {
			t.Fatal(err)
		}
		for _, rule := range built {
			for _, q := range rule.Queries(rules.Deployment{Service: "shop", Version: "2", PreviousVersion: "1", Strategy: rules.StrategyCanary}) {
				if alone := shapes.ExplainWhySentAlone(q.PromQLTemplate); alone != "" || len(q.PromQLTemplate) > 10<<10 {
					t.Errorf("%s: %d bytes, sent alone: %q", preset, len(q.PromQLTemplate), alone)
				}
			}
		}
	}
}
