package link

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// MonitorFlow runs the checks of all jobs until ctx ends.
func (c *Conn) MonitorFlow(ctx context.Context) {
	c.Flow.Run(ctx, c.isServerThere, c.renewRefusedSubscriptions)
}

func (c *Conn) isServerThere(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	return c.CheckReady() == nil && c.NATS.FlushWithContext(ctx) == nil
}

// renewRefusedSubscriptions brings back those of the API. Only pulls subscribe again by themselves.
func (c *Conn) renewRefusedSubscriptions() {
	if last := c.lastRefusal.Swap(nil); last != nil && errors.Is(last.err, nats.ErrMaxSubscriptionsExceeded) {
		_ = c.NATS.ForceReconnect()
	}
}

// CheckFlow returns why events or messages don't get through, or nil.
func (c *Conn) CheckFlow() error { return c.explainSilence(c.Flow.Blockage()) }

func (c *Conn) explainSilence(err error) error {
	if refusal := c.FindRefusal(err); refusal != nil {
		return fmt.Errorf("%w; the server's last refusal: %w", err, refusal)
	}
	return err
}

// FindRefusal returns what may explain a timeout, or nil. The server doesn't answer a request that it forbids, but
// tells the connection.
func (c *Conn) FindRefusal(err error) error {
	isSilence := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, jetstream.ErrNoHeartbeat)
	if last := c.lastRefusal.Load(); isSilence && last != nil && time.Since(last.at) < maxRefusalAge {
		return last.err
	}
	return nil
}

// maxRefusalAge is longer than any job waits between two attempts.
const maxRefusalAge = time.Minute

type timedRefusal struct {
	err error
	at  time.Time
}

func (c *Conn) recordClientError(_ *nats.Conn, _ *nats.Subscription, err error) {
	c.Log.Warn("NATS client error", slog.Any("error", err))
	if errors.Is(err, nats.ErrPermissionViolation) || errors.Is(err, nats.ErrMaxSubscriptionsExceeded) {
		c.lastRefusal.Store(&timedRefusal{err, time.Now()})
	}
}
