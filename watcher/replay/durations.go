package replay

import (
	"fmt"
	"math"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules/latency"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// DurationsName is that of a recording's sum of durations, and of the rule that judges it.
const DurationsName = "duration_sum"

// DurationSeries holds how long requests took. In its rows, Bad is the sum of their durations in seconds.
type DurationSeries CountsSeries

// between returns the recorded part of a period. It assumes that a row's requests came evenly, and were equally slow.
func (s DurationSeries) between(from, to time.Time) (d picture.Durations) {
	for _, row := range s.Rows[CountsSeries(s).indexOfFirstRowEndingAfter(from):] {
		if !row.From.Before(to) {
			break
		}
		length := row.To.Sub(row.From)
		share := float64(min(length, to.Sub(row.From))-max(0, from.Sub(row.From))) / float64(length)
		d.Add(&picture.Durations{Count: share * row.Total, Seconds: share * row.Bad, HasSeries: true})
	}
	return d
}

// slowMeasureName is the measure that shares one rule with the durations, as the tail and the mean do in a latency rule.
const slowMeasureName = "slow"

// withSlow gives durations their two buckets. Without a recorded sum, their mean is unknown.
func withSlow(d picture.Durations, slow EventCounts) picture.Durations {
	if !d.HasSeries {
		d = picture.Durations{Count: slow.Total, Seconds: math.NaN(), HasSeries: true}
	}
	d.Buckets = picture.Buckets{Bounds: slowBounds, Counts: []float64{slow.Total - slow.Bad, slow.Bad}}
	return d
}

var slowBounds = picture.NewBuckets([]float64{picture.UnnamedEdge}).Bounds

func newLatencyOptions(ruleName string) *latency.Options {
	o := &latency.Options{HistogramSelector: "recorded_duration_seconds", Quantile: 0.99}
	if ruleName == slowMeasureName {
		o.MaxLatencyAtQuantile = quantity.MustParse(fmt.Sprintf("%.9fs", picture.UnnamedEdge))
	}
	return o
}
