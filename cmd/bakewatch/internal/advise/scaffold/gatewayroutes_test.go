package scaffold_test

import (
	"fmt"
	"strings"
	"testing"
)

// addEnvoy gives each cluster one request a second.
func (f *initFixture) addEnvoy(job, instance string, clusters ...string) {
	for _, name := range clusters {
		f.addSeries(fmt.Sprintf(`
			envoy_cluster_upstream_rq_xx{%[1]s,envoy_response_code_class="2"}
			envoy_cluster_upstream_rq_time_bucket{%[1]s,le="100"}
			envoy_cluster_upstream_rq_time_bucket{%[1]s,le="+Inf"}
			envoy_cluster_upstream_rq_time_count{%[1]s}
			idle envoy_cluster_membership_healthy{%[1]s}`, fmt.Sprintf("job=%q,instance=%q,envoy_cluster_name=%q", job, instance, name)))
	}
}

func (f *initFixture) listPlans() string {
	var names []string
	for _, plan := range f.loadPlans() {
		names = append(names, plan.Service)
	}
	return "[" + strings.Join(names, " ") + "]"
}

func TestEachRouteOfEnvoyGatewayGetsOnePlan(t *testing.T) {
	t.Parallel()
	f := newInitFixture(t)
	for _, pod := range []string{"a", "b"} {
		f.addEnvoy("pods", pod,
			"httproute/shop/cart/rule/0", "httproute/shop/cart/rule/1/backend/0", "grpcroute/shop/cart/rule/0", "httproute/shop/cart/rule/0-mirror-0",
			"httproute/shop/cart-v2/rule/0", "grpcroute/shop/api.v1/rule/0", "shop/merged",
			"httproute/shop/pay/rule/0", "httproute/staging/pay/rule/0", "httproute/staging/pay/rule/1",
			"httproute/shop/wiki/rule/0", "httproute/shop/named/rule/main",
			"xds_cluster", "prometheus_stats", "tracing", "accesslog_otel_0_0", "ratelimit_cluster", "login_example_com_443", "securitypolicy/shop/login/extauth/0")
	}
	f.addEnvoy("pods", "plain", "user_service", "xds_cluster")
	f.addSeries(`
		idle up{job="wiki",instance="a",namespace="shop"}
		idle up{job="wiki",instance="b",namespace="other"}
		idle wiki_build_info{job="wiki",instance="a",namespace="shop",version="4"}
		idle envoy_cluster_membership_healthy{envoy_cluster_name="tcproute/shop/db/rule/-1"}
		idle envoy_cluster_membership_healthy{envoy_cluster_name="httproute/shop/new/rule/0"}
		envoy_cluster_example_com_rule_0_upstream_rq_xx{envoy_cluster_name="httproute/shop/www"}`)
	expectText(t, formatResults(f.runInit()), "!skipped", "!mirror",
		"cart: created: envoy-gateway, no versions, 0.16 requests/s;", "cart-v2: created: envoy-gateway, no versions, 0.052 requests/s;",
		`only the series with job="pods", route="shop/pay"`, "behind envoy-gateway",
		"db: no plan: Envoy Gateway counts no requests for a TCP", "new: no plan: Envoy Gateway has counted no answer",
		"www.*: no plan: Envoy Gateway's route has a dot", "httproute-shop-named-rule-main: no plan")
	expectText(t, f.listPlans(), "[api.v1 cart-v2 cart merged pay user_service wiki]")
	expectText(t, f.readFile("plans/api.v1.toml"), `route/shop/api\\.v1/rule/`, `unit = "ms"`, "![^/]")
	expectText(t, f.readFile("plans/pay.toml"), `route="staging/pay"`)
	expectText(t, f.readFile("plans/wiki.toml"), "proxy-error-rate", "route/shop/wiki/rule/", `namespace = "shop"`, "![^/]")
	f.checkLive()

	f.writeFile("plans/cart.toml", strings.Replace(f.readFile("plans/cart.toml"), `"cart"`, `"basket"`, 1))
	expectText(t, formatResults(f.runInit()), "basket: up to date", "!created", "!skipped", "!to change", "!not compared")
	f.writeFile("plans/pay.toml", "service = 'pay'\nowner = 'web'\npreset = 'envoy-gateway'")
	f.writeFile("plans/cart-v2.toml", "service = 'cart-v2'\nowner = 'web'\npreset = 'envoy'")
	expectText(t, formatResults(f.runInit()), `it adds up the routes "shop/pay" and "staging/pay"`, `it selects no series of the route "shop/cart-v2"`)
}

func TestAReleaseIsJudgedByAllRulesOfItsRouteAlone(t *testing.T) {
	t.Parallel()
	f := newInitFixture(t)
	f.addEnvoy("gateway", "a", "httproute/shop/cart/rule/0")
	f.runInit()
	f.writeFile("plans/cart.toml", "bake = '10m'\n"+f.readFile("plans/cart.toml"))
	fails := func(cluster string) string {
		return fmt.Sprintf("\n  envoy_cluster_upstream_rq_xx{envoy_cluster_name=%q,envoy_response_code_class=\"5\"} 0+50x240", cluster)
	}
	const route = `envoy_cluster_name="httproute/shop/cart/rule/0"`
	f.runPlanTests("cart", `
load 15s from -1h
  envoy_cluster_upstream_rq_xx{`+route+`,envoy_response_code_class="2"} 0+150x480
  envoy_cluster_upstream_rq_time_count{`+route+`} 0+150x480
  envoy_cluster_upstream_rq_time_bucket{`+route+`,le="100"} 0+150x480
  envoy_cluster_upstream_rq_time_bucket{`+route+`,le="+Inf"} 0+150x480
test others fail
load 15s`+fails("httproute/other/cart/rule/0")+fails("httproute/shop/cart-v2/rule/0")+fails("httproute/shop/cart/rule/0-mirror-0")+`
announce 2
advance 45m
expect outcome passed
test a backend of a new rule fails
load 15s`+fails("grpcroute/shop/cart/rule/12/backend/1")+`
announce 2
advance 9m
expect verdict error-rate breached`)
}
