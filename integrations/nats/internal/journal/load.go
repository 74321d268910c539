package journal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"

	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

const (
	// maxLanesPerRead bounds how many lanes' entries are in memory at once.
	maxLanesPerRead = 256
	// maxParallelReads hides the way to a distant server. Each may make it open a file of 8 MB.
	maxParallelReads = 8
)

// latestWatchSpan is the range of a lane's recent entries.
type latestWatchSpan struct {
	laneSubjectToken string
	firstSeq         uint64 // 0 if there is no "opened" or "closed" entry
	entries          []watcher.Entry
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

// findLatestWatchSpans finds all lanes in the server's index of subjects. It asks for the last message of only two kinds,
// because those of rare kinds lie all over the journal.
func (j *Journal) findLatestWatchSpans(ctx context.Context) ([]latestWatchSpan, error) {
	stream, err := j.js.Stream(ctx, wire.JournalStream) // Info isn't safe for concurrent use
	if err != nil {
		return nil, err
	}
	info, err := stream.Info(ctx, jetstream.WithSubjectFilter(wire.JournalPrefix+">"))
	if err != nil {
		return nil, err
	}
	found := map[string]latestWatchSpan{}
	note := func(subject string, seq uint64) {
		if token, _, ok := ParseSubject(subject); ok { // Verify reports the others
			found[token] = latestWatchSpan{laneSubjectToken: token, firstSeq: max(found[token].firstSeq, seq)}
		}
	}
	for subject := range info.State.Subjects {
		note(subject, 0)
	}
	cfg := jetstream.OrderedConsumerConfig{DeliverPolicy: jetstream.DeliverLastPerSubjectPolicy, HeadersOnly: true}
	for _, kind := range []watcher.EntryKind{watcher.EntryWatchOpened, watcher.EntryWatchClosed} {
		if err := wire.ScanSubject(ctx, j.stream, EntrySubject("*", kind), cfg, func(msg wire.Message) { note(msg.Subject, msg.Seq) }); err != nil {
			return nil, err
		}
	}
	// Lanes with neighboring entries are read together, so that the server opens each file once.
	return slices.SortedFunc(maps.Values(found), func(a, b latestWatchSpan) int {
		return cmp.Or(cmp.Compare(a.firstSeq, b.firstSeq), cmp.Compare(a.laneSubjectToken, b.laneSubjectToken))
	}), nil
}

// fillSpans asks for each entry by itself. A consumer would pass all that lies between the oldest lane and the newest,
// and the server would compare each of its filters with each subject there.
func (j *Journal) fillSpans(ctx context.Context, chunk []latestWatchSpan) error {
	reads, ctx := errgroup.WithContext(ctx)
	reads.SetLimit(maxParallelReads)
	for i := range chunk {
		reads.Go(func() error { return j.fillSpan(ctx, &chunk[i]) })
	}
	return reads.Wait()
}

func (j *Journal) fillSpan(ctx context.Context, s *latestWatchSpan) (err error) {
	if s.laneSubjectToken == budgetToken {
		s.entries, err = j.readBudgetLane(ctx)
		return err
	}
	return j.readLaneByRequest(ctx, s.laneSubjectToken, s.firstSeq, func(msg wire.Message) { s.entries = append(s.entries, decodeEntryOrPlaceholder(msg)) })
}

// readLaneByRequest reads to the lane's end.
func (j *Journal) readLaneByRequest(ctx context.Context, token string, from uint64, each func(wire.Message)) error {
	for seq := max(from, 1); ; {
		msg, err := j.stream.GetMsg(ctx, seq, jetstream.WithGetMsgSubject(laneSubjectFilter(token)))
		if errors.Is(err, jetstream.ErrMsgNotFound) {
			return nil
		}
		if err != nil {
			return err
		}
		each(wire.FromStored(msg))
		seq = msg.Sequence + 1
	}
}
