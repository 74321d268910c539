package journal

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// maxLanesPerRead is how many lanes are read together, in one pass over a part of the journal.
const maxLanesPerRead = 256

// latestWatchSpan is the range of a lane's recent entries.
type latestWatchSpan struct {
	laneSubjectToken  string
	firstSeq, lastSeq uint64 // firstSeq is 0 if there is no "opened" or "closed" entry
	entries           []watcher.Entry
}

// LoadEntriesToRebuildEachLane calls fold for every lane with the entries that ReadEntriesToRebuildLane
// returns. It doesn't read the whole history. An error from fold ends the load.
func (j *Journal) LoadEntriesToRebuildEachLane(ctx context.Context, fold func(rules.LaneID, []watcher.Entry) error) error {
	spans, err := j.findLatestWatchSpans(ctx)
	if err != nil {
		CheckUntilReadable(j)
		return fmt.Errorf("load the journal: %w", err)
	}
	for chunk := range slices.Chunk(spans, maxLanesPerRead) {
		chunk = slices.Clone(chunk) // so that its entries are freed before the load ends
		if err := j.fillSpans(ctx, chunk); err != nil {
			CheckUntilReadable(j)
			return fmt.Errorf("load the journal: %w", err)
		}
		for _, s := range chunk {
			if err := j.passLaneEntriesToCallback(ctx, s.laneSubjectToken, s.entries, fold); err != nil {
				return err
			}
		}
	}
	return nil
}

func (j *Journal) passLaneEntriesToCallback(ctx context.Context, token string, entries []watcher.Entry, fold func(rules.LaneID, []watcher.Entry) error) error {
	entries, err := j.completeEntriesToRebuildLane(ctx, token, entries)
	if err != nil || len(entries) == 0 {
		return err
	}
	named := slices.IndexFunc(entries, namesItsLane)
	if named < 0 { // its next deployment finds these entries
		j.log.Error("no entry of a lane can be read, so its service is unknown", slog.Uint64("entry", entries[0].Seq), slog.String("error", entries[0].UnreadableReason))
		j.mu.Lock()
		defer j.mu.Unlock()
		j.firstSeqByUnknownLane[token] = entries[0].Seq
		return nil
	}
	return fold(entries[named].Lane, entries)
}

// findLatestWatchSpans finds all lanes by the last message of each subject.
func (j *Journal) findLatestWatchSpans(ctx context.Context) ([]latestWatchSpan, error) {
	found := map[string]latestWatchSpan{}
	cfg := jetstream.OrderedConsumerConfig{DeliverPolicy: jetstream.DeliverLastPerSubjectPolicy, HeadersOnly: true}
	err := wire.ScanSubject(ctx, j.stream, wire.JournalPrefix+">", cfg, func(msg wire.Message) {
		token, kind, ok := ParseSubject(msg.Subject)
		if !ok {
			return // Verify reports it
		}
		s := found[token]
		s.laneSubjectToken, s.lastSeq = token, max(s.lastSeq, msg.Seq)
		if kind == watcher.EntryWatchOpened || kind == watcher.EntryWatchClosed {
			s.firstSeq = max(s.firstSeq, msg.Seq)
		}
		found[token] = s
	})
	// Lanes with neighboring entries are read together, so that less is read twice.
	return slices.SortedFunc(maps.Values(found), func(a, b latestWatchSpan) int {
		return cmp.Or(cmp.Compare(a.firstSeq, b.firstSeq), cmp.Compare(a.lastSeq, b.lastSeq))
	}), err
}

func (j *Journal) fillSpans(ctx context.Context, chunk []latestWatchSpan) error {
	lanes := make(map[string]*latestWatchSpan, len(chunk))
	subjects := make([]string, len(chunk))
	var end uint64
	for i, s := range chunk {
		lanes[s.laneSubjectToken] = &chunk[i]
		subjects[i] = laneSubjectFilter(s.laneSubjectToken)
		end = max(end, s.lastSeq)
	}
	return j.scanMessages(ctx, chunk[0].firstSeq, end, subjects, func(msg wire.Message) error {
		token, _, _ := ParseSubject(msg.Subject)
		lane := lanes[token]
		if lane != nil && msg.Seq >= lane.firstSeq {
			lane.entries = append(lane.entries, decodeEntryOrPlaceholder(msg))
		}
		return nil
	})
}
