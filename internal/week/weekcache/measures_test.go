package weekcache

import (
	"math"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/histogram"
	engine "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/bakewatch/bakewatch/internal/testkit/memseries"
	"github.com/bakewatch/bakewatch/rules/promql"
)

func newStore(t *testing.T) *memseries.Store {
	t.Helper()
	store := &memseries.Store{}
	find := func(text string) *memseries.Series {
		name, err := parser.NewParser(parser.Options{}).ParseMetric(text)
		if err != nil {
			t.Fatal(err)
		}
		return store.FindOrAdd(name)
	}
	for minute := range 11 {
		at, n := int64(minute)*60_000, float64(minute)
		for text, perMinute := range map[string]float64{
			`all{env="prod",v="1"}`: 90, `all{env="prod",v="2",code="500"}`: 10, `all{env="test"}`: 500, `all{env="prod",path="/health"}`: 500,
			`done{env="prod"}`: 75, `failed{env="prod"}`: 25,
			`took_bucket{env="prod",le="1"}`: 100, `took_bucket{env="prod",le="+Inf"}`: 100,
			`summary{env="prod",quantile="0.5"}`: 1, `summary_sum{env="prod"}`: 20, `summary_count{env="prod"}`: 100,
		} {
			_ = find(text).Add(at, n*perMinute)
		}
		_ = find(`native{env="prod"}`).AddHistogram(at, &histogram.FloatHistogram{Count: n, PositiveSpans: []histogram.Span{{Offset: 1, Length: 1}}, PositiveBuckets: []float64{n}})
	}
	return store
}

func TestQueriesMeasureTheWholeService(t *testing.T) {
	const noData = -1
	errorRate := func(options string) Measure { return listSubjects(newPlan(options, ""), "prod")[0].measures[0] }
	latencies := func(options string) []Measure { return listSubjects(newPlan("", options), "prod")[1].measures }
	prometheus := engine.NewEngine(engine.EngineOpts{MaxSamples: 1000, Timeout: time.Minute, Parser: parser.NewParser(parser.Options{})})
	for name, c := range map[string]struct {
		measure  Measure
		want     float64
		hasLimit bool
	}{
		"probes and other environments are left out":  {errorRate(`, "max": "1%"`), 0.1, true},
		"a written version is ignored":                {errorRate(`, "requests": "all{v='$version'}"`), 0.1, false},
		"an error that is selected twice counts once": {errorRate(`, "grpc_errors": "all{code=~'5..'}"`), 0.1, false},
		"callers' errors are requests too":            {errorRate(`, "caller_errors": "failed"`), 0.28, false},
		"failed jobs are added to completed ones":     {errorRate(`, "errors": "failed", "requests": "done", "requests_exclude_errors": true`), 0.25, false},
		"no series of errors is zero":                 {errorRate(`, "errors": "none"`), 0, false},
		"no requests is no data":                      {errorRate(`, "requests": "none"`), noData, false},
		"the default is p99":                          {latencies("")[0], 0.99, true},
		"milliseconds are converted":                  {latencies(`, "unit": "ms", "quantile": 0.5`)[0], 0.0005, true},
		"a native histogram has a quantile":           {latencies(`, "histogram": "native", "quantile": 0.5`)[0], math.Sqrt2, true},
		"a summary has none":                          {latencies(`, "histogram": "summary"`)[0], noData, true},
		"a mean has no limit":                         {latencies(`, "histogram": "summary"`)[1], 0.2, false},
	} {
		text, _ := promql.BindTemplate(c.measure.Query.PromQLTemplate, c.measure.Query.PlaceholderValues)
		query, err := prometheus.NewInstantQuery(t.Context(), newStore(t), nil, text, time.Unix(600, 0))
		if err != nil {
			t.Fatal(err)
		}
		result := query.Exec(t.Context())
		vector, err := result.Vector()
		warnings, _ := result.Warnings.CountWarningsAndInfo()
		got := append(vector, engine.Sample{F: noData})[0].F
		isRight := math.Abs(got-c.want) < 1e-9 && (c.measure.Limit != nil) == c.hasLimit
		if !isRight || err != nil || warnings > 0 {
			t.Errorf("%s: got %v, limit %v, %v, %v from %s", name, got, c.measure.Limit, err, result.Warnings, text)
		}
	}
}
