package main

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// serverCost is Prometheus' CPU in one run.
type serverCost struct {
	start                                  time.Duration
	startSeconds, steadyCores, scrapeCores float64
}

func (c *serverCost) ofStart() float64 { return c.startSeconds - c.scrapeCores*c.start.Seconds() }
func (c *serverCost) ofTicks() float64 { return c.steadyCores - c.scrapeCores }

// measureAll gives each binary a Prometheus of its own, one after the other.
func measureAll(ctx context.Context, o options) error {
	if o.measuresReleases {
		return measureReleasesOfAll(ctx, o)
	}
	var own, other serverCost
	if err := measureInTemporaryFolder(ctx, o, &own); err != nil || o.besidePath == "" {
		return err
	}
	o.bakewatchPath = o.besidePath
	fmt.Println("binary:", o.besidePath)
	if err := measureInTemporaryFolder(ctx, o, &other); err != nil {
		return err
	}
	fmt.Printf("beside: start_cpu_s=%.1f/%.1f start_ratio=%.2f query_cpu_share=%.3f/%.3f query_ratio=%.2f with_scraping_ratio=%.2f\n",
		own.ofStart(), other.ofStart(), own.ofStart()/other.ofStart(), own.ofTicks(), other.ofTicks(), own.ofTicks()/other.ofTicks(), own.steadyCores/other.steadyCores)
	return nil
}

// measureScraping runs without a daemon. What Prometheus needs anyway would make any two binaries look alike.
func (r *run) measureScraping(ctx context.Context) error {
	first, errFirst := r.prometheus.readMetrics(ctx)
	errSleep := sleep(ctx, 2*interval)
	last, errLast := r.prometheus.readMetrics(ctx)
	r.cost.scrapeCores = (last.cpuSeconds() - first.cpuSeconds()) / (2 * interval).Seconds()
	return errors.Join(errFirst, errSleep, errLast)
}
