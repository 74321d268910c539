package protection

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

const (
	// maxCallsAtOnce is for each kind of question. It leaves most of Prometheus' query slots to the watches.
	maxCallsAtOnce = 2
	// callTimeout is that of the daemon's dry runs.
	callTimeout = 15 * time.Second
	// An answer is kept for a multiple of the time that it took. So a look at a file is always fresh, and an open dashboard
	// doesn't use up the rate limit of an API that a rollback needs.
	lifetimePerCallTime = 300
	minAnswerLifetime   = time.Second
	maxAnswerLifetime   = 5 * time.Minute
	maxErrorLifetime    = 30 * time.Second
)

var errLate = errors.New("it hasn't answered yet")

// memo limits and shares the calls to other servers. Its zero value is ready to use.
type memo[T any] struct {
	mu    sync.Mutex
	slots chan struct{}
	calls map[string]*call[T]
}

type call[T any] struct {
	done  chan struct{}
	value T
	err   error
}

// get waits until ctx ends. A call that has started goes on, so that the next request gets a slow server's answer.
func (m *memo[T]) get(ctx context.Context, key string, ask func(context.Context) (T, error)) (none T, _ error) {
	c := m.startOrJoin(ctx, key, ask)
	select {
	case <-c.done:
	case <-ctx.Done():
	}
	select {
	case <-c.done: // a known answer counts even after ctx has ended
		return c.value, c.err
	default:
		return none, errLate
	}
}

func (m *memo[T]) startOrJoin(ctx context.Context, key string, ask func(context.Context) (T, error)) *call[T] {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.calls == nil {
		m.calls, m.slots = map[string]*call[T]{}, make(chan struct{}, maxCallsAtOnce)
	}
	if c := m.calls[key]; c != nil {
		return c
	}
	c := &call[T]{done: make(chan struct{}), err: errLate}
	m.calls[key] = c
	go func() {
		defer close(c.done)
		select {
		case m.slots <- struct{}{}:
			began := time.Now()
			c.run(context.WithoutCancel(ctx), ask)
			<-m.slots
			time.AfterFunc(c.lifetime(time.Since(began)), func() { m.forget(key) })
		case <-ctx.Done():
			m.forget(key)
		}
	}()
	return c
}

func (m *memo[T]) forget(key string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.calls, key)
}

func (c *call[T]) run(ctx context.Context, ask func(context.Context) (T, error)) {
	defer func() { // a forecast is never worth stopping the watches for
		if p := recover(); p != nil {
			c.err = fmt.Errorf("panic: %v", p)
		}
	}()
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	c.value, c.err = ask(ctx)
}

func (c *call[T]) lifetime(took time.Duration) time.Duration {
	longest := maxAnswerLifetime
	if c.err != nil {
		longest = maxErrorLifetime
	}
	return min(max(minAnswerLifetime, lifetimePerCallTime*took), longest)
}
