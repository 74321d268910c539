// Package promtest runs queries in tests, with Prometheus' own PromQL engine.
//
// Start reading at New.
package promtest

import (
	"context"
	"errors"
	"math"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"

	"github.com/bakewatch/bakewatch/internal/testkit/memseries"
	"github.com/bakewatch/bakewatch/rules"
	bound "github.com/bakewatch/bakewatch/rules/promql"
)

// StaleMarker is the value that ends a series.
var StaleMarker = math.Float64frombits(value.StaleNaN)

// DeploymentTime is when the deployments of tests go live.
var DeploymentTime = time.Unix(1_700_000_000, 0).UTC()

// TimeAfterDeployment returns an instant, rounded to milliseconds.
func TimeAfterDeployment(seconds float64) time.Time {
	return DeploymentTime.Add(time.Duration(math.Round(seconds*1000)) * time.Millisecond)
}

// TestingT is implemented by *testing.T and *rapid.T.
type TestingT interface {
	Context() context.Context
	Helper()
	Fatalf(format string, args ...any)
}

// InProcessServer is a Prometheus without the network.
type InProcessServer struct {
	store  memseries.Store
	engine *promql.Engine
}

// NewInProcessServer returns an empty server.
func NewInProcessServer(testing.TB) *InProcessServer {
	return &InProcessServer{
		engine: promql.NewEngine(promql.EngineOpts{
			MaxSamples: 1 << 22, Timeout: time.Minute, Parser: parser.NewParser(parser.Options{}),
		}),
	}
}

// Sample is one sample of a series.
type Sample struct{ SecondsAfterDeployment, Value float64 }

// AddSamples stores samples of a series such as `requests_total{code="200"}`. It drops duplicates
// of a timestamp, as Prometheus does.
func (s *InProcessServer) AddSamples(t TestingT, series string, samples ...Sample) {
	t.Helper()
	stored := s.store.FindOrAdd(parseSeriesLabels(t, series))
	for _, sample := range samples {
		err := stored.Add(TimeAfterDeployment(sample.SecondsAfterDeployment).UnixMilli(), sample.Value)
		if err != nil && !errors.Is(err, storage.ErrDuplicateSampleForTimestamp) {
			t.Fatalf("append to %s: %v", series, err)
		}
	}
}

// AddHistogramSample stores one sample of a native histogram.
func (s *InProcessServer) AddHistogramSample(t TestingT, series string, second float64, h *histogram.FloatHistogram) {
	t.Helper()
	if err := s.store.FindOrAdd(parseSeriesLabels(t, series)).AddHistogram(TimeAfterDeployment(second).UnixMilli(), h); err != nil {
		t.Fatalf("append to %s: %v", series, err)
	}
}

func parseSeriesLabels(t TestingT, series string) labels.Labels {
	t.Helper()
	lset, err := parser.NewParser(parser.Options{}).ParseMetric(series)
	if err != nil {
		t.Fatalf("series %s: %v", series, err)
	}
	return lset
}

// RunQueries evaluates the queries at one instant.
func (s *InProcessServer) RunQueries(t TestingT, at time.Time, queries []rules.Query) []rules.QueryResult {
	t.Helper()
	results := make([]rules.QueryResult, len(queries))
	for i, q := range queries {
		text, err := bound.BindTemplate(q.PromQLTemplate, q.PlaceholderValues)
		if err != nil {
			results[i].Err = err
			continue
		}
		results[i].Samples = s.RunQuery(t, at, text)
	}
	return results
}

// RunQuery evaluates a query without placeholders.
func (s *InProcessServer) RunQuery(t TestingT, at time.Time, text string) []rules.Sample {
	t.Helper()
	ctx := t.Context()
	query, err := s.engine.NewInstantQuery(ctx, &s.store, nil, text, at)
	if err != nil {
		t.Fatalf("query %s: %v", text, err)
	}
	defer query.Close()
	result := query.Exec(ctx)
	if result.Err != nil {
		t.Fatalf("query %s: %v", text, result.Err)
	}
	if scalar, err := result.Scalar(); err == nil {
		return []rules.Sample{{Value: scalar.V}}
	}
	vector, err := result.Vector()
	if err != nil {
		t.Fatalf("query %s: %v", text, err)
	}
	var samples []rules.Sample
	for _, sample := range vector {
		samples = append(samples, rules.Sample{Labels: sample.Metric.Map(), Value: sample.F})
	}
	return samples
}
