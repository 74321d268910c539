package actions

import (
	"context"
	"sync"
	"time"
)

// runWithBackgroundPoll runs f, and calls poll regularly until f returns. It waits for the last poll.
func runWithBackgroundPoll(ctx context.Context, interval time.Duration, poll func(context.Context), f func()) {
	var polling sync.WaitGroup
	defer polling.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	polling.Go(func() {
		for sleepUnlessCancelled(ctx, interval) {
			poll(ctx)
		}
	})
	f()
}

// sleepUnlessCancelled returns false if the context ends first.
func sleepUnlessCancelled(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
