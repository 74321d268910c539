package store

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// summary is what a lane must remember even without its entries. It never expires.
type summary struct {
	summaryHead
	Note watcher.Entry `json:"note,omitzero"` // see watcher.Lane.Summary
}

type summaryHead struct {
	Lane         rules.LaneID `json:"lane,omitzero"`
	Seq          uint64       `json:"seq"`            // of the lane's last entry that matters
	Hash         string       `json:"hash,omitempty"` // of that entry
	HasOpenWatch bool         `json:"open,omitempty"`
}

// matters is false for the entries without which Bakewatch may do no more than with them.
func matters(e watcher.Entry) bool {
	return e.Kind != watcher.EntryVerdicts && e.Kind != watcher.EntryNotificationDeliveryEnded
}

// needsSummary leaves out what never had a plan, because any event can make up such a lane.
func needsSummary(l *watcher.Lane) bool {
	wasPlanned := l.OpenWatch != nil || len(l.Ledger.PastWatches)+len(l.Candidates) > 0
	hasJudgedVersions := len(l.Ledger.QuarantinedVersions)+len(l.Ledger.History()) > 0 // a renamed service inherits them
	hasLimits := l.Ledger.RollbackFloorVersion != "" || l.Ledger.DamagedEntrySeq != 0
	hasMemory := wasPlanned || hasJudgedVersions || hasLimits
	return hasMemory && l.SuspendedReason == ""
}

func summarySubject(id rules.LaneID) string {
	sum := sha256.Sum256([]byte(id.Environment + "\x00" + id.Service + "\x00" + id.FeatureFlag))
	return summaryPrefix + hex.EncodeToString(sum[:16])
}

func (s Store) listSummaries(ctx context.Context) (map[rules.LaneID]summaryHead, error) {
	facts, err := s.JetStream.Stream(ctx, s.Facts)
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		return map[rules.LaneID]summaryHead{}, nil
	}
	if err != nil {
		return nil, err
	}
	info, err := facts.Info(ctx, jetstream.WithSubjectFilter(summaryPrefix+"*"))
	heads := map[rules.LaneID]summaryHead{}
	if err != nil || len(info.State.Subjects) == 0 {
		return heads, err
	}
	unread := info.State.Subjects
	err = scan(ctx, facts, jetstream.ConsumerConfig{FilterSubject: summaryPrefix + "*"}, func(msg jetstream.Msg, _ uint64) {
		delete(unread, msg.Subject())
		if head := (summaryHead{}); isSealed(msg.Subject(), msg.Headers(), msg.Data()) && json.Unmarshal(msg.Data(), &head) == nil {
			heads[head.Lane] = head
		}
	})
	for subject := range unread {
		if err == nil {
			var head summaryHead
			head, err = readFact[summaryHead](ctx, s, subject)
			heads[head.Lane] = head
		}
	}
	delete(heads, rules.LaneID{})
	return heads, err
}

// recorder writes the record behind the journal, so that no rollback waits for a second disk write.
type recorder struct {
	store   Store
	changed chan struct{}

	flushing   sync.Mutex
	writtenEnd atomic.Uint64

	mu        sync.Mutex
	end       uint64
	unwritten map[rules.LaneID]laneChange
}

type laneChange struct {
	lane      *watcher.Lane
	seq       uint64
	hash      string
	at        time.Time
	partition string
}

// add takes a lane after an entry. The lane may be nil.
func (r *recorder) add(l *watcher.Lane, e watcher.Entry) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.end = max(r.end, e.Seq)
	if l != nil && matters(e) && needsSummary(l) {
		r.unwritten[l.ID] = laneChange{l, e.Seq, e.Hash, e.At, e.Partition}
	}
	select {
	case r.changed <- struct{}{}:
	default:
	}
}

func (r *recorder) lastSeq() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.end
}

// flush writes the end last, because it says that the summaries are complete.
func (r *recorder) flush(ctx context.Context) error {
	r.flushing.Lock()
	defer r.flushing.Unlock()
	r.mu.Lock()
	end, changes := r.end, maps.Clone(r.unwritten)
	r.mu.Unlock()
	if len(changes) == 0 && end == r.writtenEnd.Load() {
		return nil
	}
	facts, err := r.store.JetStream.Stream(ctx, r.store.Facts)
	if err != nil {
		return err
	}
	writes, writing := errgroup.WithContext(ctx)
	writes.SetLimit(4)
	for _, change := range changes {
		writes.Go(func() error { return r.write(writing, facts, change) })
	}
	if err := writes.Wait(); err != nil {
		return err
	}
	if err := r.advance(ctx, facts, endSubject, summary{summaryHead: summaryHead{Seq: end}}); err != nil {
		return err
	}
	r.writtenEnd.Store(end)
	return nil
}

func (r *recorder) write(ctx context.Context, facts jetstream.Stream, c laneChange) error {
	note := c.lane.Summary(c.at)
	note.Partition = c.partition
	if err := r.advance(ctx, facts, summarySubject(c.lane.ID), summary{summaryHead{c.lane.ID, c.seq, c.hash, c.lane.OpenWatch != nil}, note}); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.unwritten[c.lane.ID].seq == c.seq {
		delete(r.unwritten, c.lane.ID)
	}
	return nil
}

// advance never replaces what is newer, because another partition or replica may have written that.
func (r *recorder) advance(ctx context.Context, facts jetstream.Stream, subject string, next summary) error {
	for {
		old, err := facts.GetLastMsgForSubject(ctx, subject)
		if errors.Is(err, jetstream.ErrMsgNotFound) {
			return writeFact(ctx, r.store, subject, next) // without a condition: it may be there, but damaged
		}
		if head := (summaryHead{}); err != nil || isSealed(old.Subject, old.Header, old.Data) && json.Unmarshal(old.Data, &head) == nil && head.Seq >= next.Seq {
			return err
		}
		err = writeFact(ctx, r.store, subject, next, jetstream.WithExpectLastSequencePerSubject(old.Sequence))
		if !errors.Is(err, jetstream.ErrKeyExists) { // the error of any failed condition
			return err
		}
	}
}

// AcceptOlderFacts says that the facts are behind the journal for a good reason. The next Keeper brings the summaries up to date.
func (s Store) AcceptOlderFacts(ctx context.Context) error {
	record, err := s.ReadRecord(ctx)
	if err != nil || record.FirstAt.IsZero() {
		return err
	}
	last, err := s.readLastEntry(ctx)
	if err != nil || last.Sequence <= record.end {
		return err
	}
	return writeFact(ctx, s, endSubject, summaryHead{Seq: last.Sequence})
}
