//go:build long

package nats_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	client "github.com/nats-io/nats.go"

	"github.com/bakewatch/bakewatch/integrations/nats"
)

func TestEventThatLooksLikeStatusMessageBecomesDeadLetter(t *testing.T) {
	t.Parallel() // it only waits for sweeps
	for name, headers := range map[string]client.Header{
		"an error that ends the pull": {"Status": {"409"}, "Description": {"Consumer Deleted"}},
		"an idle heartbeat":           {"Status": {"100"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			conn := startEmbeddedServerAndConnect(t, t.TempDir())
			publishEvent(t, conn, "deployments.production.evil", nil, headers)
			publishEvent(t, conn, "deployments.production.good", []byte("{}"), nil)
			var got eventRecorder
			runLoopUntilTestEnds(t, func(ctx context.Context) error {
				return conn.NewEventConsumer(fastRetryConsumerConfig).Run(ctx, func(_ context.Context, in nats.ReceivedMessage) error {
					got.add(in.Subject)
					return nil
				})
			})
			// This takes two sweeps if the first comes just before the redelivery.
			waitUntil(t, "there is a dead letter", func() bool { return len(readDeadLettersBySubject(t, conn)) > 0 })
			waitUntil(t, "the good event is processed", func() bool { return slices.Contains(got.copyEvents(), "deployments.production.good") })
			waitUntil(t, "all events are acknowledged", func() bool { return countUnprocessedEvents(t, conn) == 0 })
			letter := readDeadLettersBySubject(t, conn)["deployments.production.evil"]
			if letter == nil || !strings.Contains(letter.Header.Get(nats.DeadLetterHeaderReason), "remove the header") {
				t.Errorf("got dead letter %+v", letter)
			}
		})
	}
}
