package scaffold_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/plantest"
)

const giteaScrape = `gitea_build_info{version="1.25.4"} 1`

func (f *initFixture) addHAProxy(backends ...string) {
	var scrape strings.Builder
	for _, name := range backends {
		fmt.Fprintf(&scrape, "haproxy_backend_http_responses_total{proxy=%q,code=\"2xx\"} 150\n", name)
		fmt.Fprintf(&scrape, "haproxy_backend_active_servers{proxy=%q} 0\n", name)
	}
	f.addTarget("haproxy", scrape.String()+`haproxy_process_build_info{version="2.6"} 1`, 8)
}

func TestAPlanReadsAnApplicationsOwnJobAndItsProxy(t *testing.T) {
	t.Parallel()
	f := newInitFixture(t)
	f.addHAProxy("gitea", "mlflow", "mailer", "shop", "tagged")
	f.addTarget("traefik", `traefik_service_requests_total{service="wiki@docker",code="200"} 9`, 8)
	f.addTarget("envoy", `
		envoy_cluster_upstream_rq_xx{envoy_cluster_name="cart",envoy_response_code_class="2"} 9
		envoy_cluster_upstream_rq_time_sum{envoy_cluster_name="cart"} 9
		envoy_cluster_upstream_rq_time_count{envoy_cluster_name="cart"} 9`, 8)
	f.addTarget("door-proxy", `door_requests_total{service="blog",code="200"} 9`, 8)
	jobs := map[string]struct {
		scrape string
		want   []string
	}{
		"gitea":  {giteaScrape, []string{`metric = "gitea_build_info"`, `errors = 'haproxy_backend_http_responses_total{code="5xx",proxy="$service"}'`, "--previous"}},
		"mlflow": {mlflowScrape, []string{`select.version = ""`, "mlflow_version wasn't seen to change", `histogram = "mlflow_http_request_duration_seconds"`, "proxy-error-rate"}},
		"shop":   {"shop_build_info{version=\"4\"} 1\nshop_requests_total{code=\"200\"} 9", []string{`select.version = ""`, `with select.join = { metric = "shop_build_info"`}},
		"wiki":   {`wiki_info{version="4"} 1`, []string{`metric = "wiki_info"`, `service="$service@docker"`, "grpc_errors", "!latency"}},
		"cart":   {`cart_build_info{version="4"} 1`, []string{`name = "proxy-latency"`, `unit = "ms"`}},
		"blog":   {`blog_build_info{version="4"} 1`, []string{`metric = "blog_build_info"`, `requests = 'door_requests_total{job="door-proxy",service="blog"}'`, "!More series"}},
		"mailer": {`
			mailer_build_info{version="4"} 1
			mailer_tasks_total{status="success"} 90
			mailer_http_requests_total{code="200",path="/healthz"} 1`, []string{`metric = "mailer_build_info"`, "!mailer_tasks", "!mailer_http"}},
	}
	for job, test := range jobs {
		f.addTarget(job, test.scrape, 8)
	}
	f.addSeries(`idle up{job="tagged",instance="a",version="v1"}`)
	expectText(t, formatResults(f.runInit("tagged")), "no versions; behind haproxy", "version wasn't seen to change from v1")
	expectText(t, formatResults(f.runInit("blog")), "blog: created: its instances, versions in blog_build_info; behind door-proxy")
	f.runInit()
	for job, test := range jobs {
		expectText(t, f.readFile("plans/"+job+".toml"), test.want...)
	}
	for _, plan := range f.loadPlans() {
		if plan.Service != "door-proxy" && plan.OwnSigns != fmt.Sprintf("up{job=%q}", plan.Service) {
			t.Errorf("%s looks for its own failures in %s", plan.Service, plan.OwnSigns)
		}
	}
	f.checkLive()
	const join = `select.join = { metric = "shop_build_info", on = ["job", "instance"], label = "version" } #`
	f.writeFile("plans/shop.toml", strings.Replace(f.readFile("plans/shop.toml"), "select.version =", join, 1))
	expectText(t, formatResults(f.runInit()), "!created", "!to change", "!not compared", "!own job")
}

