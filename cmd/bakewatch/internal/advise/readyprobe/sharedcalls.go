package readyprobe

import (
	"context"
	"errors"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/bakewatch/bakewatch/internal/panics"
)

const (
	// callTimeout is longer than MaxWait, so that the next request gets the answer of a slow server.
	callTimeout    = 10 * time.Second
	answerLifetime = 10 * time.Second
	// failedShareLifetime spares Prometheus, which reads a month for it.
	failedShareLifetime = 5 * time.Minute
)

var (
	errLate         = errors.New("no answer within " + MaxWait.String() + ". Ask again in a moment")
	errTooManyCalls = errors.New("not asked, because too many requests arrive. Ask again in a moment")
)

// sharedCalls lets requests share a call while it runs, and its answer for a while. The zero value is ready to use.
type sharedCalls struct {
	mu              sync.Mutex
	callsByKey      map[string]*sharedCall
	limitersByTrust map[bool]*rate.Limiter // against requests that all differ
}

type sharedCall struct {
	doneCh chan struct{}
	value  any
	err    error
}

// startOrJoin shares the result for lifetime. A call that failed quickly is cheap to repeat, so it lasts only for answerLifetime.
func (s *sharedCalls) startOrJoin(ctx context.Context, key string, isTrusted bool, lifetime time.Duration, ask func(context.Context) (any, error)) *sharedCall {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.callsByKey == nil {
		s.callsByKey, s.limitersByTrust = map[string]*sharedCall{}, map[bool]*rate.Limiter{true: rate.NewLimiter(20, 200), false: rate.NewLimiter(2, 40)}
	}
	if call := s.callsByKey[key]; call != nil {
		return call
	}
	call := &sharedCall{doneCh: make(chan struct{})}
	if !s.limitersByTrust[isTrusted].Allow() {
		call.err = errTooManyCalls
		close(call.doneCh)
		return call
	}
	s.callsByKey[key] = call
	go func() {
		began := time.Now()
		if call.run(context.WithoutCancel(ctx), ask); call.err != nil && time.Since(began) < MaxWait {
			lifetime = answerLifetime
		}
		time.AfterFunc(lifetime, func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			delete(s.callsByKey, key)
		})
	}()
	return call
}

func (c *sharedCall) run(ctx context.Context, ask func(context.Context) (any, error)) {
	defer close(c.doneCh)
	defer panics.Into(&c.err) // a question is never worth stopping the watches for
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	c.value, c.err = ask(ctx)
}

// wait prefers an answer, even if ctx has ended.
func (c *sharedCall) wait(ctx context.Context) (any, error) {
	select {
	case <-c.doneCh:
	case <-ctx.Done():
	}
	select {
	case <-c.doneCh:
		return c.value, c.err
	default:
		return nil, errLate
	}
}
