package scaffold_test

import "testing"

// jobCases has what a job exports, and the texts for expectText that its plan must have.
type jobCases map[string]struct {
	scrape string
	want   []string
}

func (jobs jobCases) run(t *testing.T) *initFixture {
	f := newInitFixture(t)
	for job, test := range jobs {
		f.addTarget(job, test.scrape, 130)
	}
	f.runInit()
	for job, test := range jobs {
		t.Run(job, func(t *testing.T) { expectText(t, f.readFile("plans/"+job+".toml"), test.want...) })
	}
	f.loadPlans()
	expectText(t, formatResults(f.runInit()), "!created", "!to change", "!not compared", "!skipped")
	return f
}

func TestTheCounterOfUsersWinsOverThatOfScrapers(t *testing.T) {
	t.Parallel()
	jobCases{
		"admin-port": {
			`
			web_admin_requests_total{code="200"} 30
			web_requests_total 20`,
			[]string{`requests = "web_requests_total"`},
		},
		"only-an-admin-port": {`web_admin_requests_total{code="200"} 2`, []string{"No metric counts"}},
		"backoffice":         {`admin_requests_total{code="200"} 30`, []string{`requests = "admin_requests_total"`}},
		"scraped-route": {
			`
			a_requests_total{code="200",path="/internal/metrics"} 30
			a_requests_total{code="200",handler="healthz"} 30
			b_requests_total{code="200",path="/cart"} 3`,
			[]string{`requests = "b_requests_total"`},
		},
		"label-of-the-target": {`mail_messages_total{endpoint="metrics"} 30`, []string{`requests = "mail_messages_total"`}},
		"without-routes": {
			`
			side_http_requests_total{code="200"} 3
			mail_messages_total{result="ok"} 300`,
			[]string{`requests = "mail_messages_total"`},
		},
		"quiet-beside-a-counter-without-results": {
			`
			web_requests_total{code="200"} 3
			web_events_total 300`,
			[]string{`requests = "web_requests_total"`},
		},
		"preset-counts-scrapes": {
			`
			http_requests_total{code="200",handler="prometheus"} 1
			store_api_requests_total{code="200"} 60`,
			[]string{`requests = "store_api_requests_total"`, "!preset ="},
		},
		"the-same-probes-twice": {
			`
			http_requests_total{code="200",path="/healthz"} 30
			port_requests_total{code="200"} 31`,
			[]string{`preset = "prometheus-http"`, "answered only probes"},
		},
		"nothing-but-scrapes": {`http_requests_total{code="200",handler="metrics"} 1`, []string{"only scrapes and health checks"}},
		"exporter": {
			`
			promhttp_metric_handler_requests_total{code="200"} 30
			queue_exporter_http_requests_total{code="200"} 30
			queue_scrape_requests_total{code="200"} 30
			queue_readiness_requests_total{code="200"} 30`,
			[]string{"No metric counts"},
		},
	}.run(t)
}

func TestCountersOfFailuresAreJudgedBesideTheirWork(t *testing.T) {
	t.Parallel()
	f := jobCases{
		"two-kinds": {
			`
			kv_commands_total 90
			kv_commands_rejected_calls_total 0
			kv_commands_failed_calls_total 0
			kv_errors_total 0
			kv_rejected_connections_total 0`,
			[]string{
				`errors = "kv_commands_failed_calls_total" [[rule]]`, `errors = "kv_commands_rejected_calls_total" requests_exclude_errors = true`,
				"!kv_errors_total", "!connections",
			},
		},
		"says-less":  {"mail_messages_total 90\nmail_errors_total 0", []string{`errors = "mail_errors_total"`}},
		"two-words":  {"mail_jobs_total 90\nmail_jobs_timed_out_total 0", []string{`errors = "mail_jobs_timed_out_total"`}},
		"other-work": {"mail_requests_total 90\nmail_jobs_failed_total 0\nmail_config_errors_total 0", []string{"Errors aren't judged"}},
		"no-failure": {"mail_jobs_total 90\nmail_jobs_without_errors_total 90", []string{"Errors aren't judged"}},
		"by-class": {
			`
			s3_requests_total 90
			s3_requests_errors_total 9
			s3_requests_4xx_errors_total 9
			s3_requests_5xx_errors_total 0`,
			[]string{`errors = "s3_requests_5xx_errors_total"`, "!s3_requests_errors_total", "!4xx"},
		},
		"any-text": {`mail_jobs_total{exception="none"} 90`, []string{`errors = 'mail_jobs_total{exception!~"(?i)|none|`}},
	}.run(t)
	f.checkLive()
}

func TestTheClientsMistakesAreNoErrorsBeforeTheFirstServerError(t *testing.T) {
	t.Parallel()
	jobCases{
		"blobs": {
			`
			blob_requests_total 90
			blob_requests_errors_total 9
			blob_requests_4xx_errors_total 9`,
			[]string{`errors = "blob_requests_5xx_errors_total"`},
		},
	}.run(t)
}
