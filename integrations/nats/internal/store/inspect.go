package store

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/storefiles"
)

// Record is what the facts say about the journal. It is zero if no Keeper has run, or if they are lost.
type Record struct {
	checked
	end uint64
}

// ReadRecord must come before Inspect, so that the record isn't ahead of a journal that grows.
func (s Store) ReadRecord(ctx context.Context) (r Record, err error) {
	if r.checked, err = readFact[checked](ctx, s, checkedSubject); err != nil {
		return r, err
	}
	end, err := readFact[summaryHead](ctx, s, endSubject)
	r.end = end.Seq
	return r, err
}

// acceptDropped treats what a limit has dropped like expired entries, and returns the losses that are news. The daemon
// pages about the limit once. A page about each loss would be an entry that drops the next.
func (r *Record) acceptDropped(d Damage) Spans {
	r.Lost = r.Lost.with(d.dropped...)
	return d.Lost.without(r.Lost)
}

// Damage is what a store lacks.
type Damage struct {
	Lost Spans // entries of the journal
	// Early are the oldest entries, if they are gone before max_age. That may have been shorter for a while.
	Early Spans
	Files []string // see storefiles.Unreported

	journal *jetstream.StreamInfo
	dropped Spans // those of Lost that a limit explains
}

// Range returns the journal's first and last sequence.
func (d Damage) Range() (first, last uint64) {
	return d.journal.State.FirstSeq, d.journal.State.LastSeq
}

// Readable returns the entries that are there.
func (d Damage) Readable() Spans {
	first, last := d.Range()
	return Spans{{max(first, 1), last}}.without(d.Lost)
}

func (d Damage) isNone() bool { return len(d.Lost)+len(d.Early)+len(d.Files) == 0 }

func (d Damage) hasBlockOf(stream string) bool {
	return slices.ContainsFunc(d.Files, func(name string) bool { return strings.HasPrefix(name, stream+"/msgs/") })
}

// Inspect compares the journal with the record. It also reads the newest entries, as many as depth says, because
// the server notices damage only in what it reads.
func (s Store) Inspect(ctx context.Context, r Record, depth uint64) (d Damage, err error) {
	if d.Files, err = storefiles.Unreported(s.Dir); err != nil {
		return d, err
	}
	journal, err := s.JetStream.Stream(ctx, s.Journal)
	if err != nil {
		return d, err
	}
	before := journal.CachedInfo().State
	lost, err := findUnreadable(ctx, journal, Span{max(before.FirstSeq, before.LastSeq-min(depth, before.LastSeq)+1), before.LastSeq})
	if err != nil {
		return d, err
	}
	if d.journal, err = journal.Info(ctx, jetstream.WithDeletedDetails(true)); err != nil {
		return d, err
	}
	if !hasLeader(d.journal) {
		return d, errors.New("the journal has no leader")
	}
	state := d.journal.State
	var deleted Spans
	for _, seq := range state.Deleted {
		deleted = append(deleted, Span{max(seq, 1), seq}) // an empty stream lists a sequence 0
	}
	if d.journal.Config.MaxMsgsPerSubject > 0 { // the only limit that leaves gaps
		d.dropped = deleted.with()
	}
	lost = append(lost, deleted...)
	lost = append(lost, Span{state.LastSeq + 1, max(r.end, before.LastSeq)})
	first := max(state.FirstSeq, 1)
	d.Lost = r.Lost.with(lost...).without(Spans{{1, first - 1}})
	// Without a record, only the stream's age tells, and not if it may have been purged or was restored.
	canTell := !r.FirstAt.IsZero() || d.journal.Config.DenyPurge && (state.Msgs == 0 || state.FirstTime.After(d.journal.Created))
	if canTell && !mayHaveExpired(d.journal, cmp.Or(r.FirstAt, d.journal.Created), r.MaxAge) {
		d.Early = d.Early.with(Span{max(r.FirstSeq, d.journal.Config.FirstSeq, 1), first - 1})
	}
	if len(d.Early) > 0 && (d.hasBlockOf(s.Journal) || r.end == 0 && state.Msgs == 0) {
		d.Lost, d.Early = d.Lost.with(d.Early...), nil
	}
	return d, nil
}

