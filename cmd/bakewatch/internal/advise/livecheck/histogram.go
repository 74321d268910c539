package livecheck

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/latency"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// histogram is a native histogram, a classic one with edges, one with vmrange, or a summary.
type histogram struct {
	probe.Selector       // without a suffix
	isNative             bool
	hasRanges, isSummary bool
	// edges are the finite ones that all series have, in order. spellings has how each is written in the label le.
	edges     []float64
	spellings map[float64][]string
}

func (h histogram) buckets() probe.Selector { return h.WithMetric(h.Metric + "_bucket") }

// totalSeries has one series for each histogram.
func (h histogram) totalSeries() probe.Selector {
	if h.isNative {
		return h.Selector
	}
	if h.hasRanges || h.isSummary {
		return h.WithMetric(h.Metric + "_count")
	}
	return h.buckets().With(probe.Equals(model.BucketLabel, "+Inf"))
}

func (c *ruleCheck) findHistogram(key string, s probe.Selector) (h histogram, isFound bool) {
	h = histogram{Selector: s, isNative: c.queryNumber("count(histogram_count(%s))", s) > 0}
	// Over OTLP, a timer without a histogram still has the bucket +Inf.
	hasBuckets := !h.isNative && c.hadSeries(h.buckets().With(probe.NewMatcher(labels.MatchNotEqual, model.BucketLabel, "+Inf")))
	switch {
	case h.isNative:
		return h, true
	case !hasBuckets && c.options["max"] == nil && c.judgesMean() && c.hadSeries(s.WithMetric(s.Metric+"_sum")):
		c.report(newFinding(LevelNote, "buckets", key, "%s has no buckets, so only the mean is judged", s.Metric).withHint(exportBucketsHint))
		h.isSummary = true
		return h, c.findSeries(key, h.totalSeries())
	case !hasBuckets && c.spec.Origin == rules.OriginPreset:
		c.report(newFinding(LevelNote, "buckets", key, "%s has no buckets, so latency isn't judged", s.Metric).withHint(exportBucketsHint).
			withGist("Latency isn't judged"))
		return h, false
	case !hasBuckets && c.hadSeries(s.WithMetric(s.Metric+"_count")):
		c.report(newFinding(LevelError, "buckets", key, "%s has no buckets: it is a summary, or a timer without a histogram", s.Metric).
			withHint(exportBucketsHint + ". Without max, its _sum and _count are enough"))
		return h, false
	case !hasBuckets && c.countSeries(s) > 0:
		c.report(newFinding(LevelError, "buckets", key, "%s is no histogram", s.Metric).withHint("select one, or use a rule of kind query"))
		return h, false
	case !hasBuckets && c.hadSeries(probe.Selector{Metric: s.Metric}) && !c.hadSeries(probe.Selector{Metric: h.buckets().Metric}):
		h.isNative = true
		return h, c.findSeries(key, s)
	case !c.findSeries(key, h.buckets()):
		return h, false
	}
	series := c.query("count by (le, vmrange) (%s)", h.buckets())
	h.edges, h.spellings = findSharedEdges(series)
	h.hasRanges = slices.ContainsFunc(series, func(s rules.Sample) bool { return s.Labels["vmrange"] != "" })
	return h, true
}

const exportBucketsHint = "let the service export buckets (Spring Boot: management.metrics.distribution.percentiles-histogram)"

func (c *ruleCheck) judgesMean() bool {
	isUsable := func(kind rules.ControlGroupKind) bool {
		return kind != rules.ControlLoadTest && kind != rules.ControlLastWeek
	}
	return c.spec.EvaluationMethod == "" && c.spec.RequiredImprovement.IsZero() && (c.spec.ControlGroups == nil || slices.ContainsFunc(c.spec.ControlGroups, isUsable))
}

func findSharedEdges(seriesPerBucket []rules.Sample) (edges []float64, spellings map[float64][]string) {
	series, spellings := map[float64]float64{}, map[float64][]string{}
	for _, bucket := range seriesPerBucket {
		if edge, err := strconv.ParseFloat(bucket.Labels[model.BucketLabel], 64); err == nil && !math.IsNaN(edge) {
			series[edge], spellings[edge] = series[edge]+bucket.Value, append(spellings[edge], bucket.Labels[model.BucketLabel])
		}
	}
	isUnusable := func(edge float64) bool { return math.IsInf(edge, 0) || series[edge] != series[math.Inf(1)] }
	return slices.DeleteFunc(slices.Sorted(maps.Keys(series)), isUnusable), spellings
}

// maxEdgeExcess is how far above max the next edge may be without a warning.
const maxEdgeExcess = 1.05

