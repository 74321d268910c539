package cluster

import (
	"context"
	"encoding/json"
	"log/slog"
	"testing"
	"testing/synctest"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/link"
)

// busyCluster refuses conditional writes, as a real one does while another write to the subject is in flight.
type busyCluster struct {
	jetstream.JetStream
	refusals  int
	isWritten bool
}

func (c *busyCluster) PublishMsg(context.Context, *nats.Msg, ...jetstream.PublishOpt) (*jetstream.PubAck, error) {
	if c.refusals--; c.refusals >= 0 {
		return nil, &jetstream.APIError{ErrorCode: jetstream.JSErrCodeStreamWrongLastSequenceConstant}
	}
	c.isWritten = true
	return &jetstream.PubAck{}, nil
}

type streamWithLease struct {
	jetstream.Stream
	record LeaseRecord
}

func (s streamWithLease) GetLastMsgForSubject(_ context.Context, subject string) (*jetstream.RawStreamMsg, error) {
	body, err := json.Marshal(s.record)
	return &jetstream.RawStreamMsg{Subject: subject, Sequence: 9, Data: body}, err
}

func TestReleaseWaitsForARenewalInFlightButSparesAnotherLease(t *testing.T) {
	own := LeaseRecord{HolderNonce: "own", Epoch: 1}
	for name, c := range map[string]struct {
		stored     LeaseRecord
		refusals   int
		isReleased bool
	}{
		"the renewal arrives late":  {own, 3, true},
		"the renewal never arrives": {own, 1000, false},
		"another daemon took over":  {LeaseRecord{HolderNonce: "other", Epoch: 5}, 1, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			js, log := &busyCluster{refusals: c.refusals}, slog.New(slog.DiscardHandler)
			l := Lease{factStore: &FactStore{js: js, stream: streamWithLease{record: c.stored}, log: log, conn: &link.Conn{}}, log: log, key: leaseFactKey}
			l.timing.applyDefaults()
			if l.release(t.Context(), own); js.isWritten != c.isReleased {
				t.Errorf("%s: released: %t", name, js.isWritten)
			}
		})
	}
}
