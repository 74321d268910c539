package kinds_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/promtest"
	"github.com/bakewatch/bakewatch/rules/kinds"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
)

// routeHistory is the requests of one route and version, in each 15s from the first to the last.
type routeHistory struct {
	labels                   string
	first, last, most        int
	badShare, chanceOfResets float64
}

// addTo lets the bad requests both fail and be slow.
func (h routeHistory) addTo(t *testing.T, server *promtest.InProcessServer, random *rand.Rand, jobs ...string) {
	t.Helper()
	samples := map[string][]promtest.Sample{}
	var all, bad float64
	for i := h.first; i <= h.last; i++ {
		if random.Float64() < h.chanceOfResets {
			all, bad = 0, 0
		}
		n := float64(random.IntN(h.most + 1))
		all, bad = all+n, bad+float64(int(n*h.badShare))
		for series, value := range map[string]float64{`calls_total{code="200"`: all - bad, `calls_total{code="503"`: bad, `seconds_bucket{le="0.5"`: all - bad, `seconds_bucket{le="+Inf"`: all} {
			samples[series] = append(samples[series], promtest.Sample{SecondsAfterDeployment: float64(15*i - 4), Value: value})
		}
	}
	for series := range samples {
		for _, job := range jobs {
			server.AddSamples(t, fmt.Sprintf("%s,job=%q,%s}", series, job, h.labels), samples[series]...)
		}
	}
}

func TestProbesAtAnyRateAndStatusChangeNoVerdict(t *testing.T) {
	const evaluations, past = 6, 20
	built, err := kinds.BuildRules(rules.Plan{
		EvaluationInterval: rules.Duration(promtest.EvaluationInterval), BakeDuration: rules.Duration(10 * time.Minute),
		SeriesSelection: rules.SeriesSelection{
			LabelMatchers: map[string]string{"job": "$service"}, VersionLabel: "v",
			RouteLabels: []string{"path", "handler"}, UsualProbes: []string{"/healthz"}, Probes: []string{"/internal/*", "^up$version"},
		},
		Rules: []rules.RuleSpec{
			{Name: "errors", Kind: "error-rate", Window: rules.Duration(time.Minute), Options: []byte(`{"errors":"calls_total{code=~\"5..\"}","requests":"calls_total"}`)},
			{Name: "latency", Kind: "latency", EvaluationMethod: "threshold", Window: rules.Duration(time.Minute), Options: []byte(`{"histogram":"seconds","max":"500ms"}`)},
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	server, seen := promtest.NewInProcessServer(t), map[rules.Verdict]bool{}
	judge := func(rule rules.Rule, service string) (text string) {
		d := rules.Deployment{Service: service, Version: "2", PreviousVersion: "1", OccurredAt: promtest.DeploymentTime}
		evidence := rule.NewEvidence(d)
		server.AnswerBaselineRequests(t, evidence, promtest.TimeAfterDeployment(-15*past))
		for i := 1; i <= evaluations; i++ {
			at := promtest.TimeAfterDeployment(float64(15 * i))
			e := evidence.AddQueryResultsAndEvaluate(at, server.RunQueries(t, at, rule.Queries(d)))
			text, seen[e.Verdict] = text+fmt.Sprintln(e.Verdict, e.Reason), true
		}
		return text
	}
	for seed := range uint64(6) {
		random, plain, probed := rand.New(rand.NewPCG(seed, 8)), fmt.Sprint("plain", seed), fmt.Sprint("probed", seed)
		routeHistory{`v="1",instance="1",path="/buy"`, -past, random.IntN(2) * evaluations, 900, 0.005, 0}.addTo(t, server, random, plain, probed)
		if seed%3 < 2 { // otherwise the version serves no user
			routeHistory{`v="2",instance="2"`, 1, evaluations, 900, float64(seed%3) * 0.4, 0}.addTo(t, server, random, plain, probed)
		}
		for _, route := range []string{`path="/healthz"`, `handler="/internal/db"`, `path="^up$version"`} {
			for i, first := range []int{-past, random.IntN(3)} {
				labels := fmt.Sprintf(`v="%d",instance="%[1]d",%s`, i+1, route)
				routeHistory{labels, first, 2 + random.IntN(evaluations), 1 << random.IntN(14), random.Float64(), random.Float64()}.addTo(t, server, random, probed)
			}
		}
		for _, rule := range built {
			if want, got := judge(rule, plain), judge(rule, probed); got != want {
				t.Errorf("seed %d, with probes:\n%swithout:\n%s", seed, got, want)
			}
		}
	}
	if !seen[rules.VerdictBreached] || len(seen) < 3 {
		t.Errorf("the histories are too much alike: %v", seen)
	}
}

func TestVersionThatAnswersOnlyProbesRunsWithoutTraffic(t *testing.T) {
	server, random := promtest.NewInProcessServer(t), rand.New(rand.NewPCG(1, 8))
	routeHistory{labels: `v="1",instance="1",path="/buy"`, first: -8, most: 90}.addTo(t, server, random, "shop")
	routeHistory{labels: `v="2",instance="2",path="/ready"`, first: -8, most: 90}.addTo(t, server, random, "shop")
	source, _ := servicehealth.NewVersionSource(rules.Plan{
		EvaluationInterval: rules.Duration(promtest.EvaluationInterval),
		SeriesSelection:    rules.SeriesSelection{VersionLabel: "v", RouteLabels: []string{"path"}, Probes: []string{"/ready"}},
		Rules:              []rules.RuleSpec{{Kind: "error-rate", Options: []byte(`{"requests":"calls_total"}`)}},
	}, "production")
	list := servicehealth.NewVersionListQuery([]servicehealth.VersionSource{source}, time.Minute, promtest.EvaluationInterval)
	got := list.ReadVersions(server.RunQueries(t, promtest.DeploymentTime, []rules.Query{list.Query})[0].Samples, promtest.DeploymentTime)[0]
	if len(got) != 2 || got[0].TrafficShare != 1 || got[1].Instances != 1 {
		t.Errorf("%+v", got)
	}
}
