package scaffold_test

import (
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/scaffold"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

func TestNewPlans(t *testing.T) {
	for name, test := range testsize.Cases(map[string]struct {
		daemon, series string
		want           []string // in the results, and in the plan of the service shop
	}{
		"a preset that fits needs no more": {
			"", `
			http_server_request_duration_seconds_count{job="shop",instance="a",http_response_status_code="200",team="web"}
			http_server_request_duration_seconds_bucket{job="shop",instance="a",le="+Inf"}
			target_info{job="shop",instance="a",service_version="2"}`,
			[]string{`owner = "web"`, `preset = "otel-http"`, "!select.", "![[rule]] kind", "!interval", "!\nmode", "Only version 2 was seen"},
		},
		"versions of runtimes and libraries are not the service's": {
			"", `
			http_server_requests_seconds_count{job="shop",instance="a",status="200",otel_scope_version="1.2"}
			jvm_info{job="shop",instance="a",version="21"}
			go_info{job="shop",instance="a",version="go1.24"}
			go_build_info{job="shop",instance="a",version="v0.1.0"}
			python_info{job="shop",instance="a",version="3.12"}
			jmx_exporter_build_info{job="shop",instance="a",version="1.0"}
			other_build_info{job="other",instance="a",version="1.0"}`,
			[]string{"No label tells versions apart", `select.version = ""`, "!select.join", "Latency isn't judged", "![[rule]] kind"},
		},
		"the version of an API is not the service's": {
			"", `
			yesterday http_requests_total{job="shop",instance="a",code="200",version="v0"}
			http_requests_total{job="shop",instance="a",code="200",version="v1"}
			http_requests_total{job="shop",instance="a",code="200",version="v2"}
			shop_build_info{job="shop",instance="a",version="1.4"}`,
			[]string{`select.join = { metric = "shop_build_info", on = ["job", "instance"], label = "version" } # now 1.4`},
		},
		"two versions in a rollout": {
			"", `
			http_requests_total{job="shop",instance="a",code="200",app_version="1"}
			http_requests_total{job="shop",instance="b",code="200",app_version="2"}`,
			[]string{`select.version = "app_version" # now 1 and 2`, "!Only version"},
		},
		"a source that changes wins over the preset's": {
			"", `
			yesterday istio_requests_total{reporter="destination",destination_service_name="shop",destination_version="v1",response_code="200",namespace="n",pod="a"}
			yesterday kube_pod_labels{namespace="n",pod="a",label_app_kubernetes_io_version="1"}
			istio_requests_total{reporter="destination",destination_service_name="shop",destination_version="v1",response_code="200",namespace="n",pod="b"}
			kube_pod_labels{namespace="n",pod="b",label_app_kubernetes_io_version="2"}`,
			[]string{`select.join = { metric = "kube_pod_labels"`},
		},
		"the preset's version is unknown": {
			"", `
			istio_requests_total{reporter="destination",destination_service_name="shop",destination_version="unknown",response_code="200"}`,
			[]string{`select.version = ""`, "No label tells"},
		},
		"a proxy under the Prometheus Operator": {
			"", `
			nginx_ingress_controller_requests{service="nginx",exported_service="shop",namespace="n",pod="p",version="1.11",status="200"}
			nginx_ingress_controller_requests{service="nginx",namespace="n",pod="p",status="404"}
			kube_pod_labels{namespace="n",pod="p",label_version="1.11"}`,
			[]string{`select.match = { exported_service = "shop" }`, "No label tells", "!nginx: "},
		},
		"OpenTelemetry through a collector": {
			"", `
			http_server_request_duration_seconds_count{job="otel",instance="c",exported_job="web/shop",exported_instance="a",http_response_status_code="200"}
			target_info{job="otel",instance="c",exported_job="web/shop",exported_instance="a",service_version="2"}
			target_info{job="otel",instance="c",exported_job="web/other",exported_instance="b",service_version="7"}`,
			[]string{`select.match = { exported_job = "web/shop", job = "otel" }`, `on = ["exported_job", "exported_instance"]`},
		},
		"another provider of Traefik": {
			"", `traefik_service_requests_total{service="shop@file",code="200"}`,
			[]string{`select.match = { service = "shop@file" }`},
		},
		"one job for all pods": {
			"", `
			http_requests_total{job="pods",app="shop",code="200"}
			http_requests_total{job="pods",app="blog",code="200"}`,
			[]string{`select.match = { app = "shop", job = "pods" }`, "blog: created", "!pods: "},
		},
		"production is preferred, even if idle": {
			"", `
			http_requests_total{job="shop",namespace="shop-staging",code="200"}
			idle http_requests_total{job="shop",namespace="shop",code="200"}`,
			[]string{`select.match = { job = "$service", namespace = "shop" }`, `# job="shop", namespace="shop-staging"`, "no requests in the last 30m"},
		},
		"two jobs scrape the same pods": {
			"", `
			idle http_requests_total{job="kubernetes-pods",app="shop",code="200"}
			http_requests_total{job="shop",app="shop",code="200"}`,
			[]string{"!select.match", `# app="shop", job="kubernetes-pods"`},
		},
		"the service's own metrics are preferred to a proxy's": {
			"", `
			haproxy_backend_http_responses_total{proxy="shop",code="2xx"}
			idle flask_http_request_total{job="shop",status="200"}`,
			[]string{`preset = "python-flask"`, "!More series"},
		},
		"the status has another label": {
			"", `
			http_requests_total{job="shop",code="de",statusCode="200"}
			http_request_duration_seconds_bucket{job="shop",le="+Inf"}`,
			[]string{`errors = 'http_requests_total{statusCode=~"5.."}'`, "!edition", "!enabled"},
		},
		"the status is a word": {
			"", `http_requests_total{job="shop",status="success"}`,
			[]string{`errors = 'http_requests_total{status=~"(?i)error|`},
		},
		"a histogram without the version": {
			"", `
			http_requests_total{job="shop",code="200",version="1"}
			http_request_duration_seconds_bucket{job="shop",le="+Inf"}`,
			[]string{"Latency isn't judged", `kind = "latency" enabled = false`},
		},
		"a consumer whose HTTP port answers only probes": {
			"", `
			http_server_requests_seconds_count{job="shop",status="200",uri="/actuator/health"}
			http_server_requests_seconds_bucket{job="shop",le="+Inf",uri="/actuator/health"}
			idle spring_kafka_listener_seconds_count{job="shop",result="success"}`,
			[]string{`preset = "spring-kafka"`},
		},
		"a counter with routes is preferred": {
			"", `
			flask_http_request_total{job="shop",status="200"}
			idle flask_http_request_duration_seconds_count{job="shop",status="200",path="/"}`,
			[]string{`preset = "python-flask-routes"`},
		},
		"even if it has counted only probes": {
			"", `
			flask_http_request_total{job="shop",status="200"}
			flask_http_request_duration_seconds_count{job="shop",status="200",path="/health"}`,
			[]string{`preset = "python-flask-routes"`, "answered only probes"},
		},
		"a plan for Caddy can be renamed": {
			"", `caddy_http_request_duration_seconds_count{server="shop",code="200"}`,
			[]string{`select.match = { server = "shop" }`, "put the service's name in the plan"},
		},
		"nothing marks errors": {
			"", `http_requests_total{job="shop",path="/"}`,
			[]string{"shop: skipped: no known label of http_requests_total marks errors", "!service ="},
		},
		"a team's own preset": {
			`
			[preset.house]
			select = { match = { unit = "svc-$service", stage = "$environment" }, version = "build" }
			rule.error-rate = { errors = 'calls_total{ok="no"}', requests = 'calls_total' }`, `
			calls_total{unit="svc-shop",stage="production",ok="yes",build="7"}
			http_requests_total{job="shop",code="200",version="7"}`,
			[]string{`preset = "house"`, "!select.", "![[rule]] kind", "versions in the label build"},
		},
		"a preset with placeholders in its selectors": {
			`
			[preset.house]
			rule.error-rate = { errors = 'failed{s="$service",v="$version"}', requests = 'calls{s="$service",v="$version"}' }`,
			`calls{s="shop",v="1"}`,
			[]string{`preset = "house"`, "!select.match"},
		},
		"defaults neither enforce nor hide the series": {
			`
			[prometheus.second]
			url = 'http://unused'
			[defaults]
			mode = "enforce"
			select = { match = { job = "$service", cluster = "eu" }, version = "version" }`,
			`haproxy_backend_http_responses_total{job="haproxy",cluster="eu",proxy="shop",code="2xx"}`,
			[]string{`mode = "notify"`, `source = "main"`, `select.match = { cluster = "eu", proxy = "$service" }`, `select.version = ""`},
		},
	}) {
		t.Run(name, func(t *testing.T) {
			f := newInitFixture(t)
			f.writeFile("bakewatch.toml", testDaemonFile+test.daemon)
			f.addSeries(test.series)
			results := formatResults(f.runInit())
			expectText(t, results+f.readFile("plans/shop.toml"), test.want...)
			if plans := f.loadPlans(); len(plans) != strings.Count(results, "created") {
				t.Errorf("%d plans are loaded after:\n%s", len(plans), results)
			}
			for _, again := range f.runInit() {
				if again.Status != scaffold.StatusUpToDate && !strings.Contains(results, again.Service+": skipped") {
					t.Errorf("a second run says %+v", again)
				}
			}
		})
	}
}
