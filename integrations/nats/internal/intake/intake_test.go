package intake

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/link"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
)

const shopSubject = "deployments.production.shop"

// connect starts a server with these streams. The daemon reads the one called EVENTS.
func connect(t *testing.T, streams ...jetstream.StreamConfig) *link.Conn {
	t.Helper()
	c, err := link.Open(t.Context(), link.Config{StoreDir: t.TempDir(), IsScratch: true, ExistingEventStream: "EVENTS", Log: slog.New(slog.DiscardHandler)})
	must(t, err)
	t.Cleanup(c.Shutdown)
	for _, stream := range streams {
		_, err := c.JS.CreateStream(t.Context(), stream)
		must(t, err)
	}
	return c
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func owning(name string, subjects ...string) jetstream.StreamConfig {
	return jetstream.StreamConfig{Name: name, Subjects: subjects}
}

func sourcing(origin string) jetstream.StreamConfig {
	return jetstream.StreamConfig{Name: "EVENTS", Sources: []*jetstream.StreamSource{{Name: origin}}}
}

func receive(t *testing.T, c *Consumer) jetstream.Msg {
	t.Helper()
	consumer, err := c.createOrUpdateConsumer(t.Context())
	must(t, err)
	msg, err := consumer.Next(jetstream.FetchMaxWait(time.Minute))
	must(t, err)
	return msg
}

func TestPublishSucceedsOnlyIfTheDaemonGetsTheEvent(t *testing.T) {
	t.Parallel()
	company := owning("COMPANY", "deployments.>")
	for name, c := range map[string]struct {
		streams []jetstream.StreamConfig
		want    string
	}{
		"its own subject":       {[]jetstream.StreamConfig{owning("EVENTS", "deployments.>")}, "<nil>"},
		"through a source":      {[]jetstream.StreamConfig{company, sourcing("COMPANY")}, "<nil>"},
		"a source that is gone": {[]jetstream.StreamConfig{company, sourcing("FORMER")}, "went to stream COMPANY; add that to the sources"},
		"another's subject":     {[]jetstream.StreamConfig{company, owning("EVENTS", "dev.>")}, "expected stream does not match"},
		"no one's subject":      {[]jetstream.StreamConfig{owning("EVENTS", "dev.>")}, "check that stream EVENTS has or sources this subject"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			conn := connect(t, c.streams...)
			err := Publish(t.Context(), conn, shopSubject, nil, []byte("1.1"))
			if !strings.Contains(fmt.Sprint(err), c.want) {
				t.Fatalf("got %v, want %s", err, c.want)
			}
			if err == nil && string(receive(t, NewConsumer(conn, ConsumerConfig{})).Data()) != "1.1" {
				t.Error("another event was received")
			}
		})
	}
}

func TestCheckOfPublishingStoresNothing(t *testing.T) {
	t.Parallel()
	conn := connect(t, owning("EVENTS", "deployments.>"))
	must(t, checkPublishing(t.Context(), conn.JS, shopSubject))
	stream, err := conn.JS.Stream(t.Context(), "EVENTS")
	must(t, err)
	if stored := stream.CachedInfo().State.Msgs; stored != 0 {
		t.Errorf("the stream has %d messages", stored)
	}
}

func TestAnUnfinishedEventThatHoldsOthersBackIsNoticed(t *testing.T) {
	t.Parallel()
	limited := owning("EVENTS", "deployments.>")
	limited.ConsumerLimits.MaxAckPending = 1
	conn := connect(t, limited)
	must(t, Publish(t.Context(), conn, shopSubject, nil, []byte("1.1")))
	must(t, Publish(t.Context(), conn, shopSubject, nil, []byte("1.2")))
	c := NewConsumer(conn, ConsumerConfig{})
	check, first := c.newProgressCheck(), receive(t, c)
	must(t, check(t.Context())) // it has only just been delivered
	if err := check(t.Context()); !strings.Contains(fmt.Sprint(err), "max_ack_pending of 1") {
		t.Errorf("got %v", err)
	}
	must(t, first.DoubleAck(t.Context()))
	must(t, check(t.Context()))
}

func TestUnhandledEventsLeaveOutFinishedOnesAndOtherSubjects(t *testing.T) {
	t.Parallel()
	conn := connect(t, owning("EVENTS", "deployments.>", "builds.>"))
	must(t, Publish(t.Context(), conn, shopSubject, nil, []byte("finished")))
	must(t, Publish(t.Context(), conn, shopSubject, nil, []byte("waiting")))
	must(t, Publish(t.Context(), conn, "builds.shop", nil, []byte("no event")))
	c := NewConsumer(conn, ConsumerConfig{})
	must(t, receive(t, c).DoubleAck(t.Context()))
	var got []string
	must(t, c.ReadUnhandledEvents(t.Context(), func(m wire.Message) { got = append(got, string(m.Data)) }))
	if !slices.Equal(got, []string{"waiting"}) {
		t.Errorf("got %q", got)
	}
}
