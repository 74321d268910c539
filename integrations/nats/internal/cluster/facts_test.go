package cluster

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/link"
)

// overtakenStream lets a writer in after a scan has learned its end.
type overtakenStream struct {
	jetstream.Stream
	write func()
}

func (s overtakenStream) OrderedConsumer(ctx context.Context, cfg jetstream.OrderedConsumerConfig) (jetstream.Consumer, error) {
	s.write()
	return s.Stream.OrderedConsumer(ctx, cfg)
}

func TestListHasALeaseThatIsRenewedMeanwhile(t *testing.T) {
	conn, err := link.Open(t.Context(), link.Config{StoreDir: t.TempDir(), Timeout: time.Minute, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Shutdown)
	err = conn.EnsureStreams(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	facts, err := OpenFacts(t.Context(), conn)
	if err != nil {
		t.Fatal(err)
	}
	put := func(key string) {
		err := facts.Put(t.Context(), FactKindLease, key, nil)
		if err != nil {
			t.Fatal(err)
		}
	}
	put("daemon")
	put("daemon/shop")
	facts.stream = overtakenStream{facts.stream, func() { put("daemon") }}

	got, err := facts.ListFactsOfKind(t.Context(), FactKindLease)
	if err != nil || len(got) != 2 || got[0].Key != "daemon/shop" || got[1].Key != "daemon" {
		t.Errorf("got %+v, %v; want both leases, the renewed one last", got, err)
	}
}
