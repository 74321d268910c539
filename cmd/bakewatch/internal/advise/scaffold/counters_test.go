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
