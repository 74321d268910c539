//go:build servers

package servertest

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/prompb"

	"github.com/bakewatch/bakewatch/rules"
)

// refusedForLargeServices has the queries without which the reader must let the server sum.
var refusedForLargeServices = map[string]*regexp.Regexp{
	"sums by instance": regexp.MustCompile(`^(1 \* \()?http_`),
	"sums by version":  regexp.MustCompile(`^(1 \* \(|sum by \(instance.*pod.*?\) \()?http_`),
}

// refusing calls the answers to some queries too large.
type refusing struct {
	rules.Sampler
	queries *regexp.Regexp
}

var tooLarge = rules.QueryResult{Err: rules.NewQueryError(rules.QueryResultTooLarge, "too many series")}

func (s refusing) QueryInstant(ctx context.Context, at time.Time, queries []rules.Query) []rules.QueryResult {
	all := s.Sampler.QueryInstant(ctx, at, queries)
	for i, q := range queries {
		if s.queries.MatchString(q.PromQLTemplate) {
			all[i] = tooLarge
		}
	}
	return all
}

func (s refusing) QueryRange(ctx context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	all := s.Sampler.QueryRange(ctx, from, to, step, queries)
	for i, q := range queries {
		if s.queries.MatchString(q.PromQLTemplate) {
			all[i] = slices.Repeat([]rules.QueryResult{tooLarge}, len(all[i]))
		}
	}
	return all
}

// withNativeHistograms replaces the classic ones. A failed request is slow in them.
func withNativeHistograms(all []prompb.TimeSeries) (changed []prompb.TimeSeries) {
	const metric = "http_request_duration_seconds"
	for _, series := range all {
		names := series.ToLabels(new(labels.NewScratchBuilder(0)), nil)
		if !strings.HasPrefix(names.Get("__name__"), metric) {
			changed = append(changed, series)
		}
		if names.Get("__name__") != "http_requests_total" {
			continue
		}
		bucket, seconds := int32(-3), 0.125
		if names.Get("code") == "500" {
			bucket, seconds = 1, 2
		}
		native := prompb.TimeSeries{Labels: prompb.FromLabels(labels.NewBuilder(names).Set("__name__", metric).Labels(), nil)}
		for _, s := range series.Samples {
			h := histogram.Histogram{Sum: s.Value}
			if !value.IsStaleNaN(s.Value) {
				h = histogram.Histogram{Count: uint64(s.Value), Sum: seconds * s.Value, PositiveSpans: []histogram.Span{{Offset: bucket, Length: 1}}, PositiveBuckets: []int64{int64(s.Value)}}
			}
			native.Histograms = append(native.Histograms, prompb.FromIntHistogram(s.Timestamp, &h))
		}
		changed = append(changed, native)
	}
	return changed
}

func TestNativeHistogramsOfPrometheus2(t *testing.T) {
	all := withNativeHistograms(generateSeries())
	_, verdicts := watchDeployments(t, newSampler(t, startPrometheus2(t, all)))
	_, want := watchDeployments(t, newSampler(t, startPrometheus3(t, all)))
	compareVerdicts(t, verdicts, want)
	var slow []string
	for key, e := range verdicts {
		if e.RuleName == "latency" && e.Verdict == rules.VerdictBreached {
			slow = append(slow, strings.Fields(key)[0])
		}
	}
	slices.Sort(slow)
	if got := slices.Compact(slow); !slices.Equal(got, []string{"mail-eu", "shop-v1"}) {
		t.Errorf("slow: %v", got)
	}
}
