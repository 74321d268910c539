package store

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// survey is what reading a store shows. A Keeper acts on it and InspectAll only tells it, so both find the same.
type survey struct {
	record    Record
	summaries map[rules.LaneID]summaryHead
	restore   restoreMark
	ends      streamEnds
	damage    Damage
	ahead     []*jetstream.ConsumerInfo // past the end of their stream

	hasLostFacts, hasLostEvents, hasLostDeadLetters bool
}

func (s Store) takeSurvey(ctx context.Context, depth uint64) (v survey, err error) {
	if v.restore, err = readFact[restoreMark](ctx, s, restoredSubject); err != nil {
		return v, err
	}
	if err := v.inspectJournal(ctx, s, depth); err != nil {
		return v, err
	}
	if v.ahead, err = s.findAllConsumersAhead(ctx); err != nil {
		return v, err
	}
	if v.record.end == 0 || v.hasLostFacts {
		v.guessLostEnd(s.Journal)
	}
	recorded, ends, err := s.readEnds(ctx)
	hasLost := func(stream string) bool { return ends[stream] < recorded[stream] || v.damage.hasBlockOf(stream) }
	v.ends = ends
	v.hasLostEvents, v.hasLostDeadLetters = hasLost(s.Events), hasLost(wire.DeadLetterStream)
	return v, err
}

func (v *survey) inspectJournal(ctx context.Context, s Store, depth uint64) (err error) {
	if v.record, err = s.ReadRecord(ctx); err != nil {
		return err
	}
	if v.summaries, err = s.listSummaries(ctx); err != nil {
		return err
	}
	if v.hasLostFacts, err = s.hasLostRecord(ctx, v.record); err != nil {
		return err
	}
	reached := v.record
	for _, head := range v.summaries {
		reached.end = max(reached.end, head.Seq)
	}
	v.damage, err = s.Inspect(ctx, reached, depth)
	v.hasLostFacts = v.hasLostFacts || v.damage.hasBlockOf(s.Facts)
	return err
}

// guessLostEnd assumes the worst about a journal without a record.
func (v *survey) guessLostEnd(journal string) {
	last, hasBadBlock := v.damage.journal.State.LastSeq, v.damage.hasBlockOf(journal)
	end := Span{last + 1, last}
	if v.damage.Lost.last() < last && hasBadBlock || last == 0 && (v.hasLostFacts || hasBadBlock) {
		end.To++
	}
	for _, c := range v.damagedConsumers() {
		if c.Stream == journal {
			end.To = max(end.To, min(c.Delivered.Stream, last+loadDepth)) // its position has no checksum
		}
	}
	v.damage.Lost = v.damage.Lost.with(end)
}

// damagedConsumers are none after a restore, because consumers go on while a backup copies their stream.
func (v *survey) damagedConsumers() []*jetstream.ConsumerInfo {
	if v.restore.IsSet {
		return nil
	}
	return v.ahead
}

// describeOtherLosses has a sentence for each loss outside the journal.
func (v *survey) describeOtherLosses() (sentences []string) {
	if v.hasLostFacts {
		sentences = append(sentences, "Facts are lost, so check disarms and holds. Links and logins may have ended.")
	}
	if v.hasLostEvents {
		sentences = append(sentences, "Events are lost, so announce the latest deployments again if bakewatch list lacks them.")
	}
	if v.hasLostDeadLetters {
		sentences = append(sentences, "Dead letters are lost, so some refused events can't be listed or replayed.")
	}
	var names []string
	for _, c := range v.damagedConsumers() {
		names = append(names, c.Stream+"/"+c.Name)
	}
	if len(names) > 0 {
		sentences = append(sentences, "These consumers were past the end of their stream, and start anew: "+listSome(names)+".")
	}
	return sentences
}

// Findings are what a Keeper would page about, and the lost entries that people know of already.
type Findings struct {
	Damage
	OtherLosses []string // sentences

	summaries map[rules.LaneID]summaryHead
}

// InspectAll reads the whole journal, and changes nothing. It checks only the journal if the user may read no more.
func (s Store) InspectAll(ctx context.Context) (Findings, error) {
	v, err := s.takeFullSurvey(ctx)
	if s.isForbidden(err) {
		damage, err := s.Inspect(ctx, v.record, math.MaxUint64)
		if v.record.FirstAt.IsZero() {
			damage.Early = nil // only the record could tell them from expired ones
		}
		return Findings{Damage: damage}, err
	}
	return Findings{v.damage, v.describeOtherLosses(), v.summaries}, err
}

func (s Store) takeFullSurvey(ctx context.Context) (survey, error) {
	asking, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if err := s.CheckFormat(asking); s.isForbidden(err) {
		return survey{}, err
	}
	if err := s.CheckFormat(ctx); err != nil { // again, because the server may only have been slow
		return survey{}, err
	}
	ends, err := readFact[streamEnds](ctx, s, reachedSubject)
	if err != nil {
		return survey{}, err
	}
	s.Events = cmp.Or(ends.eventStream(), s.Events)
	return s.takeSurvey(ctx, math.MaxUint64)
}

// isForbidden goes by a timeout, because the server doesn't answer what it forbids.
func (s Store) isForbidden(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) && errors.Is(s.JetStream.Conn().LastError(), nats.ErrPermissionViolation)
}

// ListUnmatchedLanes returns the lanes that a Keeper would doubt even if no entry is known to be lost: they don't end as
// their summary says.
func (f Findings) ListUnmatchedLanes(ctx context.Context, journal watcher.Journal) (unmatched []rules.LaneID, _ error) {
	if len(f.summaries) == 0 {
		return nil, nil
	}
	err := eachLane(ctx, journal, f.summaries, func(lane storedLane) error {
		if lane.diagnose(loss{}) >= lostKnown {
			unmatched = append(unmatched, lane.id)
		}
		return nil
	})
	slices.SortFunc(unmatched, compareLanes)
	return unmatched, err
}
