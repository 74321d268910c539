package probe

import (
	"context"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/internal/panics"
)

// SharedCalls lets requests share a call to another server while it runs, and its answer for a while.
// The zero value is ready to use.
type SharedCalls[T any] struct {
	mu    sync.Mutex
	byKey map[string]*Call[T]
}

// Call is a question that may not be answered yet.
type Call[T any] struct {
	done   chan struct{}
	answer Answer[T]
}

// Answer is the result of a call.
type Answer[T any] struct {
	Value       T
	Err         error
	Took        time.Duration
	HasTimedOut bool
	Lifetime    time.Duration // how long later requests get it too
}

// StartOrJoin returns the key's call. If there is none, it starts run in the background, unless admit refuses that.
// admit may be nil.
func (s *SharedCalls[T]) StartOrJoin(key string, admit func() error, run func() Answer[T]) *Call[T] {
	s.mu.Lock()
	defer s.mu.Unlock()
	if call := s.byKey[key]; call != nil {
		return call
	}
	call := &Call[T]{done: make(chan struct{})}
	if admit != nil {
		call.answer.Err = admit()
	}
	if call.answer.Err != nil {
		close(call.done)
		return call
	}
	if s.byKey == nil {
		s.byKey = map[string]*Call[T]{}
	}
	s.byKey[key] = call
	go func() {
		defer close(call.done)
		call.answer = run()
		if call.answer.Lifetime == 0 {
			s.forget(key)
			return
		}
		time.AfterFunc(call.answer.Lifetime, func() { s.forget(key) })
	}()
	return call
}

func (s *SharedCalls[T]) forget(key string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.byKey, key)
}

// Wait returns errLate if ctx ends before the answer. A known answer counts even after ctx has ended.
func (c *Call[T]) Wait(ctx context.Context, errLate error) (none T, _ error) {
	select {
	case <-c.done:
	case <-ctx.Done():
	}
	select {
	case <-c.done:
		return c.answer.Value, c.answer.Err
	default:
		return none, errLate
	}
}

// AskDetached goes on after ctx has ended, so that the next request gets a slow server's answer.
func AskDetached[T any](ctx context.Context, timeout time.Duration, ask func(context.Context) (T, error)) (answer Answer[T]) {
	defer panics.Into(&answer.Err) // a question is never worth stopping the watches for
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	began := time.Now()
	answer.Value, answer.Err = ask(ctx)
	answer.Took = time.Since(began)
	answer.HasTimedOut = ctx.Err() != nil
	return answer
}
