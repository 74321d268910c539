// Package journal appends entries by compare-and-set, reads them back and verifies their hashes.
package journal

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cenkalti/backoff/v4"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/flow"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/link"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/store"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
	"github.com/bakewatch/bakewatch/internal/outage"
	"github.com/bakewatch/bakewatch/watcher"
)

// Journal is the append-only log of all lanes in the stream BAKEWATCH_JOURNAL. It implements
// watcher.Journal and is safe for concurrent use.
type Journal struct {
	js             jetstream.JetStream
	stream         jetstream.Stream
	log            *slog.Logger
	maxEntrySize   int // bytes
	requestTimeout time.Duration
	confirmTimeout time.Duration // for finding out whether an unacknowledged write arrived
	blameOutage    func(error) error
	checkStore     func() error
	flow           *flow.Monitor
	store          store.Store
	keeper         atomic.Pointer[store.Keeper] // the latest; nil: there was none

	mu                    sync.Mutex
	lastSeqAndHashByLane  map[string]lastSeqAndHashOfLane // by lane token; the next entry contains the hash
	firstSeqByUnknownLane map[string]uint64               // by lane token; see ListEntriesOfUnknownLanes
}

type lastSeqAndHashOfLane struct {
	seq  uint64
	hash string
}

// Open returns the journal of this connection.
func Open(ctx context.Context, c *link.Conn) (*Journal, error) {
	stream, err := c.JS.Stream(ctx, wire.JournalStream)
	if err != nil {
		return nil, fmt.Errorf("open the journal: %w", err)
	}
	return &Journal{
		js: c.JS, stream: stream, log: c.Log, maxEntrySize: int(c.NATS.MaxPayload()), checkStore: c.Server.Check, store: c.Store(), flow: &c.Flow,
		requestTimeout: c.Timeout * 2 / 5, confirmTimeout: c.Timeout * 3 / 5, blameOutage: c.BlameOutage,
		lastSeqAndHashByLane: map[string]lastSeqAndHashOfLane{}, firstSeqByUnknownLane: map[string]uint64{},
	}, nil
}

// AppendIfLaneUnchanged writes the entry if e.Seq is still the sequence of the lane's last entry, and returns
// watcher.ErrJournalConflict otherwise. It sets WriteNonce and PreviousLaneEntryHash if they are empty.
//
// If the acknowledgement gets lost, the method looks for the entry in the journal. If the entry isn't
// there, it tries again under the same condition, so that the entry is written at most once.
func (j *Journal) AppendIfLaneUnchanged(ctx context.Context, e watcher.Entry) (watcher.Entry, error) {
	token := laneSubjectToken(e.Lane)
	body, err := j.completeAndEncodeEntry(ctx, token, &e)
	var seq uint64
	if err == nil {
		seq, err = j.publishEntryExactlyOnce(ctx, token, e, body)
	}
	if err != nil {
		return watcher.Entry{}, fmt.Errorf("append %q entry for %s to the journal: %w", e.Kind, e.Lane, j.blameOutage(err))
	}
	e.Seq, e.Hash = seq, hashEntryBody(body)
	j.rememberLastEntry(token, e)
	return e, nil
}

// completeAndEncodeEntry fills in missing fields and returns the entry as JSON.
func (j *Journal) completeAndEncodeEntry(ctx context.Context, token string, e *watcher.Entry) ([]byte, error) {
	if !wire.IsToken(string(e.Kind)) {
		return nil, fmt.Errorf("%q is not an entry kind", e.Kind)
	}
	e.SchemaVersion = cmp.Or(e.SchemaVersion, watcher.EntrySchemaVersion)
	if e.WriteNonce == "" {
		e.WriteNonce = rand.Text()
	}
	if e.PreviousLaneEntryHash == "" && e.Seq > 0 {
		prev, err := j.lookUpEntryHash(ctx, token, e.Seq)
		if err != nil {
			return nil, err
		}
		e.PreviousLaneEntryHash = prev
	}
	body, err := j.encodeReadableEntry(token, e)
	if err != nil {
		return nil, err
	}
	if j.maxEntrySize > 0 && len(body) > j.maxEntrySize-1024 { // room for the headers
		return nil, fmt.Errorf("the entry exceeds the server's max_payload: %d bytes, the maximum is %d", len(body), j.maxEntrySize)
	}
	return body, nil
}

var errFull = errors.New("the journal is full; raise max_bytes in [nats], or of stream " + wire.JournalStream)

