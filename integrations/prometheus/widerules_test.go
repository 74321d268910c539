package prometheus_test

import (
	"fmt"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
	"github.com/bakewatch/bakewatch/rules/promql"
)

var serviceMatchers = map[string]string{"job": "$service"}

var seriesSelections = map[string]rules.SeriesSelection{
	"no versions":     {LabelMatchers: serviceMatchers},
	"version label":   {LabelMatchers: serviceMatchers, VersionLabel: "version"},
	"target_info":     {LabelMatchers: serviceMatchers, VersionJoin: &rules.VersionJoin{MetricName: "target_info", SharedLabels: []string{"job", "instance"}, VersionLabel: "service_version"}},
	"kube_pod_labels": {LabelMatchers: map[string]string{"job": "$service", "namespace": "shop"}, VersionJoin: &rules.VersionJoin{MetricName: "kube_pod_labels", SharedLabels: []string{"namespace", "pod"}, VersionLabel: "label_version"}},
	"slots":           {LabelMatchers: serviceMatchers, SlotMatchers: map[string]map[string]string{"blue": {"slot": "blue"}, "green": {"slot": "green"}}},
}

// selectionsToTry leaves one to the race detector, under which PromQL is slow. They differ only in their queries.
func selectionsToTry() map[string]rules.SeriesSelection {
	if testing.Short() {
		return map[string]rules.SeriesSelection{"version label": seriesSelections["version label"]}
	}
	return seriesSelections
}

// buildFiveRules returns rules that send every form of query.
func buildFiveRules(t testing.TB, selection rules.SeriesSelection) []rules.Rule {
	t.Helper()
	plan := rules.Plan{PrometheusName: "main", EvaluationInterval: rules.Duration(15 * time.Second), SeriesSelection: selection, FalseAlarmRate: 0.01}
	for _, rule := range [][2]string{
		{"error-rate", `{"errors": "requests_total{code=~\"5..\"}", "requests": "requests_total"}`},
		{"latency", `{"histogram": "duration_seconds", "max": "500ms"}`},
		{"crash", `{"restarts": "restarts_total"}`},
		{"up", `{}`},
		{"query", `{"expr": "sum(rate(requests_total{job=\"$service\",code=\"500\"}[1m])) / sum(rate(requests_total{job=\"$service\"}[1m])) or vector(0)", "max": "1"}`},
	} {
		plan.Rules = append(plan.Rules, rules.RuleSpec{Name: rule[0], Kind: rule[0], Window: rules.Duration(time.Minute), Options: []byte(rule[1])})
	}
	built, err := kinds.BuildRules(plan)
	if err != nil {
		t.Fatal(err)
	}
	return built
}

// newCanary returns a deployment whose version is the previous version of the next service.
func newCanary(service string, i int) rules.Deployment {
	return rules.Deployment{
		Service: service, Environment: "production", Version: fmt.Sprintf("1.%d.0", i+1), PreviousVersion: fmt.Sprintf("1.%d.0", i),
		Strategy: rules.StrategyCanary, Slot: []string{"blue", "green"}[i%2], OccurredAt: dataStart.Add(4 * time.Minute),
	}
}

// addServiceSeries stores an old pod, and a new one that is relabelled later. Every third service has native histograms.
func addServiceSeries(t *testing.T, p *samplerPair, d rules.Deployment, i int) {
	t.Helper()
	for j, pod := range []struct {
		name, version, role string
		from, to            int
	}{{"old", d.PreviousVersion, "stable", 0, 40}, {"new", d.Version, "canary", 16, 24}, {"new", d.Version, "stable", 24, 40}} {
		name := pod.name + strconv.Itoa(i)
		add := func(perScrape, start float64, pairs ...string) {
			values := slices.Repeat([]float64{math.NaN()}, pod.to)
			for k := pod.from; k < pod.to; k++ {
				values[k] = start + perScrape*float64(k*(i+1))
			}
			p.addSeries(t, labels.FromStrings(pairs...), values)
		}
		target := []string{"job", d.Service, "namespace", "shop", "pod", name, "instance", name, "role", pod.role, "version", pod.version, "slot", []string{"blue", "green"}[min(j, 1)]}
		with := func(metric string, more ...string) []string {
			return slices.Concat(target, []string{"__name__", metric}, more)
		}
		add(0, 1, with("up")...)
		add(0, 1, with("target_info", "service_version", pod.version)...)
		add(0, 1, "__name__", "kube_pod_labels", "namespace", "shop", "pod", name, "role", pod.role, "label_version", pod.version)
		add(0.5, 0, with("restarts_total")...)
		add(10, 0, with("requests_total", "code", "200")...)
		if i%2 == 0 {
			add(1, 0, with("requests_total", "code", "500")...)
		}
		if i%3 == 0 {
			addNativeHistogram(t, p, labels.FromStrings(with("duration_seconds")...), pod.from, pod.to)
			continue
		}
		add(10, 0, with("duration_seconds_count")...)
		add(9, 0, with("duration_seconds_bucket", "le", "0.5")...)
		add(10, 0, with("duration_seconds_bucket", "le", "+Inf")...)
	}
}

