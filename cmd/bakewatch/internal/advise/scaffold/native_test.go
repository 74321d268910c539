package scaffold_test

import (
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/histogram"
)

func TestNativeHistogramOfAnyNameCountsTheRequests(t *testing.T) {
	f := newInitFixture(t)
	f.addSeries(`up{job="cart", instance="a"}`)
	series := f.parseSeries(`cart_request_duration_seconds{job="cart", instance="a", code="200"}`)
	appender := f.store.Appender(t.Context())
	for scrape := range 40 {
		count := float64(100 * (scrape + 1))
		at := testNow.Add(time.Duration(scrape-40) * 15 * time.Second)
		durations := &histogram.FloatHistogram{Count: count, Sum: count, PositiveSpans: []histogram.Span{{Length: 1}}, PositiveBuckets: []float64{count}}
		_, err := appender.AppendHistogram(0, series, at.UnixMilli(), nil, durations)
		f.must(err)
	}
	f.must(appender.Commit())
	f.runInit()
	expectText(t, f.readFile("plans/cart.toml"), `requests = "cart_request_duration_seconds_count"`, `histogram = "cart_request_duration_seconds"`)
}
