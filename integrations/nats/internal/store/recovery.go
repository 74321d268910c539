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

	survey            // its damage is what people don't know yet
	loss              loss
	doubted, restored []rules.LaneID
	budgetLane        []watcher.Entry
}

func (r *recovery) inspect(ctx context.Context) (err error) {
	if r.survey, err = r.store.takeSurvey(ctx, loadDepth); err != nil {
		return err
	}
	r.damage.Lost = r.record.acceptDropped(r.damage)
	r.loss = loss{r.damage.Lost, !r.hasLostFacts && r.damage.Lost.last() <= r.record.end}
	_, err = r.store.JetStream.Stream(ctx, r.store.Facts) // without it, every attempt would page again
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

// resetConsumers looks again, because the journal's lost end is filled by now.
func (r *recovery) resetConsumers(ctx context.Context) (err error) {
	if len(r.ahead) == 0 {
		return nil
	}
	if r.ahead, err = r.store.findAllConsumersAhead(ctx); err != nil {
		return err
	}
	for _, c := range r.ahead {
		if err := r.store.JetStream.DeleteConsumer(ctx, c.Stream, c.Name); err != nil {
			return err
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
	return eachLane(ctx, r.journal, r.summaries, func(lane storedLane) error { return r.loadLane(ctx, lane) })
}

func (r *recovery) loadLane(ctx context.Context, lane storedLane) (err error) {
	if lane.id == watcher.BudgetJournalLaneID {
		r.budgetLane = lane.entries
	}
	found := lane.diagnose(r.loss)
	// An earlier attempt may have mended the lane, and failed before it told anyone.
	if last := lane.last(); found >= lostKnown || last.NoteTopic == watcher.NoteTopicEntriesLost && r.loss.last() > 0 && last.Seq > r.loss.last() {
		r.doubted = append(r.doubted, lane.id)
	}
	lane.entries, err = r.mend(ctx, lane, found, r.loss)
	if err == nil && r.restore.IsSet && lane.id != watcher.BudgetJournalLaneID {
		lane.entries, err = r.doubtRestoredLane(ctx, lane)
	}
	if err != nil || len(lane.entries) == 0 {
		return err
	}
	return r.fold(lane.id, lane.entries)
}

func (r *recovery) reportDamage(ctx context.Context) error {
	if r.damage.isNone() && len(r.describeOtherLosses()) == 0 && len(r.doubted) == 0 {
		return nil
	}
	now := r.cfg.Now()
	slices.SortFunc(r.doubted, compareLanes)
	text := r.describe(storefiles.KeptIn(r.store.Dir, now))
	r.cfg.Log.Error("the store is damaged", "details", text)
	if err := r.tell(ctx, watcher.NoteTopicStoreDamaged, text, r.doubted); err != nil || len(r.damage.Files) == 0 {
		return err
	}
	return storefiles.MarkReported(r.store.Dir, now)
}

// tell reaches people through the journal, like any other entry: at least once, and with retries.
func (r *recovery) tell(ctx context.Context, topic watcher.NoteTopic, text string, about []rules.LaneID) error {
	note := watcher.Entry{Kind: watcher.EntryNoted, NoteTopic: topic, Text: text}
	for _, id := range about {
		note.DamagedServices = append(note.DamagedServices, id.Service)
	}
	if len(note.DamagedServices) > maxNamedServices {
		note.DamagedServices = []string{watcher.AllServicesWildcard}
	}
	if err := r.cfg.PrepareChannels(ctx); err != nil {
		return err
	}
	note, err := r.append(ctx, storedLane{id: watcher.BudgetJournalLaneID, entries: r.budgetLane}, note)
	if err != nil {
		return err
	}
	r.recorder.add(nil, note)
	r.budgetLane = append(r.budgetLane, note)
	return r.fold(watcher.BudgetJournalLaneID, r.budgetLane)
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
	say(len(r.doubted) == 0 && !r.restore.IsSet, "All services are watched and rolled back as before.")
	say(len(d.Lost) > 0, "Lost journal entries: "+listSome(d.Lost)+".")
	say(len(d.Early) > 0, "Journal entries that are gone before their max_age: "+listSome(d.Early)+".")
	sentences = append(sentences, r.describeOtherLosses()...)
	say(len(d.Files) > 0, "Damaged or missing files: "+listSome(d.Files)+". What was left of them is in "+keptIn+".")
	return strings.Join(sentences, " ")
}

// accept brings the record up to date. The format's file comes last, because it says that there is a record.
func (r *recovery) accept(ctx context.Context) error {
	r.recorder.add(nil, watcher.Entry{Seq: r.damage.journal.State.LastSeq})
	if err := r.recorder.flush(ctx); err != nil { // a limit on the facts must not keep all services unwatched
		r.cfg.Log.Warn("can't write the summaries of lanes, trying again later", "err", err)
	}
	if err := writeFact(ctx, r.store, checkedSubject, r.record.after(r.damage)); err != nil {
		return err
	}
	if err := writeFact(ctx, r.store, reachedSubject, r.ends); err != nil {
		return err
	}
	return r.store.writeFormatFile()
}
