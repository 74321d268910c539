package store

import (
	"context"
	"errors"
	"maps"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
)

// streamEnds are the last sequences of the streams of events and dead letters, by name. Messages there expire and are
// deleted, but only damage takes an end back.
type streamEnds map[string]uint64

// eventStream returns the name that the daemon uses, or "". A command may not know it.
func (ends streamEnds) eventStream() string {
	for name := range ends {
		if name != wire.DeadLetterStream {
			return name
		}
	}
	return ""
}

// readEnds reads the record first, so that it isn't ahead of streams that grow. A missing stream ends at 0.
func (s Store) readEnds(ctx context.Context) (recorded, now streamEnds, _ error) {
	recorded, err := readFact[streamEnds](ctx, s, reachedSubject)
	if err != nil {
		return nil, nil, err
	}
	now = streamEnds{}
	for _, name := range []string{s.Events, wire.DeadLetterStream} {
		stream, err := s.JetStream.Stream(ctx, name)
		switch {
		case errors.Is(err, jetstream.ErrStreamNotFound):
			now[name] = 0
		case err != nil:
			return nil, nil, err
		case hasLeader(stream.CachedInfo()):
			now[name] = stream.CachedInfo().State.LastSeq
		default:
			now[name] = recorded[name]
		}
	}
	return recorded, now, nil
}

// advanceEnds returns ErrDamaged instead of recording that a stream went back.
func (s Store) advanceEnds(ctx context.Context) error {
	recorded, now, err := s.readEnds(ctx)
	if err != nil || maps.Equal(recorded, now) {
		return err
	}
	for name, end := range now {
		if end < recorded[name] {
			return ErrDamaged
		}
	}
	return writeFact(ctx, s, reachedSubject, now)
}

// hasLeader is false if a replica has answered, which may lag behind.
func hasLeader(stream *jetstream.StreamInfo) bool {
	return stream.Config.Replicas <= 1 || stream.Cluster != nil && stream.Cluster.Leader != ""
}
