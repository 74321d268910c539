package latency

import (
	"errors"
	"math"
	"strings"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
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

var (
	errNoSeries       = rules.NewQueryError(rules.QueryResultEmpty, "there is no series of the histogram")
	errNoCommonBucket = errors.New("the series have no common bucket")
)

// countSlow counts above the first edge from the limit that all series have. At another, some series' requests would all seem slow.
func countSlow(b picture.Buckets, limit float64) (o threshold.Observation, _ error) {
	edge := b.EdgeFrom(limit)
	switch {
	case b.IsEmpty():
		return o, errNoSeries
	case edge == 0:
		return o, rules.NewQueryError(rules.QueryResultWrongType, "%w at or above %s", errNoCommonBucket, formatTime(limit))
	case edge != limit:
		o.Note = "Measured at " + formatTime(edge) + ", the next bucket of the histogram."
	}
	slow := b.SurelyAbove(edge)
	o.BadEvents, o.GoodEventsCountedEarly, o.TotalEvents = max(0, slow), max(0, -slow), b.Total()
	return o, nil
}
