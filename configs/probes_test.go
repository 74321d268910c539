package configs_test

import (
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
	"github.com/bakewatch/bakewatch/rules/promql"
)

func TestPlansLeaveOutProbes(t *testing.T) {
	const http, own = "preset = 'prometheus-http'\n", "[[rule]]\nkind = 'latency'\nhistogram = "
	for name, c := range map[string]struct {
		plan, selector, label, route string
		isLeftOut                    bool
	}{
		"a usual route":             {http, "m", "path", "/healthz", true},
		"a longer route":            {http, "m", "path", "/health-plans", false},
		"no route":                  {http, "m", "path", "", false},
		"a target's port":           {http, "m", "endpoint", "metrics", false},
		"up":                        {http, "up", "path", "/metrics", false},
		"an info metric":            {http, "shop_build_info", "path", "/metrics", false},
		"a preset's own route":      {"preset = 'spring-boot'", "m", "uri", "/actuator/health/**", true},
		"an added route":            {http + "select.probes = ['/in/*']", "m", "path", "/in/db", true},
		"the usual beside it":       {http + "select.probes = ['/in/*']", "m", "path", "/ready", true},
		"routes are text":           {http + "select.probes = ['/a|.+']", "m", "path", "/buy", false},
		"another label":             {http + "select.route_labels = ['op']", "m", "op", "/ready", true},
		"turned off":                {http + "select.usual_probes = []", "m", "path", "/healthz", false},
		"no preset":                 {own + "'h'", "m", "uri", "/healthz", true},
		"no preset, but its metric": {own + "'grpc_server_handling_seconds'", "m", "grpc_service", "grpc.health.v1.Health", true},
		"not the preset's metric":   {"preset = 'istio'\n" + own + "'h'", "m", "uri", "/healthz", true},
		"another preset's route":    {"select.match.job = 'a'\n" + own + "'h'", "m", "endpoint", "metrics", false},
		"asked for":                 {http, `m{path="/ready"}`, "path", "/ready", false},
		"asked for by a pattern":    {http, `m{path=~"/buy|/health.*"}`, "path", "/healthz", false},
		"asked for in select":       {http + "select.match.path = '/ready'", "m", "path", "/ready", false},
		"any route":                 {http, `m{path=~"/.+"}`, "path", "/ready", true},
		"another one is excluded":   {http, `m{path!="/metrics"}`, "path", "/ready", true},
	} {
		scope, errScope := promql.NewSeriesScope(loadOnePlan(t, minimalDaemonTOML, planHeaderTOML+c.plan).SeriesSelection)
		selector, err := promql.ParseSelector(c.selector)
		if err != nil || errScope != nil {
			t.Fatal(name, err, errScope)
		}
		matchers := scope.ProbeMatchers(selector)
		if slices.ContainsFunc(matchers, func(m *labels.Matcher) bool { return m.Name == c.label && !m.Matches(c.route) }) != c.isLeftOut {
			t.Errorf("%s: %v", name, matchers)
		}
	}
}

func TestWrongProbesAreReported(t *testing.T) {
	for line, want := range map[string]string{
		"probes = ['/*']":        "would leave out users' requests too",
		"usual_probes = ['']":    "would leave out users' requests too",
		"route_labels = ['a b']": "not a valid label name",
		"probes = ['/up']":       "no label holds the route",

		"probes = ['" + strings.Repeat("/a", 251) + "']":     "500 bytes together, not 502",
		"route_labels = [" + strings.Repeat("'a',", 9) + "]": "at most 8 labels",
	} {
		_, problems := loadPlans(t, minimalDaemonTOML, map[string]string{"a.toml": planHeaderTOML + "preset = 'haproxy'\nselect." + line})
		if !strings.Contains(problems.String(), want) {
			t.Errorf("%s: %s", line, problems)
		}
	}
}

// Probes are left out after reading, so their list makes no query longer.
func TestQueriesAreMergedAndShortEnough(t *testing.T) {
	built, err := kinds.BuildRules(loadOnePlan(t, minimalDaemonTOML, planHeaderTOML+`
		select = { match = { job = "$service" }, join = { metric = "target_info", on = ["job", "instance"], label = "service_version" } }
		rule = [
			{ kind = "error-rate", errors = 'shop_request_duration_seconds_count{code=~"5.."}', requests = "shop_request_duration_seconds_count" },
			{ kind = "latency", histogram = "shop_request_duration_seconds", max = "1s" },
		]`))
	if err != nil {
		t.Fatal(err)
	}
	var shapes promql.ShapeCache
	for _, rule := range built[:2] {
		for _, q := range rule.Queries(rules.Deployment{Service: "shop", Version: "2", PreviousVersion: "1"}) {
			size, alone := len(url.QueryEscape(q.PromQLTemplate)), shapes.ExplainWhySentAlone(q.PromQLTemplate)
			if size > 2<<10 || alone != "" {
				t.Errorf("%d bytes, sent alone: %q\n%s", size, alone, q.PromQLTemplate)
			}
		}
	}
}