func TestAnOwnJobThatAPlanLeavesOutIsNamed(t *testing.T) {
	t.Parallel()
	f := newInitFixture(t)
	f.addHAProxy("plain", "staged", "older", "alone", "haproxy")
	f.addTarget("plain", "go_info{version=\"go1.25\"} 1\nplain_exporter_build_info{version=\"1\"} 1", 8)
	f.addTarget("older", giteaScrape, 8)
	f.addSeries(`
		idle up{job="staged",instance="a",env="staging"}
		idle staged_build_info{job="staged",instance="a",env="staging",version="1"}`)
	f.writeFile("plans/older.toml", "service = 'older'\nowner = 'web'\npreset = 'haproxy'")
	leftOut := map[string]string{}
	for _, r := range f.runInit() {
		leftOut[r.Service] = string(r.Status) + ": " + strings.Join(r.LeftOut, "; ")
	}
	for service, want := range map[string]string{
		"plain":   `created: the plan doesn't read the service's own job "plain": it has neither a version nor durations`,
		"staged":  "its labels don't tell",
		"older":   `up to date: the plan doesn't read the service's own job "older"`,
		"alone":   "!own job",
		"haproxy": "!own job",
	} {
		expectText(t, leftOut[service], want)
		expectText(t, f.readFile("plans/"+service+".toml"), "preset", "!select.join")
	}
}

func TestReleasesAreJudgedByBothSources(t *testing.T) {
	t.Parallel()
	f := newInitFixture(t)
	f.addHAProxy("mlflow")
	f.addTarget("mlflow", mlflowScrape, 8)
	f.runInit()
	f.writeFile("plans/mlflow.toml", "bake = '10m'\n"+f.readFile("plans/mlflow.toml"))
	// serves returns the series of a version, of whose 150 requests in a scrape so many are fast.
	serves := func(version string, fast int) string {
		return fmt.Sprintf(`
  mlflow_http_request_duration_seconds_count{%[1]s} 0+150x240
  mlflow_http_request_duration_seconds_bucket{%[1]s,le="0.1"} 0+%[2]dx240
  mlflow_http_request_duration_seconds_bucket{%[1]s,le="+Inf"} 0+150x240
`, `job="mlflow",instance="a",status="200",mlflow_version="`+version+`"`, fast)
	}
	const passes = "passed 2.1.0\nannounce deploy-42\nadvance 45m\nexpect outcome passed\nexpect pages 0\n"
	f.runPlanTests("mlflow", `
load 15s from -1h
  up{job="mlflow",instance="a"} 1x480
  haproxy_backend_http_responses_total{proxy="mlflow",code="2xx"} 0+150x480
  haproxy_backend_active_servers{proxy="mlflow"} 1x480`+serves("2.1.0", 150)+
		"test the label has another name\nload 15s"+serves("2.2.0", 150)+passes+
		"test the label stays\nload 15s"+serves("2.1.0", 150)+passes+
		"test it is slow\nload 15s"+serves("2.2.0", 30)+"announce 2.2.0\nadvance 9m\nexpect verdict latency breached\n"+
		"test the proxy sees errors\nload 15s"+serves("2.2.0", 150)+`  haproxy_backend_http_responses_total{proxy="mlflow",code="5xx"} 0+50x240
announce 2.2.0
advance 9m
expect verdict proxy-error-rate breached`)
}

// A proxy may lack series that its preset knows, and a release may leave the job's version as it is.
func TestAHealthyReleasePassesBehindEachProxy(t *testing.T) {
	t.Parallel()
	for proxy, requests := range map[string]string{
		"haproxy": `haproxy_backend_http_responses_total{proxy="gitea",code="2xx"}`,
		"traefik": `traefik_service_requests_total{service="gitea@docker",code="200"}`,
		"envoy":   `envoy_cluster_upstream_rq_xx{envoy_cluster_name="gitea",envoy_response_code_class="2"}`,
		"nginx":   `nginx_ingress_controller_requests{service="gitea",status="200"}`,
		"caddy":   `caddy_http_request_duration_seconds_count{host="gitea",code="200"}`,
	} {
		f := newInitFixture(t)
		f.addTarget(proxy, requests+" 150", 8)
		f.addTarget("gitea", giteaScrape, 8)
		expectText(t, formatResults(f.runInit()), "versions in gitea_build_info; behind "+proxy)
		f.writeFile("plans/gitea.toml", "bake = '10m'\n"+f.readFile("plans/gitea.toml"))
		f.runPlanTests("gitea", `
test behind `+proxy+`
load 15s from -20m
  up{job="gitea",instance="a"} 1x300
  gitea_build_info{job="gitea",instance="a",version="1.25.4"} 1x300
  `+requests+` 0+150x300
passed 1.25.4
announce deploy-42
advance 45m
expect outcome passed
expect pages 0`)
	}
}

func (f *initFixture) runPlanTests(service, text string) {
	f.t.Helper()
	script, err := plantest.ParseScript(filepath.Join(f.folder, "plans", service+".plantest"), text)
	f.must(err)
	runner := plantest.Runner{Catalog: testCatalog, FindDaemonConfigFile: func(string) string { return filepath.Join(f.folder, "bakewatch.toml") }}
	for _, r := range runner.RunScript(f.t.Context(), script) {
		if r.Status != plantest.StatusPassed {
			f.t.Errorf("%s: %s", r.Name, strings.Join(r.Details, "\n"))
		}
	}
}
