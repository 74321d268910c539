package nats

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/cenkalti/backoff/v4"
	"github.com/nats-io/nats.go/jetstream"
)

// isWrongLastSequenceError reports whether the condition of a write failed. Replicated streams return the
// second code.
func isWrongLastSequenceError(err error) bool {
	var refused *jetstream.APIError
	return errors.As(err, &refused) &&
		(refused.ErrorCode == jetstream.JSErrCodeStreamWrongLastSequence ||
			refused.ErrorCode == jetstream.JSErrCodeStreamWrongLastSequenceConstant)
}

// newUnlimitedRetryBackoff returns a backoff without a limit: the context ends the retries.
func newUnlimitedRetryBackoff() backoff.BackOff {
	return backoff.NewExponentialBackOff(
		backoff.WithInitialInterval(50*time.Millisecond),
		backoff.WithMaxInterval(time.Second),
		backoff.WithMaxElapsedTime(0))
}

// retryAndWarn calls try until it succeeds, its error is permanent or ctx ends. After progressed, the pauses start short again.
func retryAndWarn(ctx context.Context, log *slog.Logger, failure string, try func(progressed func()) error) error {
	pauses := backoff.WithContext(newUnlimitedRetryBackoff(), ctx)
	return backoff.RetryNotify(func() error { return try(pauses.Reset) }, pauses, func(err error, _ time.Duration) {
		log.Warn(failure+", trying again", slog.Any("error", err))
	})
}

// exponentialBackoff returns the delay after an attempt, counted from 1.
func exponentialBackoff(initial, limit time.Duration, attempt int) time.Duration {
	delay := initial
	for ; attempt > 1 && delay < limit; attempt-- {
		delay *= 2
	}
	return min(delay, limit)
}

// redeliverAfter asks the server to deliver the message again after the delay. The server waits by its wall clock,
// which is usually this machine's. If that is set back in the meantime, it is asked again, without a delay.
func redeliverAfter(js jetstream.JetStream, msg jetstream.Msg, delay time.Duration) error {
	ackSubject, dueByWallClock := msg.Reply(), time.Now().Add(delay).Round(0)
	time.AfterFunc(delay, func() {
		if time.Until(dueByWallClock) > time.Second {
			_ = js.Conn().Publish(ackSubject, []byte("-NAK")) // msg allows only one reply
		}
	})
	return msg.NakWithDelay(delay)
}
