package scaffold_test

import "testing"

func TestSecondRunProposesChangesAndWritesNothing(t *testing.T) {
	const header = "service = 'shop'\nowner = 'web'\n"
	const fitting = "preset = 'prometheus-http'\nselect.version = 'version'\nselect.match = { job = 'shop', namespace = 'live' }\n"
	for name, test := range map[string]struct {
		plan string
		want string
	}{
		"the team's choices":            {header + fitting + "bake = '1h'\n[[rule]]\nkind = 'error-rate'\nmax = '1%'\n[[rule]]\nkind = 'latency'", "shop: up to date"},
		"the other namespace":           {header + "preset = 'prometheus-http'\nselect = { version = 'version', match = { job = 'shop', namespace = 'test' } }", "shop: up to date"},
		"another name":                  {"service = 'store'\nowner = 'web'\n" + fitting, "store: up to date"},
		"namespaces added up":           {header + "preset = 'prometheus-http'\nselect.version = 'version'", `set select.match = { job = "$service", namespace = "live" }: the plan also counts`},
		"a wrong namespace":             {header + "preset = 'prometheus-http'\nselect.match = { job = 'shop', namespace = 'old' }", "the plan selects no series"},
		"no versions":                   {header + "preset = 'prometheus-http'", `set select.version = "version": it tells versions apart`},
		"a wrong version label":         {header + "preset = 'prometheus-http'\nselect.version = 'v'", "the series have no label v"},
		"a wrong join":                  {header + "preset = 'prometheus-http'\nselect.join = { metric = 'target_info', on = ['job', 'instance'], label = 'service_version' }", "the join with target_info finds no version"},
		"a wrong preset":                {header + "preset = 'spring-boot'", `set preset = "prometheus-http"`},
		"a short interval":              {header + fitting + "interval = '5s'", `set interval = "15s"`},
		"only a default rule is listed": {header + fitting + "[[rule]]\nkind = 'error-rate'", "shop: up to date"},
		"a wrong status label": {
			header + fitting + "[[rule]]\nkind = 'error-rate'\nerrors = 'http_requests_total{status=~\"5..\"}'\nrequests = 'http_requests_total'",
			`set errors = 'http_requests_total{code=~"5.."}'`,
		},
		"other metrics": {header + "[[rule]]\nkind = 'query'\nexpr = 'up'\nmin = 1", "shop: not compared"},
		"a broken plan": {header + "preset = 'none'", "mine.toml has errors"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newInitFixture(t)
			f.addSeries(`
				http_requests_total{job="shop",namespace="live",code="200",version="1"}
				http_requests_total{job="shop",namespace="test",code="200",version="2"}
				http_request_duration_seconds_bucket{job="shop",namespace="live",le="+Inf",version="1"}
				http_request_duration_seconds_bucket{job="shop",namespace="test",le="+Inf",version="2"}`)
			f.writeFile("plans/web/mine.toml", test.plan)
			expectText(t, formatResults(f.runInit()), test.want)
			if f.readFile("plans/web/mine.toml") != test.plan || f.readFile("plans/shop.toml") != "" {
				t.Error("a file was written")
			}
		})
	}
}

func TestNoPlanReplacesAFileOrGoesWhereItIsNotLoaded(t *testing.T) {
	f := newInitFixture(t)
	f.addSeries(`http_requests_total{job="shop",code="200"}`)
	f.writeFile("plans/shop.toml", "not TOML")
	expectText(t, formatResults(f.runInit())+f.readFile("plans/shop.toml"), "shop: skipped", "shop.toml exists", "not TOML")

	f.writeFile("bakewatch.toml", "plans = ['teams/*/*.toml']\n[prometheus.main]\nurl = 'http://unused'")
	expectText(t, formatResults(f.runInit()), "shop: skipped: no glob")
}
