package scaffold_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/rules"
)

func (f *initFixture) listPlannedServices() string {
	var names []string
	for _, plan := range f.loadPlans() {
		names = append(names, plan.Service)
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

func TestOnlyALabelThatNamesApplicationsDividesAJob(t *testing.T) {
	t.Parallel()
	// Each job has the series twice, with A replaced by 1 and by 2.
	jobs := map[string]struct{ series, want string }{
		"front-proxy": {`front_requests_total{service="shopA",status="200"}`, "shop"},
		"by-metric":   {`myproxy_requests_total{backend="blogA",code="2xx"}`, "blog"},
		"lb":          {`lb_upstream_responses_total{upstream="cartA",backend="10.0.0.A:80",code="200"}`, "cart"},
		"nginx":       {`nginx_responses_total{vhost="wwwA",code="200"}`, "www"},
		"edge":        {`http_requests_total{host="siteA",code="200"}`, "site"},
		"api-gateway": {`http_requests_total{app="usersA",code="200"}`, "users"},
		"unheard-of":  {`door_http_requests_total{app="wikiA",code="200"}`, "wiki"},

		"methods-proxy":   {`a_requests_total{method="MA",route="/A",handler="hA",tenant="tA",code="200"}`, ""},
		"grpc-gateway":    {`b_requests_total{service="acme.vA.Cart",code="200"}`, ""},
		"grpc-server":     {`grpc_server_handled_total{service="acme.vA.Cart",grpc_code="OK"}`, ""},
		"rpc-proxy":       {`c_requests_total{service="cartA",code="OK"}`, ""},
		"client-router":   {`d_requests_total{service="dA",code="200"}`, ""},
		"calling-gateway": {`http_client_requests_total{service="eA",code="200"}`, ""},
		"calling":         {`f_upstream_requests_total{upstream="fA",code="200"}`, ""},
		"payment-gateway": {`g_http_requests_total{backend="bankA",code="200"}`, ""},
		"modules":         {`h_http_requests_total{service="hA",handler="/A",code="200"}`, ""},
		"tenants":         {`i_http_requests_total{host="customerA",code="200"}`, ""},
		"scanned-proxy":   {`j_requests_total{host="madeupA",code="404"}`, ""},
		"address-proxy":   {`k_requests_total{backend="10.0.0.A:80",code="200"}`, ""},
	}
	f, wanted := newInitFixture(t), []string{}
	for job, test := range jobs {
		wanted = append(wanted, job)
		f.addTarget(job, strings.ReplaceAll(test.series, "A", "1")+" 30\n"+strings.ReplaceAll(test.series, "A", "2")+" 30", 8)
		if test.want != "" {
			wanted = append(wanted, test.want+"1", test.want+"2")
		}
	}
	expectText(t, formatResults(f.runInit()), "shop1: created: behind front-proxy", "its label host has customer1 and customer2. If these are applications")
	slices.Sort(wanted)
	if got, want := f.listPlannedServices(), strings.Join(wanted, " "); got != want {
		t.Errorf("plans for\n%s\nwant\n%s", got, want)
	}
	expectText(t, formatResults(f.runInit()), "!created", "!to change", "!not compared", "!skipped")
	expectText(t, formatResults(f.runInit("customer2", "shop1")), "customer2: created: behind tenants", "shop1: up to date", "!customer1", "!tenants:")
}

func TestAnApplicationsPlanLeavesTheProxysProcessAlone(t *testing.T) {
	t.Parallel()
	f := newInitFixture(t)
	f.addTarget("proxy", `
		proxy_requests_total{service="shop",status="200"} 90
		proxy_request_duration_seconds_sum{service="shop"} 1
		proxy_request_duration_seconds_count{service="shop"} 90
		proxy_request_duration_seconds_bucket{service="shop",le="+Inf"} 90
		door_build_info{version="7"} 1
		process_start_time_seconds 1`, 130)
	f.runInit("shop")
	expectText(t, f.readFile("plans/shop.toml"), `{ job = "proxy", service = "shop" }`, `select.version = ""`, `kind = "latency"`, `status=~"502|503"`)
	plan := f.loadPlans()[0]
	for _, rule := range plan.Rules {
		if rule.Kind == rules.KindResources || strings.Contains(string(rule.Options), `"up`) || plan.OwnSigns != "" {
			t.Errorf("%s reads the proxy's process: %s %s", rule.Name, rule.Options, plan.OwnSigns)
		}
	}
	f.expectCriticalRefusals(plan)
	f.checkLive()
}

func TestALabelOfTheProxyItselfNamesNoApplication(t *testing.T) {
	t.Parallel()
	f := newInitFixture(t)
	f.addSeries(`
		idle up{job="ingress",instance="a",service="door"}
		door_requests_total{job="ingress",instance="a",service="door",exported_service="shop",code="200"}
		door_requests_total{job="ingress",instance="a",service="door",code="200"}
		idle up{job="edge",instance="a"}
		idle up{job="edge",instance="b"}
		idle process_start_time_seconds{job="edge",instance="a",application="zeus"}
		edge_requests_total{job="edge",instance="a",application="zeus",host="node-a",code="200"}
		edge_requests_total{job="edge",instance="b",application="zeus",host="node-b",code="200"}`)
	f.runInit()
	expectText(t, "<"+f.listPlannedServices()+">"+f.readFile("plans/shop.toml"), "<edge ingress shop>", `exported_service = "shop"`)
}

func TestAServicesOwnErrorsWinOverTheProxys(t *testing.T) {
	t.Parallel()
	f := newInitFixture(t)
	f.addTarget("shop", `shop_requests_total{code="200"} 9`, 8)
	f.addTarget("blog", ``, 8)
	f.addTarget("proxy", `
		proxy_requests_total{service="shop",code="200"} 9
		proxy_requests_total{service="blog",env="staging",code="200"} 90
		proxy_requests_total{service="blog",env="live",code="200"} 9`, 8)
	f.addTarget("mail", ``, 8)
	f.addTarget("caller", `
		api_calls_total{service="mail",code="200"} 9
		api_calls_total{service="bank",code="200"} 9`, 8)
	f.runInit("shop", "blog", "mail")
	expectText(t, f.readFile("plans/mail.toml"), `targets = "up"`, "!caller")
	expectText(t, f.readFile("plans/shop.toml"), `requests = "shop_requests_total"`, "!proxy")
	expectText(t, f.readFile("plans/blog.toml"), `{ env = "live", job = "proxy", service = "blog" }`, `# env="staging"`)
}

func TestOnlyTheBusiestApplicationsGetPlansAndTheirNamesStayText(t *testing.T) {
	t.Parallel()
	f := newInitFixture(t)
	f.addTarget("proxy", ``, 3)
	add := func(host string, increase float64) {
		f.addCounter(labels.FromStrings("__name__", "proxy_requests_total", "code", "200", "job", "proxy", "instance", "a", "host", host), testNow, 15*time.Second, 3, increase)
	}
	for _, host := range []string{"../../etc/a", `b"} or vector(1) #`, "c\nmode = \"enforce\"", "d'''", "e$service", "f.*|.+"} {
		add(host, 100)
	}
	for i := range 200 {
		add(fmt.Sprintf("site%03d", i), 99-float64(i)/4)
	}
	expectText(t, formatResults(f.runInit()), "50 of the applications in its label host have a plan. For site044, site045, site046 and 153 more")
	if plans := f.loadPlans(); len(plans) != 51 || f.sentQueryCount > 100 {
		t.Errorf("%d plans by %d queries", len(plans), f.sentQueryCount)
	}
	for _, plan := range f.loadPlans() {
		if isOdd := plan.Service != "proxy" && !strings.HasPrefix(plan.Service, "site"); isOdd && f.evaluateRules(plan, "1", 1)[0].TotalEvents != 100 {
			t.Errorf("it counts other requests:\n%s", f.readFile(plan.File))
		}
	}
}
