package latency

import (
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/internal/shift"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

// ratioAboveQuantile returns 1-q without the float's error: 0.01 for 0.99.
func ratioAboveQuantile(q float64) float64 { return math.Round((1-q)*1e12) / 1e12 }

func cutHistogramSuffix(metric string) (base string, suffixed bool) {
	for _, suffix := range []string{"_bucket", "_count", "_sum"} {
		if base, found := strings.CutSuffix(metric, suffix); found {
			return base, true
		}
	}
	return metric, false
}

// The results of newQueryBuilder's queries.
const (
	bucketCountsResultIndex = iota
	seriesPerBucketResultIndex
	nativeTotalResultIndex
	nativeWithinLimitResultIndex
	nativeSeriesCountResultIndex
)

// parseSlowAndTotalRequests adds the counts of classic and native histograms: instances may differ. Requests are slow above
// the limit. Native histograms are only counted by queriedLimit, which the queries name.
func parseSlowAndTotalRequests(got []rules.QueryResult, queriedLimit, limit, unitsPerSecond float64) (threshold.Observation, error) {
	if err := counting.CheckIsCounter(got[bucketCountsResultIndex].Samples, "the histogram"); err != nil {
		return threshold.Observation{}, err
	}
	_, native, err := threshold.ReadCount(got[nativeSeriesCountResultIndex], "series of the histogram")
	classic := len(got[seriesPerBucketResultIndex].Samples) > 0
	switch {
	case native && (len(got[nativeWithinLimitResultIndex].Samples) == 0 || queriedLimit != limit):
		return threshold.Observation{}, rules.NewQueryError(rules.QueryPlaceholderUnbound, "a native histogram needs the option max")
	case err != nil:
		return threshold.Observation{}, err
	case !native && !classic:
		return threshold.Observation{}, rules.NewQueryError(rules.QueryResultEmpty, "there is no series of the histogram")
	case !native:
		return readClassicSlowRequests(got[bucketCountsResultIndex], got[seriesPerBucketResultIndex], limit, unitsPerSecond)
	case !classic:
		return readNativeSlowRequests(got[nativeTotalResultIndex], got[nativeWithinLimitResultIndex])
	}
	observation, errClassic := readClassicSlowRequests(got[bucketCountsResultIndex], got[seriesPerBucketResultIndex], limit, unitsPerSecond)
	more, errNative := readNativeSlowRequests(got[nativeTotalResultIndex], got[nativeWithinLimitResultIndex])
	observation.BadEvents, observation.TotalEvents = observation.BadEvents+more.BadEvents, observation.TotalEvents+more.TotalEvents
	return observation, errors.Join(errClassic, errNative)
}

// readNativeSlowRequests returns an error when a histogram reduces its resolution: that changes the
// past counts, so the increase is unknown.
func readNativeSlowRequests(all, fast rules.QueryResult) (threshold.Observation, error) {
	count, _, errCount := threshold.ReadCount(all, "requests")
	kept, _, errKept := threshold.ReadSingleValueIfAny(fast, "requests within the limit")
	if err := errors.Join(errCount, errKept); err != nil {
		return threshold.Observation{}, err
	}
	if kept > count+0.5 {
		return threshold.Observation{}, rules.NewQueryError(rules.QueryResultNotANumber, "%.0f of %.0f requests are within the limit: the histogram changed its resolution", kept, count)
	}
	return threshold.Observation{BadEvents: countSlowRequests(count, kept), TotalEvents: count, ShownQueryIndex: nativeWithinLimitResultIndex}, nil
}

func readClassicSlowRequests(counts, series rules.QueryResult, limit, unitsPerSecond float64) (threshold.Observation, error) {
	ranges, err := shift.ReadRanges(counts.Samples, unitsPerSecond)
	if err != nil || hasOnlyRanges(series) {
		return threshold.Observation{BadEvents: ranges.SurelyAbove(limit), TotalEvents: ranges.Total()}, err
	}
	have, counted := map[float64]float64{}, map[float64]float64{} // made here, they stay on the stack: a baseline has thousands of instants
	if err := errors.Join(addByBucketEdge(have, series, unitsPerSecond), addByBucketEdge(counted, counts, unitsPerSecond)); err != nil {
		return threshold.Observation{}, err
	}
	edge, err := findLowestSharedEdgeAboveLimit(have, limit)
	if err != nil {
		return threshold.Observation{}, err
	}
	total := counted[math.Inf(1)]
	observation := threshold.Observation{BadEvents: countSlowRequests(total, counted[edge]) + ranges.SurelyAbove(edge), TotalEvents: total + ranges.Total(), GoodEventsCountedEarly: max(0, counted[edge]-total)}
	if !isSameBucketEdge(edge, limit) {
		observation.Note = "Measured at " + quantity.Format(edge, quantity.UnitSeconds) + ", the next bucket of the histogram."
	}
	return observation, nil
}

func hasOnlyRanges(series rules.QueryResult) bool {
	return !slices.ContainsFunc(series.Samples, func(s rules.Sample) bool { return !shift.IsRange(s) })
}

var errNoCommonBucket = errors.New("the series have no common bucket")

// countSlowRequests ignores rounding errors below 0.
func countSlowRequests(total, fast float64) float64 { return max(0, total-fast) }

func isSameBucketEdge(a, b float64) bool { return math.Abs(a-b) <= 1e-9*math.Abs(b) }

// addByBucketEdge adds a result to the counts by the label le, in seconds: 0.5 and 0.50 are the same.
func addByBucketEdge(counts map[float64]float64, result rules.QueryResult, unitsPerSecond float64) error {
	for _, sample := range result.Samples {
		if shift.IsRange(sample) {
			continue
		}
		edge, err := strconv.ParseFloat(sample.Labels["le"], 64)
		if err != nil || math.IsNaN(edge) {
			return rules.NewQueryError(rules.QueryResultWrongType, "a bucket has le=%q", sample.Labels["le"])
		}
		if math.IsNaN(sample.Value) || math.IsInf(sample.Value, 0) || sample.Value < 0 {
			return rules.NewQueryError(rules.QueryResultNotANumber, "the bucket le=%q counts %v", sample.Labels["le"], sample.Value)
		}
		counts[edge/unitsPerSecond] += sample.Value
	}
	return nil
}

// findLowestSharedEdgeAboveLimit returns the lowest edge at or above the limit that all series have. With a
// bucket that only some series have, all requests of the others would count as slow.
func findLowestSharedEdgeAboveLimit(series map[float64]float64, limit float64) (float64, error) {
	everywhere := series[math.Inf(1)]
	if everywhere == 0 {
		return 0, rules.NewQueryError(rules.QueryResultWrongType, "the histogram has no bucket le=\"+Inf\"")
	}
	best := math.Inf(1)
	for edge, n := range series {
		if n == everywhere && edge < best && (edge >= limit || isSameBucketEdge(edge, limit)) {
			best = edge
		}
	}
	if math.IsInf(best, 1) {
		return 0, rules.NewQueryError(rules.QueryResultWrongType, "%w at or above %s", errNoCommonBucket, quantity.Format(limit, quantity.UnitSeconds))
	}
	return best, nil
}
