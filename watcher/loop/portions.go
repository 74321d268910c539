package loop

import "context"

// portionSize is how many rules or lanes the loop handles before it looks for events, votes and ended rollbacks again.
const portionSize = 100

// handleInputThatWaits runs between portions. A select picks at random, so input could lose many times in a row. It
// takes one of each kind, so that a flood of events can't stop the evaluations.
func (o *Owner) handleInputThatWaits(ctx context.Context) {
	handleIfWaiting(o.endedRollbacksCh, func(end rollbackEnd) { o.handleRollbackEnd(o.backgroundTasks.ctx, end) })
	handleIfWaiting(o.requestsCh, func(do func(context.Context)) { do(ctx) })
	handleIfWaiting(o.announcementsCh, func(event announcement) { o.handleWaitingAnnouncements(ctx, event) })
}

func handleIfWaiting[T any](input <-chan T, handle func(T)) {
	select {
	case item := <-input:
		handle(item)
	default:
	}
}

// forEachInPortions calls do for every item and finally then, which may be nil. It must be called in the loop's
// goroutine. It handles the first portion at once, and each further one after the input that has arrived meanwhile.
func forEachInPortions[T any](ctx context.Context, o *Owner, items []T, do func(context.Context, T), then func(context.Context)) {
	count := min(len(items), portionSize)
	for _, item := range items[:count] {
		do(ctx, item)
	}
	switch rest := items[count:]; {
	case len(rest) > 0:
		o.continueAfterWaitingInput(func(ctx context.Context) { forEachInPortions(ctx, o, rest, do, then) })
	case then != nil:
		then(ctx)
	}
}

func (o *Owner) continueAfterWaitingInput(do func(context.Context)) {
	o.backgroundTasks.runningQueriesWaitGroup.Go(func() { o.sendFunctionToLoop(do) })
}
