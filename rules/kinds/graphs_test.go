package kinds_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/histogram"

	"github.com/bakewatch/bakewatch/internal/judge/adapter"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/promtest"
	"github.com/bakewatch/bakewatch/rules/kinds"
)

// graphOf returns "" for a rule of the picture, and for one that shows a query of its own.
func graphOf(rule rules.Rule, d rules.Deployment) string {
	if drawn, is := rule.(interface {
		ShowGraph(rules.Deployment) rules.QueryText
	}); is {
		return drawn.ShowGraph(d).String()
	}
	return ""
}

// newTwoVersions has ten minutes on both sides of the deployment. Version 1 has the same requests, and none is bad.
func newTwoVersions(t *testing.T) *promtest.InProcessServer {
	t.Helper()
	s := promtest.NewInProcessServer(t)
	for version, bad := range map[string]float64{"1": 0, "2": 1} {
		target := fmt.Sprintf(`job="checkout",instance="i%[1]s",pod="%[1]s-a",slot="s%[1]s",version=%[1]q}`, version)
		for series, perSecond := range map[string]float64{
			`r_total{route="/pay",code="500",`: bad, `r_total{route="/pay",code="200",`: 2 - bad, `r_total{route="/health",code="200",`: 10,
			`r_total{route="/",code="200",grpc="13",`: 2 * bad, `r_total{route="/",code="200",`: 8 - 2*bad,
			`d_bucket{le="1.0",`: 10 - 4*bad, `d_bucket{le="+Inf",`: 10, `d_count{`: 10, `d_sum{`: 1 + 6*bad,
			`uses_total{`: bad, `sessions_total{`: 4, `info{`: 0,
		} {
			var samples []promtest.Sample
			for second := 0.0; second <= 1200; second += 15 {
				samples = append(samples, promtest.Sample{SecondsAfterDeployment: second - 600, Value: 1 + perSecond*second})
			}
			s.AddSamples(t, series+target, samples...)
		}
		for second := 15.0; second <= 1200; second += 15 {
			s.AddHistogramSample(t, "native{"+target, second-600, &histogram.FloatHistogram{
				Count: 10 * second, Sum: (6 + 3*bad) * second, PositiveSpans: []histogram.Span{{Length: 2}}, PositiveBuckets: []float64{(10 - 4*bad) * second, 4 * bad * second},
			})
		}
	}
	return s
}

func TestTheShownQueryIsShortAndDrawsTheRulesFigure(t *testing.T) {
	t.Parallel()
	const failures = `"requests": "r_total", "errors": "r_total{code=\"500\"}"`
	const slow = `, "quantile": 0.99, "max": "1s", "unit": "s"`
	cases := map[string]struct {
		kind, options string
		want          float64
		focus         picture.Focus // zero: the rule's own
	}{
		"errors":      {kind: "error-rate", options: failures, want: 0.1},
		"no errors":   {kind: "error-rate", options: `"requests": "r_total", "errors": "r_total{code=\"503\"}"`},
		"gRPC":        {kind: "error-rate", options: failures + `, "grpc_errors": "r_total{grpc=\"13\"}"`, want: 0.3},
		"route":       {"error-rate", failures, 0.5, picture.Focus{Measure: picture.Errors, Labels: map[string]string{"route": "/pay"}}},
		"slow":        {kind: "latency", options: `"histogram": "d"` + slow, want: 0.4},
		"mean":        {"latency", `"histogram": "d"` + slow, 0.7, picture.Focus{Measure: picture.MeanDuration}},
		"native":      {kind: "latency", options: `"histogram": "native"` + slow, want: 0.4},
		"native mean": {"latency", `"histogram": "native"` + slow, 0.9, picture.Focus{Measure: picture.MeanDuration}},
		"crash":       {kind: "crash", options: `"restarts": "uses_total", "max": 2`, want: 300},
		"adoption":    {kind: "adoption", options: `"uses": "uses_total", "per": "sessions_total"`, want: 0.25},
		"feedback":    {kind: "feedback", options: `"complaints": "uses_total", "per": "sessions_total"`, want: 0.25},
		"traffic":     {kind: "traffic", options: `"requests": "sessions_total", "planned": "50%"`, want: 0.5},
	}
	s := newTwoVersions(t)
	for by, selection := range map[string]rules.SeriesSelection{
		"label": {VersionLabel: "version"}, "pods": {PodLabel: "pod"},
		"join":  {VersionJoin: &rules.VersionJoin{MetricName: "info", SharedLabels: []string{"job", "instance"}, VersionLabel: "version"}},
		"slots": {SlotMatchers: map[string]map[string]string{"blue": {"slot": "s1"}, "green": {"slot": "s2"}}},
	} {
		selection.LabelMatchers, selection.RouteLabels, selection.Probes = map[string]string{"job": "$service"}, []string{"route"}, []string{"/health"}
		for name, c := range cases {
			plan := newPlan(rules.RuleSpec{Name: name, Kind: c.kind, Window: rules.Duration(5 * time.Minute), Options: []byte("{" + c.options + "}")})
			plan.SeriesSelection, plan.BakeDuration = selection, rules.Duration(time.Hour)
			built, err := kinds.BuildRules(plan)
			if err != nil {
				t.Fatal(err)
			}
			text := showQuery(t, s, built[0], c.focus)
			got := s.RunQuery(t, promtest.TimeAfterDeployment(600), text)
			if isRight := len(got) == 1 && math.Abs(got[0].Value-c.want) < 1e-6; !isRight || len(text) > 400 {
				t.Errorf("%s by %s: got %v, want %v from %s", name, by, got, c.want, text)
			}
			if by == "pods" && c.kind == "error-rate" && !strings.Contains(text, `pod=~"2-a"`) {
				t.Errorf("%s doesn't name the pods", text)
			}
		}
	}
}

func showQuery(t *testing.T, s *promtest.InProcessServer, rule rules.Rule, focus picture.Focus) string {
	t.Helper()
	d := rules.Deployment{Service: "checkout", Environment: "production", Version: "2", Slot: "green", OccurredAt: promtest.DeploymentTime}
	e, isOfPicture := rule.NewEvidence(d).(*adapter.Evidence)
	if !isOfPicture {
		return graphOf(rule, d)
	}
	e.Source.Depth = read.NoPast
	reader := read.NewReader(e.Source, d, d.OccurredAt)
	for request, ok := reader.NextRequest(); ok; request, ok = reader.NextRequest() {
		reader.Learn(slices.Collect(slices.Chunk(s.RunQueries(t, request.From, request.Queries), 1)), picture.Periods{})
	}
	e.Judge.Learn(reader.TakePast())
	at := d.OccurredAt.Add(promtest.EvaluationInterval)
	e.Judge.Judge(reader.Read(at, s.RunQueries(t, at, reader.Queries())))
	if focus.Measure == 0 {
		focus = e.Judge.Focus()
	}
	return reader.Show(focus).String()
}
