package notify

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

// ReadPlanOfWatch returns nil if the journal no longer has it.
func (s *Sender) ReadPlanOfWatch(ctx context.Context, watch uint64) (*rules.Plan, error) {
	entries, err := s.Journal.ReadWatchByNumber(ctx, watch)
	if errors.Is(err, watcher.ErrNotFound) {
		return nil, nil
	}
	return messages.PlanFromEntries(entries), err
}

// followIncident adds the pagers that may have an incident open about the watch, for a message that ends it.
func (s *Sender) followIncident(ctx context.Context, n *entryNotification, m actions.Message, history []watcher.Entry) {
	pagers := listEarlierPagers(history)
	if old := m.SupersededWatch; old != nil {
		pagers = s.completeSupersededWatch(ctx, old)
	}
	n.notificationChannelsOfWatch.PagingChannels = slices.Concat(n.notificationChannelsOfWatch.PagingChannels, pagers)
}

// listEarlierPagers returns those of all groups that the watch has asked. The question may have closed since.
func listEarlierPagers(history []watcher.Entry) (pagers []string) {
	for i, e := range history {
		if e.Kind == watcher.EntryRulingChanged || e.Kind == watcher.EntryRemindedOrEscalated {
			pagers = append(pagers, messages.PagingChannelsOfAskedGroups(history[:i+1])...)
		}
	}
	return pagers
}

// completeSupersededWatch adds the owner that its alerts had, and returns its pagers. Its plan may have been another.
func (s *Sender) completeSupersededWatch(ctx context.Context, old *actions.SupersededWatch) (pagers []string) {
	watch, _ := strconv.ParseUint(old.WatchID, 10, 64)    // it was written from a number
	entries, _ := s.Journal.ReadWatchByNumber(ctx, watch) // without them, the new plan must do
	plan := messages.PlanFromEntries(entries)
	if plan == nil {
		return nil
	}
	old.Owner = plan.Owner
	return slices.Concat(plan.NotificationChannels.PagingChannels, listEarlierPagers(entries))
}
