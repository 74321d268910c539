package store

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/storefiles"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// loadDepth bounds how long a takeover reads. An older entry that a lane needs is checked with that lane.
const loadDepth = 20_000

// maxNamedServices keeps the note about the damage small. Beyond it, all teams are paged.
const maxNamedServices = 1000

// recovery is one attempt to load the lanes.
type recovery struct {
	*Keeper
	fold func(rules.LaneID, []watcher.Entry) error

	record       Record
	summaries    map[rules.LaneID]summaryHead // of the lanes that aren't loaded yet
	damage       Damage                       // what people don't know yet
	loss         loss
	hasLostFacts bool
	reset        []string // consumers
	doubted      []rules.LaneID
	budgetLane   []watcher.Entry
}

func (r *recovery) inspect(ctx context.Context) (err error) {
	if r.record, err = r.store.ReadRecord(ctx); err != nil {
		return err
	}
	if r.summaries, err = r.store.listSummaries(ctx); err != nil {
		return err
	}
	if r.hasLostFacts, err = r.store.hasLostRecord(ctx, r.record); err != nil {
		return err
	}
	reached := r.record
	for _, head := range r.summaries {
		reached.end = max(reached.end, head.Seq)
	}
	if r.damage, err = r.store.Inspect(ctx, reached, loadDepth); err != nil {
		return err
	}
	r.hasLostFacts = r.hasLostFacts || r.damage.hasBlockOf(r.store.Facts)
	if r.record.end == 0 || r.hasLostFacts {
		err = r.guessLostEnd(ctx)
	}
	r.damage.Lost = r.damage.Lost.without(r.record.Lost)
	r.loss = loss{r.damage.Lost, !r.hasLostFacts && r.damage.Lost.last() <= r.record.end}
	return err
}

// guessLostEnd assumes the worst about a journal without a record.
func (r *recovery) guessLostEnd(ctx context.Context) error {
	last := r.damage.journal.State.LastSeq
	end := Span{last + 1, last}
	if r.damage.Lost.last() < last && r.damage.hasBlockOf(r.store.Journal) || last == 0 && (r.hasLostFacts || r.damage.hasBlockOf(r.store.Journal)) {
		end.To++
	}
	ahead, err := r.store.findConsumersAhead(ctx, r.store.Journal)
	for _, c := range ahead {
		end.To = max(end.To, min(c.Delivered.Stream, last+loadDepth)) // its position has no checksum
	}
	r.damage.Lost = r.damage.Lost.with(end)
	return err
}

func (r *recovery) fillLostEnd(ctx context.Context) error {
	state, end := r.damage.journal.State, max(r.damage.Lost.last(), r.record.Lost.last())
	last, err := r.store.readLastEntry(ctx)
	if err != nil {
		return err
	}
	if last.Sequence == 0 && state.Msgs > 0 && end == state.LastSeq { // a damaged last message hides all others
		end++
	}
	for seq := state.LastSeq; seq < end; seq++ {
		// The condition fails if another partition is doing the same. But a single server that has cut a file
		// while reading it compares with the old end, until its next write.
		condition := jetstream.WithExpectLastSequence(seq)
		if seq == state.LastSeq && r.damage.journal.Config.Replicas == 1 {
			condition = jetstream.WithExpectStream(r.store.Journal)
		}
		if _, err := r.store.JetStream.Publish(ctx, PlaceholderSubject, nil, condition); err != nil {
			return fmt.Errorf("mark entry %d as lost: %w", seq+1, err)
		}
	}
	r.record.Lost = r.record.Lost.with(Span{state.LastSeq + 1, end})
	return nil
}

func (r *recovery) resetConsumers(ctx context.Context) error {
	for _, stream := range []string{r.store.Journal, r.store.Events} {
		ahead, err := r.store.findConsumersAhead(ctx, stream)
		if err != nil {
			return err
		}
		for _, c := range ahead {
			if err := r.store.JetStream.DeleteConsumer(ctx, stream, c.Name); err != nil {
				return err
			}
			r.reset = append(r.reset, stream+"/"+c.Name)
		}
	}
	return nil
}

