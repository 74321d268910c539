package nats

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/cenkalti/backoff/v4"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// externalClusterStartTimeout is how long Bakewatch waits for an external NATS cluster to form. The
// cluster often starts at the same time as Bakewatch, for example after a power failure.
const externalClusterStartTimeout = 30 * time.Second

// Errors of JetStream while a cluster is starting.
const (
	jetStreamCodeNoPeers     jetstream.ErrorCode = 10005 // fewer servers than replicas
	jetStreamCodeUnavailable jetstream.ErrorCode = 10008 // no leader yet
	jetStreamCodeNotLeader   jetstream.ErrorCode = 10009 // the leader is changing
)

// ensureStreamDuringClusterStart retries ensureStreamOrOnlyCheck while the cluster is starting. On a timeout, it
// returns the last error of ensureStreamOrOnlyCheck.
func (c *Conn) ensureStreamDuringClusterStart(ctx context.Context, want requiredStream) error {
	var lastErr error
	_ = retryAndWarn(ctx, c.log.With(slog.String("stream", want.Name)), "NATS is not ready for the stream", func(func()) error {
		attempt, cancel := context.WithTimeout(ctx, c.cfg.Timeout)
		defer cancel()
		if lastErr = c.ensureStreamOrOnlyCheck(attempt, want); lastErr != nil && !isClusterStartingError(lastErr) {
			return backoff.Permanent(lastErr)
		}
		return lastErr
	})
	return lastErr
}

func isClusterStartingError(err error) bool {
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, nats.ErrTimeout) {
		return true // without a leader, requests time out
	}
	var refused *jetstream.APIError
	return errors.As(err, &refused) && (refused.ErrorCode == jetStreamCodeNoPeers ||
		refused.ErrorCode == jetStreamCodeUnavailable || refused.ErrorCode == jetStreamCodeNotLeader)
}
