package moments

import (
	"fmt"
	"math"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/cmd/benchmark/simulator"
)

// How a series becomes requests. Rules were tuned after these were chosen, so don't change them to improve a figure.
const (
	usualRate      = 10    // requests a second, at the series' median
	usualMean      = 0.1   // seconds, at the series' median
	minMean        = 0.001 // for a series that touches 0
	usualErrors    = 0.001 // a share
	slowdown       = 3
	scrapeInterval = 30
)

const service = "shop"

type counter struct {
	series *harness.Series
	value  float64
}

func (c *counter) add(second int, increase float64) {
	c.value += increase
	c.series.Add(second, c.value)
}

// play returns the samples of one instance without labels for versions or routes. It isn't scraped during a gap.
func (m Moment) play() *harness.Store {
	store := &harness.Store{}
	newCounter := func(metric string, labels ...string) *counter {
		return &counter{series: store.FindOrAdd(append(labels, "__name__", metric, "job", service, "instance", "shop:80")...)}
	}
	up := newCounter("up").series
	answered, failed := newCounter("http_requests_total", "code", "200"), newCounter("http_requests_total", "code", "500")
	count, sum := newCounter("http_request_duration_seconds_count"), newCounter("http_request_duration_seconds_sum")
	var buckets []*counter
	for _, edge := range harness.Edges {
		buckets = append(buckets, newCounter("http_request_duration_seconds_bucket", "le", fmt.Sprint(edge)))
	}

	random, median := simulator.NewRandomStream(m.seed, requestStream), m.recording.median(m.series)
	end := maxWatch
	if m.fault != "" {
		end = firstDay
	}
	var bytes *harness.Series
	if m.role == memory {
		bytes = newCounter("process_resident_memory_bytes").series
	}
	for t := -min(m.second, maxHistory); t < end; t += scrapeInterval {
		level := m.recording.at(m.series, m.second+t) / median
		if math.IsNaN(level) {
			continue
		}
		good, bad := m.drawAnswers(random, t, level)
		durations := harness.DrawDurations(random, good+bad, m.meanAt(t, level)/harness.MeanPerMedian, 0)
		scrapedAt := t + scrapeInterval
		up.Add(scrapedAt, 1)
		if bytes != nil {
			bytes.Add(scrapedAt, m.bytesAt(t, level))
		}
		answered.add(scrapedAt, float64(good))
		failed.add(scrapedAt, float64(bad))
		count.add(scrapedAt, float64(good+bad))
		sum.add(scrapedAt, durations.Seconds)
		for i, bucket := range buckets {
			bucket.add(scrapedAt, durations.Buckets[i])
		}
	}
	return store
}

// drawAnswers returns those of the scrape interval from t on. Real requests keep their number and their errors.
func (m Moment) drawAnswers(random simulator.RandomStream, t int, level float64) (good, bad int) {
	switch {
	case m.role != traffic && m.isBusy(t):
		level = 2
	case m.role != traffic:
		level = 1
	case m.series == totalColumn:
		return m.recording.answers(m.second + t)
	}
	requests := random.Poisson(level * usualRate * scrapeInterval)
	bad = random.Binomial(requests, usualErrors)
	return requests - bad, bad
}

// answers spreads a row evenly over its scrape intervals.
func (r *Recording) answers(second int) (good, bad int) {
	from := second % r.rowLength
	part := func(count int) int { return count*(from+scrapeInterval)/r.rowLength - count*from/r.rowLength }
	total := int(r.at(totalColumn, second))
	if errors := r.at(errorsColumn, second); errors > 0 {
		bad = min(total, int(errors))
	}
	return part(total - bad), part(bad)
}

func (m Moment) meanAt(t int, level float64) float64 {
	recorded := max(minMean, level*usualMean)
	if m.role == traffic || m.role == memory {
		recorded = usualMean
	}
	switch {
	case m.fault == slowPeak && t >= 0 && m.isBusy(t):
		return 2 * recorded
	case m.role == tripled && t >= 0:
		return slowdown * recorded
	}
	return recorded
}
