package main

import (
	"context"
	"time"
)

// passFirstVersions runs a daemon until version 1 of the services that will break has passed a short bake. Bakewatch
// doesn't roll back by itself to a version that it has never watched.
func (r *run) passFirstVersions(ctx context.Context, folder string) error {
	count := r.breakCount
	if r.sharedFailure > 0 {
		count = r.watchCount
	}
	if count == 0 {
		return nil
	}
	daemon, err := r.startDaemon(ctx, folder, shortPlanFile, count)
	if err != nil {
		return err
	}
	defer daemon.stop()
	disconnect, err := r.followJournal(ctx, folder)
	if err != nil {
		return err
	}
	defer disconnect()
	if err := r.announce(ctx, count, "1", ""); err != nil {
		return err
	}
	return waitUntil(ctx, "version 1 has passed", 5*time.Minute, func() bool {
		m, _ := daemon.readMetrics(ctx)
		return int(m.sum(`bakewatch_watches_closed_total{outcome="passed"}`)) == count
	})
}
