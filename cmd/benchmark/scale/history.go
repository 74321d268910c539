package main

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb"
)

// writeHistory stores what Prometheus would have scraped so far, in blocks of six hours.
func (s *services) writeHistory(ctx context.Context, folder string) error {
	const blockDuration = 6 * time.Hour
	for from, end := time.Duration(0), time.Since(s.startedAt).Truncate(interval); from < end; from += blockDuration {
		block, err := tsdb.NewBlockWriter(slog.New(slog.DiscardHandler), folder, 4*blockDuration.Milliseconds())
		if err != nil {
			return err
		}
		var scrapes [][]seriesValue
		for age := from; age < min(from+blockDuration, end); age += interval {
			scrapes = append(scrapes, s.compute(s.startedAt, age, 0))
		}
		for i := 0; i < s.count*s.pods && err == nil; i++ {
			err = appendScrapes(block.Appender(ctx), serviceName(i/s.pods), i%s.pods, s.startedAt.Add(from), scrapes)
		}
		if err == nil {
			_, err = block.Flush(ctx)
		}
		if err := errors.Join(err, block.Close()); err != nil {
			return err
		}
	}
	return nil
}

func appendScrapes(appender storage.Appender, service string, pod int, from time.Time, scrapes [][]seriesValue) (err error) {
	for i, series := range scrapes[0] {
		names := labels.FromStrings("__name__", series.metric, "job", service, "version", "1", "instance", podName(service, "1", pod), "path", series.route, series.label, series.labelValue).WithoutEmpty()
		var ref storage.SeriesRef
		for n, scrape := range scrapes {
			if ref, err = appender.Append(ref, names, from.Add(time.Duration(n)*interval).UnixMilli(), scrape[i].value); err != nil {
				return errors.Join(err, appender.Rollback())
			}
		}
	}
	return appender.Commit()
}
