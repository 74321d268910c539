package scaffold_test

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

// addTarget takes the lines of a scrape. Counters grow by their value every 15s.
func (f *initFixture) addTarget(job, scrape string, scrapes int) {
	f.t.Helper()
	for line := range strings.Lines(strings.TrimSpace("up 1\n" + strings.TrimSpace(scrape))) {
		space := strings.LastIndex(line, " ")
		value, err := strconv.ParseFloat(strings.TrimSpace(line[space:]), 64)
		f.must(err)
		series := labels.NewBuilder(f.parseSeries(line[:space])).Set("job", job).Set("instance", "a").Labels()
		if name := series.Get("__name__"); strings.HasSuffix(name, "up") || strings.HasSuffix(name, "_info") || strings.HasPrefix(name, "process_") {
			value = 0
		}
		f.addCounter(series, testNow.Add(-time.Second), 15*time.Second, scrapes, value)
	}
}

// The scrapes are trimmed ones of real programs.
func TestRealProgramsWithoutAPresetGetPlansThatPassAStrictCheck(t *testing.T) {
	t.Parallel()
	f := newInitFixture(t)
	wanted := map[string][]string{
		"registry":    {`errors = 'registry_http_requests_total{code=~"5.."}'`, `histogram = "registry_http_request_duration_seconds"`, "!had to choose"},
		"seaweedfs":   {"chose SeaweedFS_filer_request_total over SeaweedFS_volumeServer_request_total.", `histogram = "SeaweedFS_filer_request_seconds"`, "SeaweedFS_build_info"},
		"meilisearch": {`kind = "throughput" requests = "meilisearch_http_requests_total"`, `histogram = "meilisearch_http_response_time_seconds"`, "Errors aren't judged"},
		"nginx":       {`requests = "nginx_http_requests_total"`, `targets = "nginx_up"`, "!select.join"},
		"gitea":       {`targets = "up"`, "gitea_build_info"},
		"influxdb":    {`targets = "up"`, "!promhttp", "!go_info"},
		"prometheus":  {"!service"},
	}
	for job := range wanted {
		scrape, err := os.ReadFile("testdata/scrapes/" + job + ".txt")
		f.must(err)
		f.addTarget(job, string(scrape), 40)
	}
	expectText(t, formatResults(f.runInit()), "prometheus: no plan: it is part of the monitoring", "had to choose")
	for job, want := range wanted {
		expectText(t, f.readFile("plans/"+job+".toml"), want...)
	}
	f.checkLive()
	expectText(t, formatResults(f.runInit()), "!created", "!to change", "!not compared")
	expectText(t, formatResults(f.runInit("prometheus")), "prometheus: created: prometheus_http_requests_total")
}

func TestMetricsAreRecognizedByTheirShape(t *testing.T) {
	t.Parallel()
	const onlyInstances = "No metric counts its throughput"
	jobs := map[string]struct {
		scrape string
		want   []string
	}{
		"prefixed": {
			`
			myapp_http_requests_total{code="200",url="/",env="a"} 9
			http_client_requests_total{code="200"} 99
			myapp_writes_total{result="ok"} 99`,
			[]string{`errors = 'myapp_http_requests_total{code=~"5.."}'`, `route_labels = ["url"]`, "over myapp_writes_total."},
		},
		"worker": {
			`
			jobs_processed_total{status="success"} 9
			job_duration_seconds_count 9
			job_duration_seconds_sum 1
			mailer_writes_total{result="ok"} 99
			log_messages_total{level="info"} 99`,
			[]string{`requests = "jobs_processed_total"`, `histogram = "job_duration_seconds"`},
		},
		"bullmq": {
			`
			bullmq_job_count{queue="mail",state="completed"} 9
			bullmq_job_completed_total{queue="mail"} 9
			bullmq_job_failed_total{queue="mail"} 1`,
			[]string{`requests = "bullmq_job_completed_total"`, `errors = "bullmq_job_failed_total"`, "requests_exclude_errors = true", `select.route_labels = ["queue"]`},
		},
		"sidekiq": {
			`sidekiq_jobs_executed_total{queue="default",worker="Mail"} 9`,
			[]string{`preset = "sidekiq"`, "!route_labels"},
		},
		"numbered-threads": {
			`spring_kafka_listener_seconds_count{name="org.springframework.kafka.KafkaListenerEndpointContainer#0-0",result="success",exception="none"} 9`,
			[]string{`preset = "spring-kafka"`, "!route_labels"},
		},
		"worker-with-a-total": {
			`
			jobs_completed_total 9
			jobs_failed_total 1
			jobs_total 10`,
			[]string{`requests = "jobs_total"`, `errors = "jobs_failed_total"`, "!requests_exclude_errors"},
		},
		"worker-with-health-port": {
			`
			http_requests_total{code="200",path="/healthz"} 9
			tasks_total{outcome="done"} 9`,
			[]string{`requests = "tasks_total"`, "!preset ="},
		},
		"worker-with-own-health-port": {
			`
			gin_requests_total{code="200",url="/healthz"} 9
			tasks_total{outcome="done"} 9`,
			[]string{`requests = "tasks_total"`, "!probes"},
		},
		"renamed-metric": {
			`
			a_requests_total{code="200"} 0
			b_requests_total{code="200"} 1`,
			[]string{"chose b_requests_total over a_requests_total"},
		},
		"only-durations": {
			`
			rpc_latency_count{grpc_code="OK"} 9
			rpc_latency_sum{grpc_code="OK"} 1`,
			[]string{`errors = 'rpc_latency_count{grpc_code=~"Unknown|`, `unit = "s"`},
		},
		"preset-with-own-durations": {
			`
			http_requests_total{code="200"} 9
			app_request_latency_ms_count 9
			app_request_latency_ms_sum 9`,
			[]string{`preset = "prometheus-http"`, `histogram = "app_request_latency_ms"`, "!isn't judged"},
		},
		"errors-apart":    {"http_requests_total 9\nhttp_request_errors_total 0", []string{`errors = "http_request_errors_total"`}},
		"cache":           {`cache_commands_total{success="true"} 9`, []string{`success=~"(?i)false|no"`}},
		"only-outgoing":   {"http_client_requests_total{code=\"200\"} 9\ndb_queries_total{result=\"ok\"} 9", []string{onlyInstances}},
		"rare-work":       {`backups_total{result="ok"} 0.1`, []string{onlyInstances}},
		"no-counts":       {"a_requests_total{code=\"200\"} NaN\nb_requests_total{code=\"200\"} -1\nrequest_bytes_total{code=\"200\"} 9", []string{onlyInstances}},
		"with-dependency": {"database_up 1", []string{onlyInstances, "!database_up"}},
		"metrics":         {`alertmanager_build_info{version="1"} 1`, []string{"!service"}},
		"store": {
			`
			etcd_cluster_version{cluster_version="3.4"} 0
			etcd_server_go_version{server_go_version="go1.13"} 0
			etcd_server_version{server_version="3.4.16"} 0`,
			[]string{`metric = "etcd_server_version", on = ["job", "instance"], label = "server_version"`},
		},
		"api": {`api_info{version="2",api_version="v1"} 1`, []string{`metric = "api_info", on = ["job", "instance"], label = "version"`}},
		"go-shop": {
			`
			go_info{version="go1.24"} 1
			nodejs_version_info{version="v20"} 1
			openssl_info{version="3"} 1
			schema_version{version="17"} 0
			shop_info{python_version="3.12"} 1
			parts_info{name="a",version="1"} 1
			parts_info{name="b",version="2"} 1`,
			[]string{`select.version = ""`},
		},
	}
	f := newInitFixture(t)
	for job, test := range jobs {
		f.addTarget(job, test.scrape, 130)
	}
	f.runInit()
	for job, test := range jobs {
		t.Run(job, func(t *testing.T) { expectText(t, f.readFile("plans/"+job+".toml"), test.want...) })
	}
	expectText(t, formatResults(f.runInit()), "!created", "!to change", "!not compared", "!skipped")
}