func (r *recovery) loadLanes(ctx context.Context) error {
	if r.loss.last() > 0 && !r.loss.isRecorded {
		for _, id := range r.cfg.PlannedLanes() {
			if _, isKnown := r.summaries[id]; !isKnown {
				r.summaries[id] = summaryHead{}
			}
		}
	}
	load := func(id rules.LaneID, entries []watcher.Entry) error { return r.loadLane(ctx, id, entries) }
	if err := r.journal.LoadEntriesToRebuildEachLane(ctx, load); err != nil {
		return err
	}
	for id := range r.summaries {
		entries, err := r.journal.ReadEntriesToRebuildLane(ctx, id) // it may have some that don't say whose they are
		if err == nil {
			err = load(id, entries)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *recovery) loadLane(ctx context.Context, id rules.LaneID, entries []watcher.Entry) error {
	lane := storedLane{id: id, entries: entries, summary: r.summaries[id]}
	delete(r.summaries, id)
	if id == watcher.BudgetJournalLaneID {
		r.budgetLane = entries
	}
	found := lane.diagnose(r.loss)
	// An earlier attempt may have mended the lane, and failed before it told anyone.
	if last := lane.last(); found >= lostKnown || last.NoteTopic == watcher.NoteTopicEntriesLost && r.loss.last() > 0 && last.Seq > r.loss.last() {
		r.doubted = append(r.doubted, id)
	}
	entries, err := r.mend(ctx, lane, found, r.loss)
	if err != nil || len(entries) == 0 {
		return err
	}
	return r.fold(id, entries)
}

// report pages people through the journal, like any other entry: at least once, and with retries.
func (r *recovery) report(ctx context.Context) error {
	if r.damage.isNone() && !r.hasLostFacts && len(r.reset)+len(r.doubted) == 0 {
		return nil
	}
	now := r.cfg.Now()
	slices.SortFunc(r.doubted, func(a, b rules.LaneID) int { return strings.Compare(a.String(), b.String()) })
	note := watcher.Entry{Kind: watcher.EntryNoted, NoteTopic: watcher.NoteTopicStoreDamaged, Text: r.describe(storefiles.KeptIn(r.store.Dir, now))}
	for _, id := range r.doubted {
		note.DamagedServices = append(note.DamagedServices, id.Service)
	}
	if len(note.DamagedServices) > maxNamedServices {
		note.DamagedServices = []string{watcher.AllServicesWildcard}
	}
	r.cfg.Log.Error("the store is damaged", "details", note.Text)
	if err := r.cfg.PrepareChannels(ctx); err != nil {
		return err
	}
	note, err := r.append(ctx, storedLane{id: watcher.BudgetJournalLaneID, entries: r.budgetLane}, note)
	if err != nil {
		return err
	}
	r.recorder.add(nil, note)
	if err := r.fold(watcher.BudgetJournalLaneID, append(r.budgetLane, note)); err != nil || len(r.damage.Files) == 0 {
		return err
	}
	return storefiles.MarkReported(r.store.Dir, now)
}

// describe puts the effect second, because a pager shows only that.
func (r *recovery) describe(keptIn string) string {
	sentences := []string{"Bakewatch's store is damaged."}
	say := func(isTrue bool, sentence string) {
		if isTrue {
			sentences = append(sentences, sentence)
		}
	}
	d := r.damage
	say(len(r.doubted) > 0, "Open watches have ended, and nothing is rolled back automatically until a version passes, for "+listSome(r.doubted)+".")
	say(len(r.doubted) == 0, "All services are watched and rolled back as before.")
	say(len(d.Lost) > 0, "Lost journal entries: "+listSome(d.Lost)+".")
	say(len(d.Early) > 0, "Journal entries that are gone before their max_age: "+listSome(d.Early)+".")
	say(r.hasLostFacts, "Facts are lost, so check disarms and holds. Links and logins may have ended.")
	say(d.hasBlockOf(r.store.Events), "Events are lost, so announce the latest deployments again if bakewatch list lacks them.")
	say(len(r.reset) > 0, "These consumers were past the end of their stream, and start anew: "+listSome(r.reset)+".")
	say(len(d.Files) > 0, "Damaged or missing files: "+listSome(d.Files)+". What was left of them is in "+keptIn+".")
	return strings.Join(sentences, " ")
}

// accept brings the record up to date. The format comes last, because it says that there is a record.
func (r *recovery) accept(ctx context.Context) error {
	r.recorder.add(nil, watcher.Entry{Seq: r.damage.journal.State.LastSeq})
	if err := r.Flush(ctx); err != nil { // a limit on the facts must not keep all services unwatched
		r.cfg.Log.Warn("can't write the summaries of lanes, trying again later", "err", err)
	}
	if err := writeFact(ctx, r.store, checkedSubject, r.record.after(r.damage)); err != nil {
		return err
	}
	return r.store.markFormat(ctx)
}