// checkBuckets checks that the histogram can count the requests that are slower than max, or than is usual.
func (c *ruleCheck) checkBuckets(key string, h histogram, series float64) (slow countedEvents, isCountable bool) {
	var options latency.Options
	if err := json.Unmarshal(c.spec.Options, &options); err != nil || c.err != nil {
		return slow, false
	}
	perSecond := options.HistogramUnitsPerSecond()
	limit, edges := options.MaxLatencyAtQuantile.Value()*perSecond, h.edges
	format := func(edge float64) string { return quantity.Format(edge/perSecond, quantity.UnitSeconds) }
	refuse := func(key, hint, format string, args ...any) (countedEvents, bool) {
		c.report(newFinding(LevelError, "buckets", key, format, args...).withHint("%s", hint))
		return slow, false
	}
	switch {
	case strings.HasSuffix(h.Metric, "_bytes"):
		return refuse(key, "select a histogram of durations", "%s measures bytes, not time", h.Metric)
	case h.isNative && limit == 0 && !c.skipsNotes && c.spec.LoadTestSummary == nil:
		usual := c.queryNumber("histogram_quantile(%v, sum(increase(%s[%s]))) >= 0", options.Quantile, h.Selector, rules.Duration(historySpanFor(series)))
		edge := math.Exp2(math.Ceil(math.Log2(usual))) // as the rule rounds it
		return countedSlowRequests(h, edge, format(edge)), edge > 0
	case h.hasRanges, h.isSummary:
		return slow, false
	case h.isNative:
		return countedSlowRequests(h, limit, format(limit)), limit > 0
	case len(edges) == 0:
		return refuse(key, "let all instances export the same buckets", "the series of %s have no bucket in common", h.Metric)
	case strings.HasSuffix(h.Metric, "_seconds") && perSecond != 1:
		return refuse("unit", "remove unit", "by its name, %s is in seconds", h.Metric)
	case options.HistogramUnit == "" && perSecond == 1 && limit < 10 && looksLikeMilliseconds(h):
		return refuse(key, `set unit = "ms"`, "the buckets of %s go from %v to %v, which looks like milliseconds, but the rule takes them for seconds", h.Metric, edges[0], edges[len(edges)-1])
	case limit == 0 && c.skipsNotes:
		return slow, false
	}
	cutoff := limit
	if limit == 0 {
		cutoff = c.queryNumber("histogram_quantile(%v, sum by (le) (increase(%s[%s]))) >= 0", options.Quantile, h.buckets(), rules.Duration(historySpanFor(series)))
	}
	i := slices.IndexFunc(edges, func(edge float64) bool { return edge >= cutoff*(1-1e-9) })
	switch {
	case i < 0 && limit > 0:
		return refuse("max", "lower max, or add a bucket", "max is %s, but the highest bucket of %s ends at %s", options.MaxLatencyAtQuantile, h.Metric, format(edges[len(edges)-1]))
	case i < 0:
		i = len(edges) - 1
	case limit == 0 && i == 0 && cutoff > 0:
		c.report(newFinding(LevelNote, "buckets", key, "nearly all requests are in the first bucket of %s, so only the mean shows a slowdown below %s", h.Metric, format(edges[0])).withHint("add smaller buckets"))
	case limit > 0 && edges[i] > limit*maxEdgeExcess:
		var choices []string
		for _, edge := range edges[max(0, i-1) : i+1] {
			choices = append(choices, formatEdgeAsLimit(edge/perSecond))
		}
		c.report(newFinding(LevelWarning, "buckets", "max", "%s has no bucket that ends at %s, so requests only count as slow above %s", h.Metric, options.MaxLatencyAtQuantile, format(edges[i])).
			withHint("set max = %s, or add a bucket", rules.JoinOr(choices)))
	}
	return countedSlowRequests(h, edges[i], format(edges[i])), true
}

// looksLikeMilliseconds is true for buckets like 5 to 10,000. Those of slow jobs, such as 1 to 3,600, have a name that says seconds.
func looksLikeMilliseconds(h histogram) bool {
	return !strings.Contains(h.Metric, "second") && h.edges[0] >= 0.5 && h.edges[len(h.edges)-1] >= 1000
}

// formatEdgeAsLimit rounds down to three digits, so that this edge is the next one.
func formatEdgeAsLimit(seconds float64) string {
	value, unit := seconds, "s"
	if seconds < 1 {
		value, unit = seconds*1000, "ms"
	}
	scale := math.Pow(10, 2-math.Floor(math.Log10(max(value, 1e-9))))
	return fmt.Sprintf(`"%.6g%s"`, math.Floor(value*scale+1e-6)/scale, unit)
}
