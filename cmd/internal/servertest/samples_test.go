//go:build servers

package servertest

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/storage"
)

const scrapeInterval = 15 * time.Second

// The samples are recent, because servers refuse old ones, and over, because some hide the newest.
var (
	samplesEnd   = time.Now().Add(-5 * time.Minute).Truncate(time.Minute)
	deployedAt   = samplesEnd.Add(-12 * time.Minute)
	samplesStart = samplesEnd.Add(-50 * time.Minute)
)

// templateByService has names that mean something else in a regular expression.
var templateByService = map[string]string{
	"shop.v1": "labelled", "shop-v1": "labelled", "c++/db": "labelled", "idle": "labelled",
	"mail": "joined", "mail.eu": "joined", "mail-eu": "joined",
}

// generateSeries returns the samples of a rolling deployment of every service, with what is hard to count: series that
// are born with a value, end with a staleness marker, restart from zero, get other labels, or miss scrapes.
func generateSeries() (all []prompb.TimeSeries) {
	for service, template := range templateByService {
		random := rand.New(rand.NewPCG(uint64(len(service)), uint64(service[len(service)-3])))
		for i, p := range []testPod{
			{version: "1.0.0", from: samplesStart, to: deployedAt.Add(3 * time.Minute)},
			{version: "1.0.0", from: samplesStart, to: deployedAt.Add(6 * time.Minute), gapAt: deployedAt.Add(-10 * time.Minute)},
			{version: "2.0.0", from: deployedAt, to: samplesEnd, restartAt: deployedAt.Add(4 * time.Minute), relabelledAt: deployedAt.Add(9 * time.Minute)},
			{version: "2.0.0", from: deployedAt.Add(2 * time.Minute), to: samplesEnd, gapAt: deployedAt.Add(5 * time.Minute)},
		} {
			p.labels = []string{"job", service, "instance", fmt.Sprintf("10.0.0.%d:80", i)}
			if template == "labelled" {
				p.labels = append(p.labels, "version", p.version)
			}
			p.from, p.isIdle = p.from.Add(time.Duration(1+random.IntN(14_000))*time.Millisecond), service == "idle"
			p.isBroken = p.version == "2.0.0" && (service == "shop-v1" || service == "mail-eu")
			all = append(all, p.generateSeries(random)...)
		}
	}
	return all
}

type testPod struct {
	version                    string
	labels                     []string
	from, to, restartAt, gapAt time.Time
	relabelledAt               time.Time // its request counters get the label role
	isIdle, isBroken           bool
}

func (p testPod) generateSeries(random *rand.Rand) (all []prompb.TimeSeries) {
	samples := map[[4]string][]prompb.Sample{} // by metric, label, value and role
	var ok, failed, slow, uses, restarts float64
	at := p.from
	for ; at.Before(p.to); at = at.Add(scrapeInterval) {
		if since := at.Sub(p.restartAt); since >= 0 && since < scrapeInterval {
			ok, failed, slow, uses, restarts = 0, 0, 0, 0, restarts+1
		}
		if !p.isIdle {
			ok, failed, slow, uses = ok+float64(200+random.IntN(50)), failed+float64(random.IntN(3)), slow+float64(random.IntN(2)), uses+float64(random.IntN(30))
		}
		if p.isBroken && at.After(deployedAt.Add(7*time.Minute)) {
			failed += 100
		}
		if since := at.Sub(p.gapAt); since >= 0 && since < 2*time.Minute {
			continue
		}
		const histogram = "http_request_duration_seconds"
		for key, v := range map[[4]string]float64{
			{"http_requests_total", "code", "200"}: ok, {"http_requests_total", "code", "500"}: failed, {"feature_used_total"}: uses, {"restarts_total"}: restarts,
			{histogram + "_bucket", "le", "0.1"}: math.Floor(ok * 0.9), {histogram + "_bucket", "le", "0.5"}: ok + failed - slow, {histogram + "_bucket", "le", "1"}: ok + failed,
			{histogram + "_bucket", "le", "+Inf"}: ok + failed, {histogram + "_count"}: ok + failed, {histogram + "_sum"}: (ok+failed)/16 + slow,
			{"up"}: 1, {"pool_used"}: float64(random.IntN(8)), {"pool_size"}: 10, {"build_info", "release", p.version}: 1,
		} {
			if key[0] == "http_requests_total" && !p.relabelledAt.IsZero() && at.After(p.relabelledAt) {
				key[3] = "stable"
			}
			if v > 0 || key[2] != "500" {
				samples[key] = append(samples[key], prompb.Sample{Timestamp: at.UnixMilli(), Value: v})
			}
		}
	}
	for key, s := range samples {
		if p.to.Before(samplesEnd) {
			s = append(s, prompb.Sample{Timestamp: at.UnixMilli(), Value: math.Float64frombits(value.StaleNaN)})
		}
		names := labels.NewBuilder(labels.FromStrings(p.labels...)).Set("__name__", key[0]).Set(key[1], key[2]).Set("role", key[3])
		all = append(all, prompb.TimeSeries{Labels: prompb.FromLabels(names.Labels(), nil), Samples: s})
	}
	return all
}

func appendSeries(t *testing.T, store storage.Appendable, all []prompb.TimeSeries) {
	t.Helper()
	appender := store.Appender(t.Context())
	for _, series := range all {
		for _, s := range series.Samples {
			_, err := appender.Append(0, series.ToLabels(new(labels.NewScratchBuilder(0)), nil), s.Timestamp, s.Value)
			must(t, err)
		}
		for _, h := range series.Histograms {
			_, err := appender.AppendHistogram(0, series.ToLabels(new(labels.NewScratchBuilder(0)), nil), h.Timestamp, h.ToIntHistogram(), nil)
			must(t, err)
		}
	}
	must(t, appender.Commit())
}
