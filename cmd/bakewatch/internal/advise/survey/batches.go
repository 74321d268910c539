package survey

import (
	"context"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// One query is about so many candidates and series at most, unless a single candidate has more series.
const (
	maxCandidatesPerQuery = 100
	maxSeriesPerQuery     = 20_000
)

// batch is candidates with the same label names.
type batch []*Candidate

func (c *Candidate) labelNames() []string { return slices.Sorted(maps.Keys(c.Labels)) }

// groupingWith returns the list for a by that keeps the candidates apart, and the values of more labels.
func (b batch) groupingWith(more ...string) string {
	return probe.LabelList(append(b[0].labelNames(), more...)...)
}

// narrow returns the selector for the series of the batch. It may also select a few others.
func (b batch) narrow(s probe.Selector) probe.Selector {
	sets := make([]map[string]string, len(b))
	for i, c := range b {
		sets[i] = c.Labels
	}
	return withValuesOf(s, sets, b[0].labelNames())
}

func splitIntoBatches(candidates []*Candidate) (batches []batch) {
	byLabelNames := map[string]batch{}
	for _, c := range candidates {
		if key := probe.LabelList(c.labelNames()...); c.err == nil {
			byLabelNames[key] = append(byLabelNames[key], c)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(byLabelNames)) {
		var series float64
		for i, c := range byLabelNames[key] {
			if series += c.seriesCount; i == 0 || series > maxSeriesPerQuery || len(batches[len(batches)-1]) == maxCandidatesPerQuery {
				batches, series = append(batches, nil), c.seriesCount
			}
			batches[len(batches)-1] = append(batches[len(batches)-1], c)
		}
	}
	return batches
}

// queryBatches halves batches whose result is too large. After any other failure, their candidates have the error.
func (s Survey) queryBatches(ctx context.Context, at time.Time, candidates []*Candidate, buildExpr func(batch) string, read func(batch, []rules.Sample)) {
	for batches := splitIntoBatches(candidates); len(batches) > 0; {
		queries := make([]rules.Query, len(batches))
		for i, b := range batches {
			queries[i] = rules.Query{PrometheusName: s.PrometheusName, PromQLTemplate: buildExpr(b)}
		}
		var halves []batch
		for i, result := range s.QueryInstant(ctx, at, queries) {
			switch b := batches[i]; {
			case result.Err == nil:
				read(b, result.Samples)
			case probe.FailedFor(result.Err, rules.QueryResultTooLarge) && len(b) > 1:
				halves = append(halves, b[:len(b)/2], b[len(b)/2:])
			default:
				for _, c := range b {
					c.err = result.Err
				}
			}
		}
		batches = halves
	}
}

// queryEachCandidate is queryBatches for results that keep the candidates' labels.
func (s Survey) queryEachCandidate(ctx context.Context, at time.Time, candidates []*Candidate, buildExpr func(batch) string, read func(*Candidate, []rules.Sample)) {
	s.queryBatches(ctx, at, candidates, buildExpr, func(b batch, samples []rules.Sample) {
		names, byKey := b[0].labelNames(), map[string][]rules.Sample{}
		for _, sample := range samples {
			key := keyOfLabels(sample.Labels, names)
			byKey[key] = append(byKey[key], sample)
		}
		for _, c := range b {
			if own := byKey[keyOfLabels(c.Labels, names)]; len(own) > 0 {
				read(c, own)
			}
		}
	})
}

// withValuesOf allows, for each named label, the values that any of the label sets has. Prometheus looks such a
// list up in its index.
func withValuesOf(s probe.Selector, sets []map[string]string, names []string) probe.Selector {
	for _, name := range names {
		values := map[string]bool{}
		for _, set := range sets {
			values[promql.EscapeDollars(regexp.QuoteMeta(set[name]))] = true
		}
		list := strings.Join(slices.Sorted(maps.Keys(values)), "|")
		s = s.With(newServerMatcher(labels.MatchRegexp, name, list))
	}
	return s
}

// newServerMatcher can only be printed. Compiling a pattern takes longer than many a query.
func newServerMatcher(kind labels.MatchType, label, value string) probe.Matcher {
	return probe.Matcher{Matcher: &labels.Matcher{Type: kind, Name: label, Value: value}}
}

// keyOfLabels is equal for label sets that agree in the named labels.
func keyOfLabels(set map[string]string, names []string) string {
	var key []byte
	for _, name := range names {
		key = strconv.AppendQuote(key, set[name])
	}
	return string(key)
}
