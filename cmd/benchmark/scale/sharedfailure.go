package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"
)

// breakAllAndPrintDecisions lets half of all requests fail, as a broken database would. People should get one question, and
// nothing should be rolled back. Meanwhile, further deployments show how long an event waits.
func (r *run) breakAllAndPrintDecisions(ctx context.Context) error {
	first, err := r.takeSnapshot(ctx)
	for i := range r.watchCount {
		r.services.breakVersion(serviceName(i))
	}
	last, mostMB, announcedAt := first, 0.0, map[string]time.Time{}
	for err == nil && last.at.Sub(first.at) < r.sharedFailure {
		service := fmt.Sprint("latecomer-", len(announcedAt))
		announcedAt[service] = time.Now()
		if err = errors.Join(r.announceOne(ctx, service, "1", ""), sleep(ctx, 7*time.Second)); err == nil {
			last, err = r.takeSnapshot(ctx)
			mostMB = max(mostMB, last.daemon.residentMB())
		}
	}
	if err != nil {
		return err
	}
	r.journal.mu.Lock()
	defer r.journal.mu.Unlock()
	var asked, waited []float64
	for _, at := range r.journal.askedAtByService {
		asked = append(asked, at.Sub(first.at).Seconds())
	}
	for service, at := range announcedAt {
		waited = append(waited, cmp.Or(r.journal.firstEntryAtByService[service], last.at).Sub(at).Seconds())
	}
	fmt.Printf("shared_failure: watches=%d rolled_back=%d asked=%d pages=%d first_asked_s=%.0f last_asked_s=%.0f longest_wait_of_event_s=%.1f %s\n",
		r.watchCount, r.services.rollbackCount(), len(asked), r.journal.pageCount, quantile(asked, 0), quantile(asked, 1), quantile(waited, 1), last.describeWorkSince(first, mostMB))
	return nil
}
