package protection

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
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
	calls   probe.SharedCalls[T]
	mu      sync.Mutex
	servers map[string]*server
}

// server keeps a Prometheus or an executor that hangs from holding up the others.
type server struct {
	slots  chan struct{}
	isAway atomic.Bool // for a while after a timeout, so that a hundred plans wait once
}

// get waits until ctx ends. A call that has started goes on.
func (m *memo[T]) get(ctx context.Context, serverName, key string, ask func(context.Context) (T, error)) (T, error) {
	s := m.serverNamed(serverName)
	call := m.calls.StartOrJoin(key, nil, func() probe.Answer[T] {
		select {
		case s.slots <- struct{}{}:
			defer func() { <-s.slots }()
		case <-ctx.Done():
			return probe.Answer[T]{Err: errLate}
		}
		if s.isAway.Load() {
			return probe.Answer[T]{Err: errLate, Lifetime: minAnswerLifetime}
		}
		answer := probe.AskDetached(ctx, callTimeout, ask)
		if answer.HasTimedOut {
			s.isAway.Store(true)
			time.AfterFunc(maxErrorLifetime, func() { s.isAway.Store(false) })
		}
		answer.Lifetime = chooseLifetime(answer.Took, answer.Err)
		return answer
	})
	return call.Wait(ctx, errLate)
}

func (m *memo[T]) serverNamed(name string) *server {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.servers == nil {
		m.servers = map[string]*server{}
	}
	if m.servers[name] == nil {
		m.servers[name] = &server{slots: make(chan struct{}, maxCallsAtOnce)}
	}
	return m.servers[name]
}

func chooseLifetime(took time.Duration, err error) time.Duration {
	longest := maxAnswerLifetime
	if err != nil {
		longest = maxErrorLifetime
	}
	return min(max(minAnswerLifetime, lifetimePerCallTime*took), longest)
}
