package link

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/internal/outage"
)

// outageQuietPeriod without a failure ends an outage. A cluster reconnects its clients at once, but elects leaders
// for longer, and a reader fails only after three timeouts in a row.
const outageQuietPeriod = 3 * DefaultTimeout

// outageErrors say that a server is away, or that a stream or a consumer has no leader.
var outageErrors = []error{
	context.DeadlineExceeded, nats.ErrTimeout, nats.ErrNoResponders, nats.ErrDisconnected, nats.ErrConnectionReconnecting, nats.ErrReconnectBufExceeded,
	jetstream.ErrNoHeartbeat, jetstream.ErrNoStreamResponse, jetstream.ErrServerShutdown, jetstream.ErrConsumerLeadershipChanged,
	&jetstream.APIError{ErrorCode: jetStreamCodeUnavailable}, &jetstream.APIError{ErrorCode: jetStreamCodeNotLeader},
}

// notConnectedError names the cause where the client only says "outbound buffer limit exceeded", or times out.
type notConnectedError struct{ cause error }

func (notConnectedError) Error() string   { return "NATS is not connected" }
func (e notConnectedError) Unwrap() error { return e.cause }

// trackOutages makes Log report an outage once, for all jobs of this connection.
func (c *Conn) trackOutages() {
	c.outage = outage.NewTracker(c.Log, "NATS")
	c.Log = outage.NewLogger(c.Log, c.BlameOutage)
	c.quietTimer = time.AfterFunc(outageQuietPeriod, c.endOutageIfConnected)
	c.quietTimer.Stop() // a failure starts it
}

// BlameOutage marks the error of a request to NATS if an outage explains it. It returns other errors as they are.
func (c *Conn) BlameOutage(err error) error {
	if outage.IsMarked(err) || !c.isSignOfOutage(err) {
		return err
	}
	if c.isDisconnected.Load() || errors.Is(err, nats.ErrReconnectBufExceeded) {
		err = notConnectedError{cause: err}
	}
	blamed := c.outage.Blame(err)
	c.quietTimer.Reset(outageQuietPeriod)
	return blamed
}

func (c *Conn) isSignOfOutage(err error) bool {
	if c.FindRefusal(err) != nil { // the server is there, and has its reason not to answer
		return false
	}
	_, isBrokenSocket := errors.AsType[*net.OpError](err)
	return isBrokenSocket || slices.ContainsFunc(outageErrors, func(sign error) bool { return errors.Is(err, sign) })
}

func (c *Conn) recordDisconnect(_ *nats.Conn, err error) {
	c.isDisconnected.Store(true)
	if err != nil { // or it was closed on purpose
		c.quietTimer.Reset(outageQuietPeriod)
		c.outage.Begin(fmt.Errorf("the connection was lost: %w", err))
	}
}

func (c *Conn) recordReconnect(nc *nats.Conn) {
	c.quietTimer.Reset(outageQuietPeriod)
	c.isDisconnected.Store(false)
	c.Log.Info("NATS connection restored", slog.String("url", nc.ConnectedUrlRedacted()))
}

func (c *Conn) endOutageIfConnected() {
	if !c.isDisconnected.Load() {
		c.outage.End(time.Now().Add(-outageQuietPeriod))
	}
}
