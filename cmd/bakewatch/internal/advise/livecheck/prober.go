package livecheck

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

const (
	day = 24 * time.Hour
	// searchedPast is how far back the index is searched for series that are rare, such as those of errors.
	searchedPast = 30 * day
	// historyStep is the resolution of the last day.
	historyStep = 5 * time.Minute
	// maxCountedValues limits what a query returns.
	maxCountedValues = 50
)

// prober asks one Prometheus. After the first error it asks nothing more and returns nothing, so a check can be
// written as if there were no errors, provided that it drops what it finds from then on.
type prober struct {
	ctx            context.Context
	server         Prometheus
	prometheusName string
	at             time.Time // the instant of queries
	err            error
}

func (c *Checker) newProber(ctx context.Context, prometheusName string) *prober {
	return &prober{ctx: ctx, server: c.Prometheus, prometheusName: prometheusName, at: c.Now().Truncate(time.Millisecond)}
}

// newQueries takes dollar signs literally, because values from Prometheus may look like placeholders.
func (p *prober) newQueries(format string, args ...any) []rules.Query {
	return []rules.Query{{PrometheusName: p.prometheusName, PromQLTemplate: promql.EscapeDollars(fmt.Sprintf(format, args...))}}
}

func (p *prober) query(format string, args ...any) []rules.Sample {
	return p.queryAt(p.at, format, args...)
}

func (p *prober) queryAt(at time.Time, format string, args ...any) []rules.Sample {
	if p.err != nil {
		return nil
	}
	result := p.server.QueryInstant(p.ctx, at, p.newQueries(format, args...))[0]
	p.err = result.Err
	return result.Samples
}

// queryNumber returns 0 if there is no result.
func (p *prober) queryNumber(format string, args ...any) float64 {
	return firstValueOr(0, p.query(format, args...))
}

func firstValueOr(fallback float64, samples []rules.Sample) float64 {
	if len(samples) == 0 {
		return fallback
	}
	return samples[0].Value
}

// queryHistory returns a value for each historyStep of the span that ends now, or NaN where there is none.
func (p *prober) queryHistory(span time.Duration, expr string) []float64 {
	values := slices.Repeat([]float64{math.NaN()}, int(span/historyStep))
	if p.err != nil {
		return values
	}
	for i, result := range p.server.QueryRange(p.ctx, p.at.Add(historyStep-span), p.at, historyStep, p.newQueries("%s", expr))[0] {
		values[i], p.err = firstValueOr(math.NaN(), result.Samples), cmp.Or(p.err, result.Err)
	}
	return values
}

func (p *prober) countSeries(s probe.Selector) float64 { return p.queryNumber("count(%s)", s) }

// currentValues returns the values that a label has now, the most frequent first.
func (p *prober) currentValues(label string, expr any) (values []string) {
	samples := slices.Clone(p.query("topk(%d, count by (%s) (%s))", maxCountedValues, probe.LabelList(label), expr))
	slices.SortFunc(samples, func(a, b rules.Sample) int {
		return cmp.Or(cmp.Compare(b.Value, a.Value), strings.Compare(a.Labels[label], b.Labels[label]))
	})
	for _, sample := range samples {
		if value := sample.Labels[label]; value != "" {
			values = append(values, value)
		}
	}
	return values
}

func (p *prober) searchedPeriod() rules.TimeRange {
	return rules.TimeRange{From: p.at.Add(-searchedPast), To: p.at}
}

// listValues returns the values that a label had in the searchedPast.
func (p *prober) listValues(label string, s probe.Selector) (values []string) {
	text := s.String()
	if s.Metric == "" && len(s.Matchers) == 0 {
		text = "" // the server needn't look at any series
	}
	if p.err == nil {
		values, p.err = p.server.ListLabelValues(p.ctx, p.prometheusName, label, text, p.searchedPeriod())
	}
	return values
}

func (p *prober) listMetrics(s probe.Selector) []string {
	return p.listValues(model.MetricNameLabel, s)
}

func (p *prober) listLabels(s probe.Selector) (names []string) {
	if p.err == nil {
		names, p.err = p.server.ListLabelNames(p.ctx, p.prometheusName, s.String(), p.searchedPeriod())
	}
	return slices.DeleteFunc(names, func(name string) bool { return strings.HasPrefix(name, "__") })
}

// hadSeries reports whether anything matched in the searchedPast.
func (p *prober) hadSeries(s probe.Selector) bool { return len(p.listMetrics(s)) > 0 }

// hasLabel asks the current series, because a label may have been renamed. Without any, it asks the past ones.
func (p *prober) hasLabel(s probe.Selector, label string) bool {
	labelled := s.With(probe.Present(label))
	return p.countSeries(labelled) > 0 || p.countSeries(s) == 0 && p.hadSeries(labelled)
}

// describeDataAge says how much of the searchedPast the series cover.
func (p *prober) describeDataAge(s probe.Selector) string {
	for _, days := range []int{30, 21, 14, 7, 2} {
		switch {
		case len(p.queryAt(p.at.Add(time.Hour-time.Duration(days)*day), "count(%s)", s)) == 0:
		case days == 30:
			return "in 30 days"
		default:
			return fmt.Sprintf("as far back as there is data, at least %d days", days)
		}
	}
	return "as far back as there is data, less than 2 days"
}
