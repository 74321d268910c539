package prometheus

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// priority says which requests wait for which.
type priority int

const (
	priorityPresent priority = iota // evaluations, catching up, and the hours before a deployment
	priorityPast
)

const (
	// maxAgeOfPresent covers the longest request that catches up at the default interval.
	maxAgeOfPresent = 3 * time.Hour
	// slowResponse is several times what a healthy server takes for the largest request.
	slowResponse = 2 * time.Second
	// strainMemory is two default intervals, so that each slow evaluation renews it.
	strainMemory = 30 * time.Second
	// maxPause leaves a waiting read the time for its own request.
	maxPause = 10 * time.Second
	// pauseAfterRefusal is for a server that doesn't say how long to wait.
	pauseAfterRefusal = time.Second
	// minYield is how long a read of the past lets others go first. It then queues like them, so that it can't starve.
	minYield      = time.Second
	yieldInterval = 20 * time.Millisecond
	// pastShare is how much of the slots and the rate the past gets while the present wants them all.
	pastShare = 0.25
)

func (s *Source) priorityOf(stream rules.QueryStream) priority {
	if stream.Step == 0 || s.cfg.IsArchive || s.cfg.Now().Sub(stream.From) <= maxAgeOfPresent {
		return priorityPresent
	}
	return priorityPast
}

// pacer holds requests back while the server is strained: slow, or refusing them.
type pacer struct {
	pastSlots    slots
	strainedSlot slots // reads of the past need it too while the server is strained

	strain, pastPause, presentPause period
}

func newPacer(concurrency int) *pacer {
	// With two, the server needn't idle while a response is decoded.
	count := max(min(2, concurrency/2), int(pastShare*float64(concurrency)))
	return &pacer{pastSlots: newSlots(count), strainedSlot: newSlots(1)}
}

// record takes the outcome of a request. One about the past never pauses the present.
func (p *pacer) record(of priority, took time.Duration, failed *rules.QueryError) {
	if took >= slowResponse {
		p.strain.extend(strainMemory)
	}
	var refusal overloadError
	if failed != nil && errors.As(failed, &refusal) {
		p.strain.extend(refusal.retryAfter + strainMemory)
		p.pastPause.extend(max(refusal.retryAfter, pauseAfterRefusal))
		if of == priorityPresent {
			p.presentPause.extend(refusal.retryAfter)
		}
	}
	if of == priorityPast && p.strain.isRunning() {
		p.pastPause.extend(min(took, maxPause))
	}
}

// waitForTurnOfPast returns what to call after the request, or after an error.
func (s *Source) waitForTurnOfPast(ctx context.Context) (release func(), _ *rules.QueryError) {
	p := s.pacer
	if !p.pastSlots.acquire(ctx) {
		return func() {}, newQueryNotSentError(ctx)
	}
	release = p.pastSlots.release
	if p.strain.isRunning() {
		if !p.strainedSlot.acquire(ctx) {
			return release, newQueryNotSentError(ctx)
		}
		release = func() {
			p.strainedSlot.release()
			p.pastSlots.release()
		}
	}
	if failed := p.pastPause.waitOut(ctx); failed != nil {
		return release, failed
	}
	s.yieldToPresent(ctx)
	return release, nil
}

// yieldToPresent waits a while for a free slot, and leaves half of the rate's burst for the next evaluation.
func (s *Source) yieldToPresent(ctx context.Context) {
	isBusy := func() bool {
		return len(s.querySlots) == cap(s.querySlots) || s.rateLimiter.Tokens() < float64(s.rateLimiter.Burst())/2
	}
	secondsPerRead := float64(cap(s.pacer.pastSlots)) / (pastShare * s.cfg.MaxQueriesPerSecond)
	end := time.Now().Add(max(minYield, time.Duration(secondsPerRead*float64(time.Second))))
	for isBusy() && ctx.Err() == nil && time.Now().Before(end) {
		waitUntil(ctx, time.Now().Add(yieldInterval))
	}
}

// period runs until a time that only moves later.
type period struct {
	mu     sync.Mutex
	endsAt time.Time
}

func (p *period) extend(fromNow time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if end := time.Now().Add(fromNow); end.After(p.endsAt) {
		p.endsAt = end
	}
}

func (p *period) end() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.endsAt
}

func (p *period) isRunning() bool { return time.Now().Before(p.end()) }

// waitOut fails at once if the context's deadline comes first.
func (p *period) waitOut(ctx context.Context) *rules.QueryError {
	end := p.end()
	if deadline, has := ctx.Deadline(); has && deadline.Before(end) && p.isRunning() {
		return rules.NewQueryError(rules.QueryThrottled, "the server is overloaded; queries are paused until %s", end.UTC().Format(time.RFC3339))
	}
	waitUntil(ctx, end)
	return nil
}
