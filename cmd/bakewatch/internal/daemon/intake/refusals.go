package intake

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/web"
)

const (
	refusalPollInterval = 3 * time.Second
	// maxReadRefusals keeps a flood from costing more than a few requests. The rest is only counted.
	maxReadRefusals = 20
)

// Refusals follows the newest dead letters, so that people hear of them. A sender on NATS gets no answer.
type Refusals struct {
	Receiver *Receiver
	// OnNew gets the newest of those that came since the last look, oldest first, and how many came in all.
	OnNew  func(newest []nats.DeadLetter, count int)
	newest atomic.Pointer[[]nats.DeadLetter]
}

// List returns the newest, oldest first and without their bodies. Those that were replayed are gone.
func (r *Refusals) List() []nats.DeadLetter {
	if letters := r.newest.Load(); letters != nil {
		return *letters
	}
	return nil
}

// deadLetterState changes with every letter that is added or removed.
type deadLetterState struct{ lastSeq, count uint64 }

// Run looks until ctx ends. Letters from before its start are listed, but aren't new.
func (r *Refusals) Run(ctx context.Context) error {
	var known *deadLetterState
	for {
		now, err := r.look(ctx, known)
		if err == nil { // an outage of NATS is reported elsewhere
			known = &now
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(refusalPollInterval):
		}
	}
}

func (r *Refusals) look(ctx context.Context, known *deadLetterState) (deadLetterState, error) {
	ctx, cancel := context.WithTimeout(ctx, httpEventTimeout)
	defer cancel()
	stream, err := r.Receiver.Conn.JetStream().Stream(ctx, nats.DeadLetterStreamName)
	if err != nil {
		return deadLetterState{}, err
	}
	now := deadLetterState{stream.CachedInfo().State.LastSeq, stream.CachedInfo().State.Msgs}
	if known != nil && *known == now {
		return now, nil
	}
	var letters, added []nats.DeadLetter
	first := now.lastSeq - min(now.lastSeq, maxReadRefusals) + 1
	for seq := first; seq <= now.lastSeq; seq++ {
		letter, err := r.Receiver.Conn.ReadDeadLetter(ctx, seq)
		if errors.Is(err, nats.ErrDeadLetterNotFound) || err == nil && r.isOfStranger(letter) {
			continue
		}
		if err != nil {
			return now, err
		}
		letter.Body, letter.Headers = nil, nil
		letters = append(letters, letter)
		if known != nil && seq > known.lastSeq {
			added = append(added, letter)
		}
	}
	r.newest.Store(&letters)
	if len(added) > 0 {
		unread := first - min(first, known.lastSeq+1)
		r.OnNew(added, len(added)+int(unread)) //nolint:gosec // a stream holds far fewer
	}
	return now, nil
}

// isOfStranger is true for a request to a path that takes no events. Anyone can choose its text.
func (r *Refusals) isOfStranger(letter nats.DeadLetter) bool {
	return letter.IsUnverified && letter.Path != web.EventsPath && r.Receiver.Settings.Load().EventCatalog().SourceByPath(letter.Path) == nil
}