func mayHaveExpired(journal *jetstream.StreamInfo, storedAt time.Time, earlierMaxAge time.Duration) bool {
	limits := journal.Config
	exceeds := func(maxAge time.Duration) bool { return maxAge > 0 && journal.TimeStamp.Sub(storedAt) >= maxAge }
	isTooOld := exceeds(limits.MaxAge) || exceeds(earlierMaxAge)
	hasSizeLimit := limits.MaxMsgs > 0 || limits.MaxBytes > 0
	dropsWhenFull := hasSizeLimit && limits.Discard == jetstream.DiscardOld
	return isTooOld || dropsWhenFull || limits.MaxMsgsPerSubject > 0
}

// findUnreadable returns the sequences in the span that have no entry.
func findUnreadable(ctx context.Context, journal jetstream.Stream, span Span) (lost Spans, _ error) {
	if span.To < span.From {
		return nil, nil
	}
	var delivered Spans
	cfg := jetstream.ConsumerConfig{DeliverPolicy: jetstream.DeliverByStartSequencePolicy, OptStartSeq: span.From}
	err := scan(ctx, journal, cfg, func(msg jetstream.Msg, seq uint64) {
		if delivered = delivered.then(seq); !isIntact(msg.Subject(), msg.Headers(), msg.Data()) {
			lost = lost.then(seq)
		}
	})
	if err != nil {
		return nil, err
	}
	// Only the stream's leader can say that an entry isn't there.
	for _, gap := range (Spans{span}).without(delivered) {
		for seq := gap.From; seq <= gap.To; seq++ {
			if msg, err := journal.GetMsg(ctx, seq); errors.Is(err, jetstream.ErrMsgNotFound) || err == nil && !isIntact(msg.Subject, msg.Header, msg.Data) {
				lost = append(lost, Span{seq, seq})
			} else if err != nil {
				return nil, err
			}
		}
	}
	return lost.with(), nil
}

// hasLostRecord reports whether the facts know less than they once did.
func (s Store) hasLostRecord(ctx context.Context, r Record) (bool, error) {
	if r.FirstAt.IsZero() && s.hasFormatFile() {
		return true, nil
	}
	last, err := s.readLastEntry(ctx)
	if err != nil || last.Header.Get(recordedHeader) == "" {
		return false, err
	}
	recorded, _ := strconv.ParseUint(last.Header.Get(recordedHeader), 10, 64)
	r, err = s.ReadRecord(ctx) // again, because other partitions go on writing
	return r.FirstAt.IsZero() || r.end < recorded, err
}

// readLastEntry returns an empty message if the server finds none.
func (s Store) readLastEntry(ctx context.Context) (*jetstream.RawStreamMsg, error) {
	journal, err := s.JetStream.Stream(ctx, s.Journal)
	if err != nil {
		return nil, err
	}
	last, err := journal.GetLastMsgForSubject(ctx, "bakewatch.journal.>")
	if errors.Is(err, jetstream.ErrMsgNotFound) {
		return &jetstream.RawStreamMsg{}, nil
	}
	return last, err
}

func (s Store) findAllConsumersAhead(ctx context.Context) ([]*jetstream.ConsumerInfo, error) {
	ofJournal, err := s.findConsumersAhead(ctx, s.Journal)
	if err != nil {
		return nil, err
	}
	ofEvents, err := s.findConsumersAhead(ctx, s.Events)
	return append(ofJournal, ofEvents...), err
}

// findConsumersAhead returns Bakewatch's consumers that are past the end of their stream. They would skip new messages.
func (s Store) findConsumersAhead(ctx context.Context, name string) (ahead []*jetstream.ConsumerInfo, _ error) {
	stream, err := s.JetStream.Stream(ctx, name)
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	list := stream.ListConsumers(ctx)
	for c := range list.Info() {
		ahead = append(ahead, c)
	}
	info, err := stream.Info(ctx)
	if err := errors.Join(list.Err(), err); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(ahead, func(c *jetstream.ConsumerInfo) bool {
		return c.Delivered.Stream <= info.State.LastSeq || !strings.HasPrefix(c.Config.Description, "Bakewatch ")
	}), nil
}

// after returns what is known once people know of the damage.
func (c checked) after(d Damage) checked {
	state := d.journal.State
	if state.Msgs == 0 {
		state.FirstTime = d.journal.TimeStamp
	}
	first := max(state.FirstSeq, 1)
	return checked{
		FirstSeq: first, FirstAt: cmp.Or(state.FirstTime, c.FirstAt, d.journal.Created), MaxAge: d.journal.Config.MaxAge,
		Lost: c.Lost.with(d.Lost...).without(Spans{{1, first - 1}}),
	}
}
