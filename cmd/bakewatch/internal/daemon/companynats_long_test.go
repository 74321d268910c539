//go:build long

package daemon

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats"
)

// blockage is something that an operator does to a running daemon.
type blockage func(c *companyNATS, d *Daemon) (undo func())

func changeServer(changes ...string) blockage {
	return func(c *companyNATS, _ *Daemon) func() {
		c.reloadServer(changes...)
		return func() { c.reloadServer() }
	}
}

func changeStream(name string, change func(*jetstream.StreamConfig)) blockage {
	return func(c *companyNATS, _ *Daemon) func() {
		before := must(c.operator.Stream(c.t.Context(), name))(c.t).CachedInfo().Config
		after := before
		change(&after)
		must(c.operator.UpdateStream(c.t.Context(), after))(c.t)
		return func() { must(c.operator.UpdateStream(c.t.Context(), before))(c.t) }
	}
}

func refuseChannel(c *companyNATS, d *Daemon) func() {
	undo := changeServer("max_consumers: 20", "max_consumers: 1")(c, d)
	expectNoErrors(c.t, c.operator.DeleteConsumer(c.t.Context(), nats.JournalStreamName, "channel-log"))
	return undo
}

func refuseHTTPEvent(c *companyNATS, d *Daemon) func() {
	undo := changeServer(`"deployments.>", `, "")(c, d)
	if d.natsConn.PublishEvent(c.t.Context(), "deployments.production.shop", nil, []byte("{}")) == nil {
		c.t.Error("the event was published without permission")
	}
	return undo
}

func limitSubscriptions(c *companyNATS, d *Daemon) func() {
	c.stopServer()
	c.startServer("DELIVERY {", "DELIVERY { limits {max_subscriptions: 2}")
	return func() {
		c.reloadServer()
		expectTrueEventually(c.t, "the server has all subscriptions again", func() bool {
			conns := must(c.server.Connz(&server.ConnzOptions{User: "daemon"}))(c.t).Conns
			return len(conns) == 1 && int(conns[0].NumSubs) == d.natsConn.RawConn().NumSubscriptions()
		})
	}
}

func pauseEvents(c *companyNATS, _ *Daemon) func() {
	must(c.operator.PauseConsumer(c.t.Context(), "COPY", "bakewatch", time.Now().Add(time.Hour)))(c.t)
	return func() { must(c.operator.ResumeConsumer(c.t.Context(), "COPY", "bakewatch"))(c.t) }
}

func deleteSource(c *companyNATS, _ *Daemon) func() {
	expectNoErrors(c.t, c.operator.DeleteStream(c.t.Context(), "CI"))
	return func() { c.createStream(jetstream.StreamConfig{Name: "CI", Subjects: []string{"deployments.>"}}) }
}

func TestDaemonPagesWhileNATSBlocksItAndThenCatchesUp(t *testing.T) {
	t.Parallel()
	const allButPulls = `"$JS.API.STREAM.>", "$JS.API.CONSUMER.INFO.>", "$JS.API.CONSUMER.CREATE.>"`
	fill := func(s *jetstream.StreamConfig) { s.Discard, s.MaxMsgs = jetstream.DiscardNew, 1 }
	var stories sync.WaitGroup // they mostly wait, so more run at once than t.Parallel allows
	defer stories.Wait()
	for name, test := range map[string]struct {
		block                     blockage
		cause                     string
		refusesEvents, losesLease bool
	}{
		"no pulls":            {block: changeServer(`"$JS.API.>"`, allButPulls), cause: "receives nothing.*Permissions Violation"},
		"no acknowledgements": {block: changeServer(`"$JS.ACK.>", `, ""), cause: "can't be acknowledged"},
		"no replies":          {block: changeServer(`subscribe: ["bakewatch.>", `, "subscribe: ["), cause: "Violation for Subscription", losesLease: true},
		"no user":             {block: changeServer("user: daemon", "user: gone"), cause: "not connected", losesLease: true},
		"no publishing":       {block: refuseHTTPEvent, cause: "events from HTTP"},
		"no more consumers":   {block: refuseChannel, cause: "maximum consumers"},
		"few subscriptions":   {block: limitSubscriptions, cause: "maximum subscriptions", losesLease: true},
		"a paused consumer":   {block: pauseEvents, cause: "it is paused"},
		"a deleted source":    {block: deleteSource, cause: "source CI", refusesEvents: true},
		"a removed source":    {block: changeStream("COPY", func(s *jetstream.StreamConfig) { s.Sources = nil }), cause: "no longer has subject"},
		"a full stream":       {block: changeStream("COPY", fill), cause: "it is full"},
		"a refused entry":     {block: changeStream(nats.JournalStreamName, func(s *jetstream.StreamConfig) { s.MaxMsgSize = 10 }), cause: "message size exceeds"},
		"a full account":      {block: changeServer("max_file: 64MB", "max_file: 1KB"), cause: "limits exceeded", refusesEvents: true, losesLease: true},
	} {
		story := func(t *testing.T) {
			c := startCompanyNATS(t)
			cfg := c.newDaemonConfig()
			if test.losesLease {
				cfg.LeaseTiming = nats.LeaseTiming{}
			}
			d, _ := startTestDaemon(t, cfg)
			c.announce("1")
			c.expectMessageAbout("1")
			undo := test.block(c, d)
			if !test.refusesEvents {
				c.announce("2")
			}
			c.expectLogged("audience=page .*" + test.cause)
			if d.health.checkReady() == nil {
				t.Error("it is ready")
			}
			undo()
			c.expectLogged("Resolved: .*audience=page")
			if test.refusesEvents {
				c.announce("2")
			}
			c.expectMessageAbout("2")
			expectTrueEventually(t, "it is ready", func() bool { return d.health.checkReady() == nil })
		}
		stories.Go(func() { t.Run(name, story) })
	}
}

func TestOnlyTheActiveDaemonPagesAboutItsConsumer(t *testing.T) {
	t.Parallel()
	c := startCompanyNATS(t)
	cfg := c.newDaemonConfig()
	active, _ := startTestDaemon(t, cfg)
	cfg.ReplicaName = "second"
	standby := must(OpenDaemon(t.Context(), cfg))(t)
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { standby.Run(ctx) })
	defer running.Wait()
	defer stop()
	c.announce("1")
	c.expectMessageAbout("1")
	pauseEvents(c, active)
	c.expectLogged("audience=page .*it is paused")
	if err := standby.natsConn.CheckFlow(); err != nil || strings.Contains(c.log.String(), "(second)") {
		t.Errorf("the standby pages: %v", err)
	}
}
