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
		for i := 0; i < s.count && err == nil; i++ {
			err = s.appendScrapes(block.Appender(ctx), serviceName(i), from, min(from+blockDuration, end))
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

func (s *services) appendScrapes(appender storage.Appender, service string, fromAge, toAge time.Duration) (err error) {
	for i, series := range computeSeries(0, 0) {
		names := labels.FromStrings("__name__", series.metric, "job", service, "version", "1", "instance", service+"-1", series.label, series.labelValue).WithoutEmpty()
		var ref storage.SeriesRef
		for age := fromAge; age < toAge; age += interval {
			if ref, err = appender.Append(ref, names, s.startedAt.Add(age).UnixMilli(), computeSeries(age, 0)[i].value); err != nil {
				return errors.Join(err, appender.Rollback())
			}
		}
	}
	return appender.Commit()
}
