package protection

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestServerThatHangsIsWaitedForOnceAndStopsNoOther(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var m memo[string]
		began := time.Now()
		for key := range 100 {
			_, _ = m.get(t.Context(), "hung", fmt.Sprint(key), func(ctx context.Context) (string, error) {
				<-ctx.Done()
				return "", ctx.Err()
			})
		}
		_, err := m.get(t.Context(), "other", "key", func(context.Context) (string, error) { return "", nil })
		if err != nil || time.Since(began) != callTimeout {
			t.Errorf("got %v after %s", err, time.Since(began))
		}
	})
}

func TestSlowServerGetsFewCallsAndItsLateAnswersAreKeptForAWhile(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var m memo[string]
		var calls atomic.Int32
		get := func(key int) error {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			_, err := m.get(ctx, "slow", fmt.Sprint(key), func(context.Context) (string, error) {
				calls.Add(1)
				<-time.After(10 * time.Second)
				return "", nil
			})
			return err
		}
		for key := range 5 {
			if err := get(key); !errors.Is(err, errLate) {
				t.Errorf("got %v", err)
			}
		}
		<-time.After(time.Minute)
		if err := get(0); err != nil || calls.Load() != maxCallsAtOnce {
			t.Errorf("got %v after %d calls", err, calls.Load())
		}
		<-time.After(maxAnswerLifetime)
		if err := get(0); !errors.Is(err, errLate) {
			t.Errorf("an old answer was used: %v", err)
		}
		<-time.After(time.Minute)
	})
}
