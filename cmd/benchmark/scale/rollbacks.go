package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"
)

// breakVersionsAndPrintDelays breaks versions one by one within an interval. A rule needs several bad scrapes, so the
// delay until the rollback is called counts from the first of them, and from the one that decided.
func (r *run) breakVersionsAndPrintDelays(ctx context.Context) error {
	for i := range r.breakCount {
		r.services.breakVersion(serviceName(i))
		if err := sleep(ctx, interval/time.Duration(r.breakCount)); err != nil {
			return err
		}
	}
	errMissing := waitUntil(ctx, "all broken versions are rolled back", 10*time.Minute, func() bool { return r.services.rollbackCount() >= r.breakCount })
	if err := sleep(ctx, time.Second); err != nil { // the last decision is on its way from the journal
		return err
	}
	sinceFirst, sinceDeciding, err := r.collectRollbackDelays()
	fmt.Printf("rollbacks: watches=%d broken=%d rolled_back=%d since_deciding_scrape_p50_s=%.1f p99_s=%.1f since_first_bad_scrape_p50_s=%.1f p99_s=%.1f\n",
		r.watchCount, r.breakCount, len(sinceFirst), quantile(sinceDeciding, 0.5), quantile(sinceDeciding, 0.99), quantile(sinceFirst, 0.5), quantile(sinceFirst, 0.99))
	return errors.Join(errMissing, err)
}

func (r *run) collectRollbackDelays() (sinceFirst, sinceDeciding []float64, err error) {
	r.services.mu.Lock()
	defer r.services.mu.Unlock()
	r.journal.mu.Lock()
	defer r.journal.mu.Unlock()
	for service, calledAt := range r.services.rollbackCalledAt {
		scrapes := r.services.brokenScrapes[service]
		seen, _ := slices.BinarySearchFunc(scrapes, r.journal.decidingInstantByService[service], time.Time.Compare)
		if len(scrapes) == 0 {
			return nil, nil, fmt.Errorf("%s was rolled back although it is healthy", service)
		}
		sinceFirst = append(sinceFirst, calledAt.Sub(scrapes[0]).Seconds())
		sinceDeciding = append(sinceDeciding, calledAt.Sub(scrapes[max(0, seen-1)]).Seconds())
	}
	return sinceFirst, sinceDeciding, nil
}

// quantile is by nearest rank, so the p99 of fewer than 100 values is the largest.
func quantile(values []float64, q float64) float64 {
	if len(values) == 0 {
		return math.NaN()
	}
	return slices.Sorted(slices.Values(values))[max(0, int(math.Ceil(q*float64(len(values))))-1)]
}
