package journal

import (
	"context"
	"fmt"
	"math"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// maxFiltersPerRead is where a filter begins to cost the server more than sending every entry.
const maxFiltersPerRead = 16

// ReadLanes calls each for the entries of some lanes, in order: of each from its own sequence to its present end. It
// reads the journal once, and decodes nothing else. Entries that can't be decoded have an UnreadableReason.
func (j *Journal) ReadLanes(ctx context.Context, from map[rules.LaneID]uint64, each func(watcher.Entry) error) error {
	var subjects []string
	lanes, first, end := map[string]rules.LaneID{}, uint64(math.MaxUint64), uint64(0)
	for lane, seq := range from {
		token := laneSubjectToken(lane)
		last, err := wire.LastSeq(ctx, j.stream, laneSubjectFilter(token))
		if err != nil {
			return fmt.Errorf("find the end of lane %s in the journal: %w", lane, err)
		}
		if last >= max(seq, 1) {
			lanes[token], subjects = lane, append(subjects, laneSubjectFilter(token))
			first, end = min(first, seq), max(end, last)
		}
	}
	if len(lanes) == 0 {
		return nil
	}
	if len(subjects) > maxFiltersPerRead {
		subjects = []string{wire.JournalPrefix + ">"}
	}
	return j.scanMessages(ctx, first, end, subjects, func(msg wire.Message) error {
		token, _, _ := ParseSubject(msg.Subject)
		lane, isWanted := lanes[token]
		if !isWanted || msg.Seq < from[lane] {
			return nil
		}
		e := decodeEntryOrPlaceholder(msg)
		e.Lane = lane
		return each(e)
	})
}
