package simulation

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

// PretendRollbackRunner changes nothing. Its rollbacks succeed, and what is live is what Bakewatch expects.
type PretendRollbackRunner struct{}

// Run implements loop.RollbackRunner.
func (PretendRollbackRunner) Run(_ context.Context, g actions.Grant) actions.RollbackResult {
	return actions.RollbackResult{IdempotencyKey: g.IdempotencyKey(), Status: actions.ResultDone}
}

// Resume implements loop.RollbackRunner.
func (r PretendRollbackRunner) Resume(ctx context.Context, g actions.Grant) actions.RollbackResult {
	return r.Run(ctx, g)
}

// QueryLiveVersion implements loop.RollbackRunner.
func (PretendRollbackRunner) QueryLiveVersion(_ context.Context, _ rules.RollbackSpec, s actions.RollbackSubject) (string, error) {
	return s.TargetVersion, nil
}

// pretendStarter also starts and stops controls, at once.
type pretendStarter struct {
	PretendRollbackRunner
	start func(control.Order) error
}

func (s pretendStarter) FindControlStarter(rules.RollbackSpec, actions.RollbackSubject) (control.Starter, error) {
	return s, nil
}

func (pretendStarter) CheckControl(context.Context) error                      { return nil }
func (s pretendStarter) StartControl(_ context.Context, o control.Order) error { return s.start(o) }
func (pretendStarter) StopControl(context.Context, control.Order) error        { return nil }

// memoryJournal has one writer, and keeps of each lane only what a restart reads.
type memoryJournal struct {
	mu          sync.Mutex
	lastSeq     uint64
	unpublished []watcher.Entry
	byLane      map[rules.LaneID][]watcher.Entry
}

func (j *memoryJournal) AppendIfLaneUnchanged(_ context.Context, e watcher.Entry) (watcher.Entry, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lastSeq++
	e.Seq = j.lastSeq
	j.unpublished = append(j.unpublished, e)
	if e.Kind == watcher.EntryWatchOpened || e.Kind == watcher.EntryWatchClosed {
		j.byLane[e.Lane] = nil
	}
	j.byLane[e.Lane] = append(j.byLane[e.Lane], e)
	return e, nil
}

func (j *memoryJournal) ReadEntriesToRebuildLane(_ context.Context, id rules.LaneID) ([]watcher.Entry, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.byLane[id]), nil
}

func (j *memoryJournal) LoadEntriesToRebuildEachLane(_ context.Context, fold func(rules.LaneID, []watcher.Entry) error) error {
	j.mu.Lock()
	byLane := maps.Clone(j.byLane)
	j.mu.Unlock()
	for id, entries := range byLane {
		if err := fold(id, entries); err != nil {
			return err
		}
	}
	return nil
}

func (j *memoryJournal) takeUnpublished() (entries []watcher.Entry) {
	j.mu.Lock()
	defer j.mu.Unlock()
	entries, j.unpublished = j.unpublished, nil
	return entries
}

// publishNewEntries passes entries and their messages on, including those that the deliveries lead to.
func (s *Simulation) publishNewEntries(ctx context.Context) error {
	for entries := s.journal.takeUnpublished(); len(entries) > 0; entries = s.journal.takeUnpublished() {
		for _, e := range entries {
			history := s.addToWatch(e)
			if s.config.OnEntry != nil {
				s.config.OnEntry(history)
			}
			if err := s.deliverMessage(ctx, history); err != nil {
				return err
			}
		}
	}
	return nil
}

// addToWatch returns the entries of e's watch up to e, or e alone if it has no watch.
func (s *Simulation) addToWatch(e watcher.Entry) []watcher.Entry {
	history, isOpen := s.entriesByOpenLane[e.Lane]
	if e.Kind == watcher.EntryWatchOpened {
		history, isOpen = nil, true
	}
	history = append(history, e)
	if e.Kind == watcher.EntryWatchClosed {
		delete(s.entriesByOpenLane, e.Lane)
		s.lastClosed[e.Lane] = history
	} else if isOpen {
		s.entriesByOpenLane[e.Lane] = history
	}
	return history
}

func (s *Simulation) deliverMessage(ctx context.Context, history []watcher.Entry) error {
	e, plan := history[len(history)-1], messages.PlanFromEntries(history)
	if plan == nil || e.Kind == watcher.EntryVerdicts || e.Kind == watcher.EntryNotificationDeliveryEnded {
		return nil
	}
	message, audiences := messages.BuildMessageAboutLastEntry(history)
	notify := plan.NotificationChannels
	notify.PagingChannels = slices.Concat(notify.PagingChannels, messages.PagingChannelsOfAskedGroups(history))
	for _, channel := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(notify.PagingChannels, notify.ChatChannels, notify.StakeholderChannels)))) {
		audience, isSubscribed := messages.AudienceForChannel(channel, notify, audiences)
		isLeftOut := audience == actions.AudienceChat && !s.config.ChatFilters[channel].Takes(message.Rank)
		if isSubscribed && !isLeftOut && s.config.OnMessage != nil {
			s.config.OnMessage(channel, messages.AdaptToAudience(message, audience, e))
		}
		if !isSubscribed || slices.Contains(s.config.LogChannels, channel) {
			continue
		}
		delivery := watcher.NotificationDelivery{Channel: channel, Audience: audience, NotifiedEntrySeq: e.Seq, Receipt: "simulated"}
		switch {
		case isLeftOut && e.Kind != watcher.EntryWatchOpened:
			continue
		case isLeftOut:
			delivery.Receipt, delivery.IsLeftOut = "", true
		}
		if err := s.loop.ApplyInput(ctx, e.Lane, watcher.LaneInput{NotificationDelivery: &delivery}); err != nil {
			return err
		}
	}
	return nil
}