func addNativeHistogram(t *testing.T, p *samplerPair, series labels.Labels, from, to int) {
	t.Helper()
	appender := p.store.Appender(t.Context())
	for k := from; k < to; k++ {
		n := float64(k)
		h := &histogram.FloatHistogram{Count: 3 * n, Sum: n, PositiveSpans: []histogram.Span{{Offset: -1, Length: 2}}, PositiveBuckets: []float64{2 * n, n}}
		if _, err := appender.AppendHistogram(0, series, dataStart.Add(time.Duration(k)*15*time.Second).UnixMilli(), nil, h); err != nil {
			t.Fatal(err)
		}
	}
	if err := appender.Commit(); err != nil {
		t.Fatal(err)
	}
}

func TestQueriesOfRulesAreWidened(t *testing.T) {
	p, services := newSamplerPair(t), hostileNames[:6]
	for i, service := range services[:5] { // the last has no series
		addServiceSeries(t, p, newCanary(service, i), i)
	}
	var shapes promql.ShapeCache
	for name, selection := range selectionsToTry() {
		var queries, baselines []rules.Query
		for _, rule := range buildFiveRules(t, selection) {
			for i, service := range services {
				d := newCanary(service, i)
				for _, q := range rule.Queries(d) {
					if reason := shapes.ExplainWhySentAlone(q.PromQLTemplate); reason != "" {
						t.Fatalf("%s: %s is sent alone: %s", name, q.PromQLTemplate, reason)
					}
					if i%2 == 0 {
						q = spellOutService(q)
					}
					queries = append(queries, q)
				}
				if learner, is := rule.NewEvidence(d).(rules.EvidenceNeedingBaseline); is {
					request, _ := learner.NextBaselineRequest()
					baselines = append(baselines, request.Queries...)
				}
			}
		}
		for kind, ask := range map[string]struct {
			instants int
			queries  []rules.Query
		}{"evaluation": {1, queries}, "catching up": {4, queries}, "baseline": {4, baselines}} {
			p.resetWideSampler(t)
			from := dataStart.Add(6*time.Minute - time.Duration(ask.instants-1)*time.Minute) // ends at the relabelling
			difference, results := p.findDifference(t, from, ask.instants, ask.queries)
			if difference != "" {
				t.Fatalf("%s, %s: %s", name, kind, difference)
			}
			withData := len(slices.DeleteFunc(results, func(r []rules.QueryResult) bool { return len(r[len(r)-1].Samples) == 0 }))
			const probesForNative = 1
			if requests := int(p.wideServer.requestCount.Load()); (requests-probesForNative)*len(services) > len(ask.queries) || p.wideServer.failedCount.Load() > 0 || 3*withData < len(ask.queries) {
				t.Errorf("%s, %s: %d requests (%d failed) for %d queries (%d with data)", name, kind, requests, p.wideServer.failedCount.Load(), len(ask.queries), withData)
			}
		}
	}
}

func TestRulesShareTheCountOfRequests(t *testing.T) {
	plan := rules.Plan{PrometheusName: "main", EvaluationInterval: rules.Duration(15 * time.Second), SeriesSelection: seriesSelections["version label"], FalseAlarmRate: 0.01}
	for kind, options := range map[string]string{
		"error-rate": `{"errors": "errors_total", "requests": "requests_total"}`,
		"traffic":    `{"requests": "requests_total", "planned": "5%"}`,
	} {
		plan.Rules = append(plan.Rules, rules.RuleSpec{Name: kind, Kind: kind, Window: rules.Duration(time.Minute), Options: []byte(options)})
	}
	built, err := kinds.BuildRules(plan)
	if err != nil {
		t.Fatal(err)
	}
	var counts atomic.Int64
	s, _ := newSamplerOfFakeServer(t, func(w http.ResponseWriter, r *http.Request) {
		counts.Add(int64(strings.Count(r.FormValue("query"), `requests_total{job="checkout",version="1.1.0"}[1h]`)))
		newSuccessHandler("vector", "[]", "")(w, r)
	})
	d := newCanary("checkout", 0)
	if s.QueryInstant(t.Context(), time.Now(), append(built[0].Queries(d), built[1].Queries(d)...)); counts.Load() != 1 {
		t.Errorf("the version's requests were counted %d times", counts.Load())
	}
}