func TestThousandsOfCountersNeedFewQueriesAndFewLines(t *testing.T) {
	t.Parallel()
	testsize.SkipRepeat(t)
	f, scrape := newInitFixture(t), []string{`web_requests_total{code="200"} 1`}
	for i := range 5000 {
		scrape = append(scrape, fmt.Sprintf(`part%d_calls_total{result="ok"} 50`, i))
	}
	f.addTarget("shop", strings.Join(scrape, "\n"), 2)
	expectText(t, formatResults(f.runInit()), "chose web_requests_total over", "and 4997 more")
	if size := len(f.readFile("plans/shop.toml")); size > 2000 || f.sentQueryCount > 80 {
		t.Errorf("a plan of %d bytes by %d queries", size, f.sentQueryCount)
	}
}

func TestServicesThatShareAJobGetAPlanEach(t *testing.T) {
	t.Parallel()
	f := newInitFixture(t)
	f.addSeries(`
		idle up{job="pods",app="shop",instance="a"}
		http_requests_total{job="pods",app="shop",instance="a",code="200"}
		idle up{job="pods",app="mail",namespace="staging",instance="b"}
		mails_total{job="pods",app="mail",namespace="staging",instance="b",result="ok"}
		idle up{job="pods",app="mail",namespace="live",instance="c"}`)
	expectText(t, formatResults(f.runInit())+f.readFile("plans/mail.toml"), "shop: created: prometheus-http", "mail: created: only its instances", `{ app = "mail", job = "pods", namespace = "live" }`, "!pods:")

	f.addSeries(`http_requests_total{job="pods",app="mail",namespace="live",instance="c",code="200"}`)
	expectText(t, formatResults(f.runInit()), "mail: to change", "it sees only instances, but the service has http_requests_total")
}

func TestAFailedQueryLeadsToNoWeakerPlan(t *testing.T) {
	t.Parallel()
	f := newInitFixture(t)
	f.addTarget("shop", `web_requests_total{code="200"} 1`, 2)
	f.failQueriesWith = "rcode"
	expectText(t, formatResults(f.runInit()), "shop: skipped")
}

func TestWhatAYoungInstanceCountedAtItsStartIsNotItsWork(t *testing.T) {
	t.Parallel()
	f := newInitFixture(t)
	f.addTarget("shop", `migrations_total{result="ok"} 0`, 8)
	expectText(t, formatResults(f.runInit()), "only its instances")
}

func TestASPNETsOwnMeterIsPreferredAndItsLackIsNoted(t *testing.T) {
	t.Parallel()
	const counter = "http_requests_received_total{code=\"200\"} 9\nhttp_request_duration_seconds_count 9\nhttp_request_duration_seconds_sum 1\n"
	f := newInitFixture(t)
	f.addTarget("bare", counter, 40)
	f.addTarget("metered", counter+`microsoft_aspnetcore_hosting_http_server_request_duration_count{http_response_status_code="200"} 9`, 40)
	expectText(t, formatResults(f.runInit())+f.readFile("plans/bare.toml"), "bare: created: aspnet,", "metered: created: aspnet-hosting,", "An unhandled exception")
	expectText(t, f.checkLive(), "an unhandled exception may count as a success")
	added, _ := f.loadPlans()[0].FindRule("exceptions")
	expectText(t, added.EnforcementMode.String(), "notify")
}
