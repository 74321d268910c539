package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/bakewatch/bakewatch/cmd/benchmark/scale/internal/releasecost"
)

// measureLooks compares what the later looks at a release cost Prometheus with what its bake does.
func measureLooks(ctx context.Context, c releasecost.Case, folder string) error {
	if err := c.Check(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, maxTimeBesideBakes)
	defer cancel()
	releases, err := c.WriteFirstDays(ctx, filepath.Join(folder, "tsdb"))
	if err != nil {
		return fmt.Errorf("write the samples: %w", err)
	}
	prometheus, err := serveWrittenSamples(ctx, folder)
	if err != nil {
		return err
	}
	defer prometheus.stop()
	for _, r := range releases {
		err = errors.Join(err, r.MeasureFirstDay(ctx, prometheus.url, prometheus.handle, os.Stdout))
	}
	return err
}
