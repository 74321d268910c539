package wire

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/cenkalti/backoff/v4"
	"github.com/nats-io/nats.go/jetstream"
)

// IsConflict reports whether the condition of a write failed. Replicated streams return the
// second code.
func IsConflict(err error) bool {
	var refused *jetstream.APIError
	return errors.As(err, &refused) &&
		(refused.ErrorCode == jetstream.JSErrCodeStreamWrongLastSequence ||
			refused.ErrorCode == jetstream.JSErrCodeStreamWrongLastSequenceConstant)
}

// NewBackoff returns a backoff without a limit: the context ends the retries.
func NewBackoff() backoff.BackOff {
	return backoff.NewExponentialBackOff(
		backoff.WithInitialInterval(50*time.Millisecond),
		backoff.WithMaxInterval(time.Second),
		backoff.WithMaxElapsedTime(0))
}

// Retry calls try until it succeeds, its error is permanent or ctx ends. After progressed, the pauses start short again.
func Retry(ctx context.Context, log *slog.Logger, failure string, try func(progressed func()) error) error {
	pauses := backoff.WithContext(NewBackoff(), ctx)
	return backoff.RetryNotify(func() error { return try(pauses.Reset) }, pauses, func(err error, _ time.Duration) {
		log.Warn(failure+", trying again", slog.Any("error", err))
	})
}

// DelayAfter returns the delay after an attempt, counted from 1.
func DelayAfter(initial, limit time.Duration, attempt int) time.Duration {
	delay := initial
	for ; attempt > 1 && delay < limit; attempt-- {
		delay *= 2
	}
	return min(delay, limit)
}

// RedeliverAfter asks the server to deliver the message again after the delay. The server waits by its wall clock,
// which is usually this machine's. If that is set back in the meantime, it is asked again, without a delay.
func RedeliverAfter(js jetstream.JetStream, msg jetstream.Msg, delay time.Duration) error {
	ackSubject, dueByWallClock := msg.Reply(), time.Now().Add(delay).Round(0)
	time.AfterFunc(delay, func() {
		if time.Until(dueByWallClock) > time.Second {
			_ = js.Conn().Publish(ackSubject, []byte("-NAK")) // msg allows only one reply
		}
	})
	return msg.NakWithDelay(delay)
}
