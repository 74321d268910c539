package prometheus

import (
	"context"
	"errors"
	"fmt"
	"time"

	v1 "github.com/prometheus/client_golang/api/prometheus/v1"

	"github.com/bakewatch/bakewatch/rules"
)

// giveUpFunc decides whether to cancel an instant query that takes unusually long.
type giveUpFunc func(context.Context) bool

// errGivenUp is a cancellation, so that it doesn't count against the server.
var errGivenUp = fmt.Errorf("it takes unusually long: %w", context.Canceled)

func wasGivenUp(err error) bool { return errors.Is(err, errGivenUp) }

// patience is how long an instant query may take before it counts as slow. It grows with the server's response times.
func (s *Source) patience() time.Duration {
	return min(max(time.Second, s.cfg.QueryTimeout/10, 3*time.Duration(s.recentLongestResponse.Load())), s.cfg.QueryTimeout/2)
}

// withPatience returns a call that asks giveUp when the patience has run out. If giveUp is nil, it is the call itself.
func (s *Source) withPatience(giveUp giveUpFunc, request apiCallFunc) apiCallFunc {
	if giveUp == nil {
		return request
	}
	return func(ctx context.Context) (v1.Warnings, error) {
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		began := time.Now()
		defer time.AfterFunc(s.patience(), func() {
			if giveUp(ctx) {
				cancel(errGivenUp)
			}
		}).Stop()
		warnings, err := request(ctx)
		switch {
		case err == nil:
			s.recentLongestResponse.Store(max(int64(time.Since(began)), s.recentLongestResponse.Load()/20*19))
		case wasGivenUp(context.Cause(ctx)):
			err = rules.NewQueryError(rules.QueryTimedOut, "%w", errGivenUp)
		}
		return warnings, err
	}
}

// shouldDivideSlowBatch is true if a member, not the server, is probably slow.
func (s *Source) shouldDivideSlowBatch(ctx context.Context) bool {
	return s.answersPromptly(ctx) && s.halvingBudget.take()
}

// tryToTakeSlowSlot keeps the slot until the query's context ends.
func (s *Source) tryToTakeSlowSlot(ctx context.Context) bool {
	select {
	case s.slowQuerySlots <- struct{}{}:
		context.AfterFunc(ctx, s.slowQuerySlots.release)
		return true
	default:
		return false
	}
}

func (s *Source) answersPromptly(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, s.patience()/2)
	defer cancel()
	return !s.circuitBreaker.isOpen() && !s.pacer.presentPause.isRunning() && s.probeServer(ctx) == nil
}

// slots has an element for each running query.
type slots chan struct{}

func newSlots(count int) slots { return make(slots, max(1, count)) }

// acquire returns false if the context ends first.
func (s slots) acquire(ctx context.Context) bool {
	if ctx.Err() != nil {
		return false // otherwise, the select below could still choose a free slot
	}
	select {
	case s <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (s slots) release() { <-s }