func (j *Journal) publishEntryExactlyOnce(ctx context.Context, token string, e watcher.Entry, body []byte) (uint64, error) {
	if err := j.checkStore(); err != nil {
		return 0, err
	}
	seq, err := j.publishEntry(ctx, token, e, body)
	if err == nil || errors.Is(err, errFull) {
		return seq, err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, j.confirmTimeout, errors.New("the journal does not respond"))
	defer cancel()
	seq, retryErr := backoff.RetryWithData(func() (uint64, error) {
		found, readErr := j.findOwnWrite(ctx, token, e)
		switch {
		case readErr == nil && found > 0:
			return found, nil
		case errors.Is(readErr, watcher.ErrJournalConflict):
			return 0, backoff.Permanent(readErr)
		case readErr == nil && wire.IsConflict(err):
			// There is no newer entry, but the condition failed: the previous entry was
			// deleted because of its age, another write is in progress, or the lane's end is damaged.
			return j.publishBehindDamagedEnd(ctx, token, e, body)
		case readErr != nil:
			return 0, fmt.Errorf("%w (and reading the journal failed: %w)", err, readErr)
		}
		// If the first write still arrives, the condition of the second one fails.
		seq, err = j.publishEntry(ctx, token, e, body)
		return seq, err
	}, backoff.WithContext(wire.NewBackoff(), ctx))
	if errors.Is(retryErr, context.DeadlineExceeded) {
		return 0, err // says why, for example that the stream is full
	}
	return seq, retryErr
}

func (j *Journal) publishEntry(ctx context.Context, token string, e watcher.Entry, body []byte) (uint64, error) {
	return j.publishIf(ctx, EntrySubject(token, e.Kind), body, jetstream.WithExpectLastSequenceForSubject(e.Seq, laneSubjectFilter(token)))
}

func (j *Journal) publishIf(ctx context.Context, subject string, body []byte, condition jetstream.PublishOpt) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, j.requestTimeout)
	defer cancel()
	msg := &nats.Msg{Subject: subject, Data: body}
	if k := j.keeper.Load(); k != nil {
		msg.Header = k.EntryHeader(msg.Subject, body)
	}
	ack, err := j.js.PublishMsg(ctx, msg, jetstream.WithExpectStream(wire.JournalStream), condition)
	if refusal, is := errors.AsType[*jetstream.APIError](err); is && refusal.Description == "maximum bytes exceeded" {
		return 0, fmt.Errorf("%w: %w", errFull, err)
	}
	if err != nil {
		return 0, err
	}
	return ack.Sequence, nil
}

// findOwnWrite reads the lane's first entry after e.Seq. It returns its sequence, 0 if there is
// none, or ErrJournalConflict if it comes from another writer.
func (j *Journal) findOwnWrite(ctx context.Context, token string, e watcher.Entry) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, j.requestTimeout)
	defer cancel()
	msg, err := j.stream.GetMsg(ctx, e.Seq+1, jetstream.WithGetMsgSubject(laneSubjectFilter(token)))
	if errors.Is(err, jetstream.ErrMsgNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	var written watcher.Entry
	if json.Unmarshal(msg.Data, &written) != nil || written.WriteNonce != e.WriteNonce {
		return 0, watcher.ErrJournalConflict
	}
	return msg.Sequence, nil
}

func (j *Journal) lookUpEntryHash(ctx context.Context, token string, seq uint64) (string, error) {
	j.mu.Lock()
	last := j.lastSeqAndHashByLane[token]
	j.mu.Unlock()
	if last.seq == seq {
		return last.hash, nil
	}
	return j.readEntryHash(ctx, token, seq)
}

func (j *Journal) readEntryHash(ctx context.Context, token string, seq uint64) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, j.requestTimeout)
	defer cancel()
	msg, err := j.stream.GetMsg(ctx, seq)
	if errors.Is(err, jetstream.ErrMsgNotFound) {
		return "", watcher.ErrJournalConflict
	}
	if err != nil {
		return "", fmt.Errorf("read entry %d: %w", seq, err)
	}
	if of, _, ok := ParseSubject(msg.Subject); !ok || of != token {
		return "", fmt.Errorf("entry %d belongs to another lane: %w", seq, watcher.ErrJournalConflict)
	}
	return hashEntryBody(msg.Data), nil
}

func (j *Journal) rememberLastEntry(token string, e watcher.Entry) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if namesItsLane(e) {
		delete(j.firstSeqByUnknownLane, token)
	}
	if e.Seq >= j.lastSeqAndHashByLane[token].seq {
		j.lastSeqAndHashByLane[token] = lastSeqAndHashOfLane{seq: e.Seq, hash: e.Hash}
	}
}

// NewKeeper returns a keeper of this journal.
func (j *Journal) NewKeeper(cfg store.KeeperConfig) *store.Keeper {
	cfg.Log = outage.NewLogger(cmp.Or(cfg.Log, j.log), j.blameOutage)
	k := store.NewKeeper(j.store, j, j.copyBudgetLane, cfg)
	j.keeper.Store(k)
	return k
}
