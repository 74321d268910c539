package prometheus

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v4"

	"github.com/bakewatch/bakewatch/internal/outage"
	"github.com/bakewatch/bakewatch/rules"
)

const maxFailuresBeforeProbe = 5

// circuitBreaker pauses queries to a server that is down. After maxFailuresBeforeProbe failures in
// a row, it sends a probe: a trivial query, so that slow queries of one plan can't block the
// others. While probes fail, all queries are rejected.
type circuitBreaker struct {
	outage *outage.Tracker

	mu                  sync.Mutex
	probeBackoff        backoff.BackOff
	consecutiveFailures int
	lastProbeError      *rules.QueryError
	nextProbeAt         time.Time     // zero: all queries are allowed
	isServerDown        bool          // the last probe failed
	probeDoneCh         chan struct{} // closed when the running probe ends; nil if there is none
}

func newCircuitBreaker(tracker *outage.Tracker) *circuitBreaker {
	return &circuitBreaker{outage: tracker, probeBackoff: backoff.NewExponentialBackOff(
		backoff.WithInitialInterval(time.Second),
		backoff.WithMaxInterval(30*time.Second),
		backoff.WithMaxElapsedTime(0),
	)}
}

// runDueProbeAndCheckAllowed returns an error if the query must not be sent.
func (b *circuitBreaker) runDueProbeAndCheckAllowed(ctx context.Context, probe func(context.Context) *rules.QueryError) *rules.QueryError {
	for ctx.Err() == nil {
		decision, probeDone, rejection := b.decideAndReserveProbe()
		switch decision {
		case breakerDecisionAllow:
			return nil
		case breakerDecisionReject:
			return rejection
		case breakerDecisionSendProbe:
			b.recordProbeResult(probe(ctx))
		case breakerDecisionWaitForProbe:
			select {
			case <-probeDone:
			case <-ctx.Done():
			}
		}
	}
	return newQueryNotSentError(ctx)
}

type breakerDecision uint8

const (
	breakerDecisionAllow        breakerDecision = iota
	breakerDecisionReject                       // the last probe failed
	breakerDecisionWaitForProbe                 // for a running probe
	breakerDecisionSendProbe                    // send a probe, then decide again
)

func (b *circuitBreaker) decideAndReserveProbe() (decision breakerDecision, probeDone <-chan struct{}, rejection *rules.QueryError) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case b.nextProbeAt.IsZero():
		return breakerDecisionAllow, nil, nil
	case b.probeDoneCh != nil:
		return breakerDecisionWaitForProbe, b.probeDoneCh, nil
	case time.Now().Before(b.nextProbeAt):
		return breakerDecisionReject, nil, rules.NewQueryError(rules.QueryServerUnreachable, "%w; queries are paused until %s after %d failures in a row",
			b.outage.Blame(b.lastProbeError.Err), b.nextProbeAt.UTC().Format(time.RFC3339), b.consecutiveFailures)
	}
	b.probeDoneCh = make(chan struct{})
	return breakerDecisionSendProbe, nil, nil
}

func (b *circuitBreaker) isOpen() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.isServerDown
}

// recordProbeResult ignores a canceled probe: the next query sends another one.
func (b *circuitBreaker) recordProbeResult(failed *rules.QueryError) {
	b.mu.Lock()
	defer b.mu.Unlock()
	close(b.probeDoneCh)
	b.probeDoneCh = nil
	switch {
	case failed == nil || !isServerFault(failed.Reason):
		b.close()
	case !errors.Is(failed, context.Canceled):
		b.consecutiveFailures++
		b.open(failed)
	}
}

func (b *circuitBreaker) recordQueryResult(failed *rules.QueryError) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case failed == nil || !isServerFault(failed.Reason):
		b.close()
	case errors.Is(failed, context.Canceled) || !b.nextProbeAt.IsZero():
		// Canceled queries don't count. After enough failures, only the probe does.
	default:
		if b.consecutiveFailures++; b.consecutiveFailures >= maxFailuresBeforeProbe {
			b.nextProbeAt = time.Now()
		}
	}
}

func (b *circuitBreaker) open(failed *rules.QueryError) {
	b.lastProbeError, b.nextProbeAt = failed, time.Now().Add(b.probeBackoff.NextBackOff())
	b.outage.Begin(failed)
	b.isServerDown = true
}

func (b *circuitBreaker) close() {
	b.outage.End(time.Now())
	b.consecutiveFailures, b.lastProbeError, b.nextProbeAt, b.isServerDown = 0, nil, time.Time{}, false
	b.probeBackoff.Reset()
}

var errQueryNotSent = errors.New("the query was not sent before the deadline of the evaluation, because the server's limits are used up")

// newQueryNotSentError is the error for a query that was not sent because its context ended.
func newQueryNotSentError(ctx context.Context) *rules.QueryError {
	if errors.Is(ctx.Err(), context.Canceled) {
		return newCanceledError()
	}
	return rules.NewQueryError(rules.QueryTimedOut, "%w", errQueryNotSent)
}
