package scaffold_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/livecheck"
	"github.com/bakewatch/bakewatch/configs"
)

// checkLive returns all findings, and fails the test if check --live --strict would fail.
func (f *initFixture) checkLive() (text string) {
	f.t.Helper()
	daemon := f.loadDaemonFile()
	plans, problems := configs.LoadConfiguredPlans(daemon, testCatalog)
	if len(problems) > 0 {
		f.t.Error(problems)
	}
	sampler, err := f.archive.NewSampler("main")
	f.must(err)
	checker := livecheck.Checker{Prometheus: sampler, Now: func() time.Time { return testNow }, Presets: daemon.PresetsWithErrorRate(testCatalog)}
	for _, plan := range plans {
		for _, found := range checker.CheckPlan(f.t.Context(), plan) {
			if text += found.Message + "; " + found.Hint + "\n"; found.Level != livecheck.LevelNote {
				f.t.Errorf("%s: %+v", plan.Service, found)
			}
		}
	}
	return text
}

func TestRoutesThatBehaveLikeProbesArePointedOutWithTheirLine(t *testing.T) {
	f, random := newInitFixture(t), rand.New(rand.NewPCG(1, 2))
	appender := f.store.Appender(t.Context())
	add := func(job, route string, least, spread int) {
		series, total := f.parseSeries(fmt.Sprintf(`http_requests_total{job=%q,endpoint="health",code="200",path=%q}`, job, route)), 0
		for ago := 100; ago >= 0; ago-- {
			total += least + random.IntN(spread)
			_, err := appender.Append(0, series, testNow.Add(-time.Duration(ago)*15*time.Second).UnixMilli(), float64(total))
			f.must(err)
		}
	}
	add("shop", "/buy", 0, 30)
	add("shop", "/feed", 150, 1)
	add("shop", "/healthz", 3, 1)
	add("shop", "/api/health", 0, 30)
	add("shop", "/$status", 3, 1)
	add("polled", "/a", 3, 1)
	add("polled", "/b", 3, 1)
	for id := range 60 {
		add("shop", fmt.Sprint("/items/", id), 0, 4)
	}
	f.must(appender.Commit())
	const line = `select.probes = ["/$status", "/api/health"]`
	expectText(t, formatResults(f.runInit()), line, `!"/a"`)
	expectText(t, formatResults(f.runInit()), "shop: up to date", line)
	expectText(t, f.checkLive(), line, `!"/a"`)
	f.writeFile("plans/shop.toml", f.readFile("plans/shop.toml")+line)
	expectText(t, formatResults(f.runInit())+f.checkLive(), "!select.probes")
}

func TestEveryScrapedJobHasAPlanOrAReason(t *testing.T) {
	f := newInitFixture(t)
	f.addSeries(`
		http_requests_total{job="shop",instance="a",code="200"}
		haproxy_backend_http_responses_total{job="edge",instance="a",proxy="shop",code="2xx"}
		traefik_service_requests_total{job="traefik",instance="a",service="blog@docker",code="200"}
		house_calls_total{job="house",instance="a"}
		promhttp_metric_handler_requests_total{job="node",instance="a"}`)
	for _, job := range []string{"shop", "edge", "traefik", "house", "node", "written", "a\x1bb"} {
		f.addSeries(fmt.Sprintf(`idle up{job=%q,instance="a"}`, job))
	}
	f.addCounter(f.parseSeries(`up{job="gone",instance="a"}`), testNow, time.Second, 2, -1)
	f.writeFile("plans/own.toml", "service = 'own'\nowner = 'web'\nselect.match.job = 'written'\nrule = [{ kind = 'up' }]")
	expectText(t, formatResults(f.runInit()), "edge: no plan: it counts for shop", "gone: no plan: all its targets are down", "house: created: house_calls_total",
		"node: no plan: it is part of the monitoring", "a-b: created: only its instances", "!shop: no plan", "!traefik: no plan", "!written")
	expectText(t, formatResults(f.runInit("shop")), "!no plan")
}

func TestLiveCheckAdvisesNoVersionThatInitRejects(t *testing.T) {
	f := newInitFixture(t)
	f.addSeries(`
		haproxy_backend_http_responses_total{job="edge",instance="a",namespace="n",pod="p",proxy="old",code="2xx"}
		idle haproxy_process_build_info{job="edge",instance="a",version="2.6"}
		idle kube_pod_labels{namespace="n",pod="p",label_version="2.6"}
		http_requests_total{job="api",instance="a",code="200",version="v1",path="/ping"}
		http_requests_total{job="api",instance="a",code="200",version="v2",path="/ping"}
		idle jmx_exporter_build_info{job="api",instance="a",version="1.0"}`)
	f.runInit()
	expectText(t, f.checkLive(), "versions can't be told apart", "!in [select], use", "latency isn't judged", "all series of http_requests_total are probes")
}
