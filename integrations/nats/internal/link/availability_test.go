package link

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/internal/testkit/natstest"
)

func connectWithLog(t *testing.T, to ...*server.Server) (*Conn, *testkit.Output) {
	var urls []string
	for _, s := range to {
		urls = append(urls, s.ClientURL())
	}
	logged := &testkit.Output{}
	c, err := Open(t.Context(), Config{ExternalServerURLs: strings.Join(urls, ","), Log: slog.New(slog.NewTextHandler(logged, nil))})
	testkit.StopOn(t, err)
	t.Cleanup(c.Shutdown)
	return c, logged
}

func expectLines(t *testing.T, logged *testkit.Output, text string, want int) {
	t.Helper()
	testkit.ExpectWithin(t, testkit.Patience, "the log has "+text, func() bool { return strings.Count(logged.String(), text) >= want })
	if got := strings.Count(logged.String(), text); got != want {
		t.Fatalf("got %d lines with %s, want %d:\n%s", got, text, want, logged)
	}
}

func TestLostServerGivesOneWarningAndIsNamedInErrors(t *testing.T) {
	s := natstest.Start(t, server.Options{})
	c, logged := connectWithLog(t, s)
	s.Shutdown()
	expectLines(t, logged, `msg="NATS is unavailable" err="the connection was lost`, 1)

	err := c.BlameOutage(c.NATS.Publish("a", nil))
	if !errors.Is(err, nats.ErrReconnectBufExceeded) || err.Error() != "NATS is not connected" {
		t.Errorf("got %v", err)
	}
	if got := c.BlameOutage(context.DeadlineExceeded).Error(); got != "NATS is not connected" {
		t.Errorf("a timeout says %q", got)
	}
	c.Log.Warn("can't write", "error", err)
	c.Log.Warn("can't receive", "error", jetstream.ErrNoHeartbeat)
	expectLines(t, logged, "level=WARN", 1)
	c.endOutageIfConnected()
	expectLines(t, logged, "available again", 0)
}

func TestOutageEndsAfterAQuietPeriodOnAnotherServer(t *testing.T) {
	servers := []*server.Server{natstest.Start(t, server.Options{}), natstest.Start(t, server.Options{})}
	c, logged := connectWithLog(t, servers...)
	used := c.NATS.ConnectedUrl()
	for _, s := range servers {
		if s.ClientURL() == used {
			s.Shutdown()
		}
	}
	expectLines(t, logged, "NATS connection restored", 1)
	c.Log.Warn("can't receive", "error", context.DeadlineExceeded)
	expectLines(t, logged, "level=WARN", 1)

	c.quietTimer.Reset(0)
	expectLines(t, logged, `msg="NATS is available again" lasted=`, 1)
}

func TestFailuresWarnWhileNATSIsConnected(t *testing.T) {
	c, logged := connectWithLog(t, natstest.Start(t, server.Options{}))
	c.Log.Warn("can't receive", "error", jetstream.ErrNoHeartbeat)
	expectLines(t, logged, `level=WARN msg="NATS is unavailable" err="nats: no heartbeat received" effect="can't receive"`, 1)
	if !c.quietTimer.Stop() {
		t.Error("nothing ends the outage")
	}

	c.Log.Warn("other cause", "error", jetstream.ErrStreamNotFound)
	c.recordClientError(c.NATS, nil, nats.ErrPermissionViolation)
	c.Log.Warn("forbidden", "error", context.DeadlineExceeded)
	expectLines(t, logged, "level=WARN", 4)
}
