//go:build long

package e2e

import (
	"errors"
	"log/slog"
	"math"
	"regexp"
	"time"

	"github.com/prometheus/client_golang/api"
	v1 "github.com/prometheus/client_golang/api/prometheus/v1"
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb"

	"github.com/bakewatch/bakewatch/internal/testkit"
)

func (p *realPrometheus) query(expr string) model.Vector {
	p.t.Helper()
	client, err := api.NewClient(api.Config{Address: p.serverURL})
	if err != nil {
		p.t.Fatal(err)
	}
	value, _, _, err := v1.NewAPI(client).Query(p.t.Context(), expr, time.Now())
	vector, ok := value.(model.Vector)
	if !ok {
		p.t.Fatalf("%s: %v", expr, err)
	}
	return vector
}

func (p *realPrometheus) waitForScrapes(targets int) {
	p.t.Helper()
	// Commands read 5s back, where a restart may have cancelled a scrape.
	expr := "up == 1 and timestamp(up) > " + model.Now().String() + " unless min_over_time(up[11s]) == 0"
	testkit.Poll(p.t, time.Second, testkit.Patience, "all targets are scraped", func() bool { return len(p.query(expr)) == targets })
}

// extendBackwards writes the half hour before start, because baselines end minutes before a deployment. It holds the
// scraped series, as of earlier processes whose counters grew as fast as they have since start.
func (p *realPrometheus) extendBackwards(dataDir string, start time.Time) {
	p.t.Helper()
	const length, step = 30 * time.Minute, 5 * time.Second
	scraped := p.query(`last_over_time({job!=""}[1m])`)
	p.stopAndWait()
	writer, err := tsdb.NewBlockWriter(slog.New(slog.DiscardHandler), dataDir, tsdb.DefaultBlockDuration)
	if err != nil {
		p.t.Fatal(err)
	}
	counter := regexp.MustCompile(`_(total|count|sum|bucket)$`)
	for _, s := range scraped {
		builder := labels.NewBuilder(labels.EmptyLabels())
		for name, value := range s.Metric {
			builder.Set(string(name), string(value))
		}
		first, rate := float64(s.Value), 0.0
		switch name := builder.Get(model.MetricNameLabel); {
		case counter.MatchString(name):
			first, rate = 0, first/s.Timestamp.Time().Sub(start).Seconds()
		case name == "process_start_time_seconds":
			first -= length.Seconds()
		case name == "up":
			first = 1
		}
		series, appender, ref := builder.Labels(), writer.Appender(p.t.Context()), storage.SeriesRef(0)
		for age := time.Duration(0); age < length && err == nil; age += step {
			ref, err = appender.Append(ref, series, start.Add(age-length).UnixMilli(), first+math.Floor(rate*age.Seconds()))
		}
		if err := errors.Join(err, appender.Commit()); err != nil {
			p.t.Fatal(err)
		}
	}
	_, err = writer.Flush(p.t.Context())
	if err := errors.Join(err, writer.Close()); err != nil {
		p.t.Fatal(err)
	}
	p.start()
}
