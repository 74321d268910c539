package protection

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bakewatch/bakewatch/internal/panics"
)

const (
	// maxCallsAtOnce is for each server and kind of question. It leaves most of Prometheus' query slots to the watches.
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
	mu      sync.Mutex
	servers map[string]*server
	calls   map[string]*call[T]
}

// server keeps a Prometheus or an executor that hangs from holding up the others.
type server struct {
	slots  chan struct{}
	isAway atomic.Bool // for a while after a timeout, so that a hundred plans wait once
}

type call[T any] struct {
	done  chan struct{}
	value T
	err   error
}

// get waits until ctx ends. A call that has started goes on, so that the next request gets a slow server's answer.
func (m *memo[T]) get(ctx context.Context, serverName, key string, ask func(context.Context) (T, error)) (none T, _ error) {
	c := m.startOrJoin(ctx, serverName, key, ask)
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

func (m *memo[T]) startOrJoin(ctx context.Context, serverName, key string, ask func(context.Context) (T, error)) *call[T] {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.calls == nil {
		m.calls, m.servers = map[string]*call[T]{}, map[string]*server{}
	}
	if m.servers[serverName] == nil {
		m.servers[serverName] = &server{slots: make(chan struct{}, maxCallsAtOnce)}
	}
	if c := m.calls[key]; c != nil {
		return c
	}
	c, s := &call[T]{done: make(chan struct{}), err: errLate}, m.servers[serverName]
	m.calls[key] = c
	go func() {
		defer close(c.done)
		select {
		case s.slots <- struct{}{}:
			began := time.Now()
			c.run(context.WithoutCancel(ctx), s, ask)
			<-s.slots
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

func (c *call[T]) run(ctx context.Context, s *server, ask func(context.Context) (T, error)) {
	if s.isAway.Load() {
		return
	}
	defer panics.Into(&c.err) // a forecast is never worth stopping the watches for
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	c.value, c.err = ask(ctx)
	if ctx.Err() != nil {
		s.isAway.Store(true)
		time.AfterFunc(maxErrorLifetime, func() { s.isAway.Store(false) })
	}
}

func (c *call[T]) lifetime(took time.Duration) time.Duration {
	longest := maxAnswerLifetime
	if c.err != nil {
		longest = maxErrorLifetime
	}
	return min(max(minAnswerLifetime, lifetimePerCallTime*took), longest)
}
