// Package notify sends messages to channels: about journal entries (start at Sender.Run), and past the journal.
package notify

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v4"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/clock"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/logs"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/metrics"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/partition"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/cmd/internal/pagers"
	"github.com/bakewatch/bakewatch/integrations/email"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/internal/outage"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

// Sender reaches the channels of the active configuration.
type Sender struct {
	Settings   *settings.Current
	Partition  *partition.Member
	Conn       *nats.Conn
	Journal    *nats.Journal
	LinkSigner func(context.Context) (*web.LinkSigner, error)
	Clock      *clock.Steady
	Metrics    *metrics.Metrics
	Logs       *logs.Job
	Log        *slog.Logger
	Alerts     pagers.Book

	outagesMu sync.Mutex
	outages   map[string]*outage.Tracker // by channel
}

// notifiedEntryKinds are the kinds of entries that may lead to a notification.
var notifiedEntryKinds = []watcher.EntryKind{
	watcher.EntryWatchOpened, watcher.EntryRulingChanged, watcher.EntryVoted, watcher.EntryRemindedOrEscalated, watcher.EntryRollbackDecided, watcher.EntryRollbackEnded,
	watcher.EntryRollbackVerification, watcher.EntryNoted, watcher.EntryNotificationDeliveryEnded, watcher.EntryWatchClosed, watcher.EntryCandidatePrepared,
}

// notificationTimeout includes reading the watch's entries and recording the delivery.
const notificationTimeout = actions.MaxNotifyTimeout + 15*time.Second

// Dispatcher sends journal entries to the channels of one configuration.
type Dispatcher struct {
	*nats.EntryDispatcher
	configAtStart *settings.Snapshot
}

// Run serves all channels until ctx ends, and follows changes of the configuration.
// After an error it retries.
func (s *Sender) Run(ctx context.Context, owner *loop.Owner, t Dispatcher) error {
	return s.runAcrossReloads(ctx, t, func(ctx context.Context) (Dispatcher, error) { return s.NewDispatcher(ctx, owner) })
}

func (s *Sender) runAcrossReloads(ctx context.Context, t Dispatcher, newDispatcher func(context.Context) (Dispatcher, error)) error {
	pace := backoff.NewExponentialBackOff(backoff.WithMaxInterval(5*time.Second), backoff.WithMaxElapsedTime(0))
	return backoff.RetryNotify(func() (err error) {
		for ctx.Err() == nil {
			if t.EntryDispatcher == nil {
				t, err = newDispatcher(ctx)
				if t.EntryDispatcher == nil {
					return err
				}
				pace.Reset()
			}
			err = t.RunUntilReload(ctx)
			if t = (Dispatcher{}); err != nil {
				return err
			}
		}
		return nil
	}, backoff.WithContext(pace, ctx), func(err error, _ time.Duration) {
		s.Log.Error("notifications are not running; retrying", "err", err)
	})
}

// RunUntilReload waits for it even without channels.
func (t Dispatcher) RunUntilReload(ctx context.Context) error {
	ctx, cancel := t.configAtStart.UntilReplaced(ctx)
	defer cancel()
	if err := t.Run(ctx); err != nil {
		return err
	}
	<-ctx.Done()
	return nil
}

// NewDispatcher also marks where new channels start in the journal, so that they miss
// nothing from now on. If NATS refuses a consumer, the error comes with a dispatcher that keeps trying.
func (s *Sender) NewDispatcher(ctx context.Context, owner *loop.Owner) (Dispatcher, error) {
	now := s.Settings.Load()
	var channels []nats.EntrySubscriber
	for name := range now.Notifiers {
		channels = append(channels, nats.EntrySubscriber{
			Name: name, EntryKinds: notifiedEntryKinds,
			DeliverEntry: func(ctx context.Context, e watcher.Entry, history []watcher.Entry, _ int) error {
				return s.Deliver(ctx, owner, s.Settings.WithLatestPlans(now), name, e, history)
			},
			DeliverSummary: func(ctx context.Context, notes []watcher.Entry) error {
				return s.sendSummary(ctx, now, name, notes)
			},
			OnUndelivered: func(ctx context.Context, e watcher.Entry, err error) {
				s.recordUndeliveredNotification(ctx, owner, name, e, err)
			},
		})
	}
	deliveries, err := s.Conn.NewEntryDispatcherWithConsumers(ctx, nats.EntryDispatcherConfig{
		DeliveryTimeout: notificationTimeout, IsUrgent: messages.MayAskOrPage, BelongsInSummary: messages.BelongsInSummary,
	}, channels...)
	if err != nil {
		err = fmt.Errorf("set up the channels: %w", err)
	}
	return Dispatcher{deliveries, now}, err
}

// Deliver sends an entry's notification if the channel is subscribed to it, and records the
// delivery. A question's deadline counts from there.
func (s *Sender) Deliver(ctx context.Context, owner *loop.Owner, now *settings.Snapshot, channel string, e watcher.Entry, history []watcher.Entry) error {
	if e.NotificationDelivery != nil && e.NotificationDelivery.Channel == channel {
		return nil // the other channels report that this one is down
	}
	n := entryNotification{ownerOfAllLanes: owner, channelName: channel, entry: e, notificationChannelsOfWatch: notificationChannelsOfWatch(now, history)}
	message, audiences := messages.BuildMessageAboutLastEntry(history)
	notifier := now.Notifiers[channel]
	audience, isAddressed := messages.AudienceForChannel(channel, n.notificationChannelsOfWatch, audiences)
	isLeftOut := audience == actions.AudienceChat && !settings.ChatFilterOf(now.DaemonConfig.Channels[channel]).Takes(message.Rank)
	if isLeftOut && e.Kind == watcher.EntryWatchOpened { // the watch must know that it has a chat
		if err := owner.RecordDeliveryResult(ctx, e.Lane, watcher.NotificationDelivery{Channel: channel, Audience: audience, NotifiedEntrySeq: e.Seq, IsLeftOut: true}); err != nil {
			return err
		}
	}
	n.message, n.shouldSend = messages.AdaptToAudience(message, audience, e), isAddressed && !isLeftOut
	n.message.Cluster = s.Settings.AtStart.ClusterName
	n.message = s.AddWatchLink(ctx, now.DaemonConfig.Channels[channel], n.message)
	n.message = s.addLogErrors(n)
	if pager, isPager := s.findPager(channel, notifier); isPager && len(audiences) > 0 {
		return s.deliverToPager(ctx, n, pager, history)
	}
	if threader, ok := notifier.(actions.ThreadNotifier); ok && e.EffectiveWatchSeq() != 0 {
		return s.notifyThreadAndUpdateOldMessages(ctx, n, threader)
	}
	if !n.shouldSend {
		return nil
	}
	return s.sendAndRecordDelivery(ctx, n, notifier.Notify)
}

// sendSummary sends one message about notes without a watch, if the channel is a chat of the daemon's [notify].
func (s *Sender) sendSummary(ctx context.Context, now *settings.Snapshot, channel string, notes []watcher.Entry) error {
	if !slices.Contains(now.DaemonConfig.ChannelsForMessagesWithoutPlan.ChatChannels, channel) {
		return nil
	}
	message := messages.BuildSummaryMessage(notes)
	message.Cluster = s.Settings.AtStart.ClusterName
	key := fmt.Sprintf("%d-%d-%s", notes[0].Seq, notes[len(notes)-1].Seq, channel)
	_, err := now.Notifiers[channel].Notify(ctx, key, message)
	s.Metrics.CountMessage(channel, err)
	return s.trackOutage(channel, err)
}

// entryNotification is an entry's notification for one channel.
type entryNotification struct {
	ownerOfAllLanes             *loop.Owner
	channelName                 string
	entry                       watcher.Entry
	notificationChannelsOfWatch rules.NotificationChannels
	message                     actions.Message
	shouldSend                  bool // false: the channel isn't subscribed to it
}

func (s *Sender) sendAndRecordDelivery(ctx context.Context, n entryNotification, notify func(context.Context, string, actions.Message) (string, error)) error {
	receipt, err := notify(ctx, n.key(), n.message)
	s.Metrics.CountMessage(n.channelName, err)
	err = s.trackOutage(n.channelName, err)
	if err != nil {
		return err
	}
	defer s.allowFollowUp(n) // after the journal has the receipt, which names the thread
	if receipt == "" {
		return nil
	}
	return n.recordDelivery(ctx, receipt)
}

func (n entryNotification) key() string { return fmt.Sprintf("%d-%s", n.entry.Seq, n.channelName) }

func (n entryNotification) recordDelivery(ctx context.Context, receipt string) error {
	return n.ownerOfAllLanes.RecordDeliveryResult(ctx, n.entry.Lane, watcher.NotificationDelivery{
		Channel: n.channelName, Audience: n.message.Audience, NotifiedEntrySeq: n.entry.Seq, Receipt: receipt,
	})
}

// notificationChannelsOfWatch returns the channels of the watch's plan and of the people who are asked, or the
// daemon's own [notify] if there is no plan.
func notificationChannelsOfWatch(now *settings.Snapshot, history []watcher.Entry) rules.NotificationChannels {
	if len(history) == 1 && history[0].ArmingChange != nil {
		return channelsOfArming(now, *history[0].ArmingChange)
	}
	if len(history) == 1 && (history[0].NoteTopic == watcher.NoteTopicStoreDamaged || history[0].NoteTopic == watcher.NoteTopicStoreRestored) {
		return messages.ChannelsForStoreDamage(history[0].DamagedServices, now.DaemonConfig.ChannelsForMessagesWithoutPlan, now.PlansInForce)
	}
	if len(history) == 1 && history[0].NoteTopic == watcher.NoteTopicDefaultsChanged { // it concerns every team
		return messages.ChannelsForStoreDamage([]string{watcher.AllServicesWildcard}, now.DaemonConfig.ChannelsForMessagesWithoutPlan, now.PlansInForce)
	}
	plan := messages.PlanFromEntries(history)
	if plan == nil {
		return now.DaemonConfig.ChannelsForMessagesWithoutPlan
	}
	notify := plan.NotificationChannels
	notify.PagingChannels = append(slices.Clip(notify.PagingChannels), messages.PagingChannelsOfAskedGroups(history)...)
	last := history[len(history)-1]
	notify = withCurrentChannels(notify, now, last.Lane)
	if messages.PagesApprovers(last) {
		notify.PagingChannels = messages.ChannelsOfApprovers(last)
		return notify
	}
	for _, name := range messages.ChannelsOfApprovers(last) {
		if now.DaemonConfig.Channels[name].Kind.Name == email.NewChannelKind().Name { // mail wakes no one, and can have a personal link
			notify.ChatChannels = append(slices.Clip(notify.ChatChannels), name)
		}
	}
	return notify
}

// withCurrentChannels adds those of the lane's plan of today, if the config file has lost one that the watch began with.
func withCurrentChannels(of rules.NotificationChannels, now *settings.Snapshot, lane rules.LaneID) rules.NotificationChannels {
	isGone := func(name string) bool { return now.Notifiers[name] == nil }
	lostPager, lostChat := slices.ContainsFunc(of.PagingChannels, isGone), slices.ContainsFunc(of.ChatChannels, isGone)
	if !lostPager && !lostChat { // this runs for every entry, and there may be thousands of plans
		return of
	}
	for _, plan := range now.PlansInForce {
		if plan.Service != lane.Service || !plan.CoversEnvironment(lane.Environment) {
			continue
		}
		if lostPager {
			of.PagingChannels = slices.Concat(of.PagingChannels, plan.NotificationChannels.PagingChannels)
		}
		if lostChat {
			of.ChatChannels = slices.Concat(of.ChatChannels, plan.NotificationChannels.ChatChannels)
		}
	}
	return of
}

// ReadPlanOfWatch returns nil if the journal no longer has it.
func (s *Sender) ReadPlanOfWatch(ctx context.Context, watch uint64) (*rules.Plan, error) {
	entries, err := s.Journal.ReadWatchByNumber(ctx, watch)
	if errors.Is(err, watcher.ErrNotFound) {
		return nil, nil
	}
	return messages.PlanFromEntries(entries), err
}

func (s *Sender) recordUndeliveredNotification(ctx context.Context, owner *loop.Owner, channel string, e watcher.Entry, err error) {
	s.Log.Error("notification failed", "channel", channel, "watch", e.WatchSeq, "seq", e.Seq, "err", err)
	told := watcher.NotificationDelivery{Channel: channel, Audience: actions.AudienceChat, NotifiedEntrySeq: e.Seq, FailureReason: err.Error()}
	told.IsAboutCandidate = e.Kind == watcher.EntryCandidatePrepared
	if e.NotificationDelivery != nil { // a report about another channel: don't report failures in circles
		return
	}
	if err := owner.RecordDeliveryResult(ctx, e.Lane, told); err != nil {
		s.Log.Error("recording a failed notification failed", "channel", channel, "err", err)
	}
}

// notifyThreadAndUpdateOldMessages replies in the watch's thread and updates earlier messages, even if the
// channel isn't subscribed to this entry: a closed question must not look open. If only the update
// fails, the entry is handled again, but not sent twice.
func (s *Sender) notifyThreadAndUpdateOldMessages(ctx context.Context, n entryNotification, to actions.ThreadNotifier) error {
	return errors.Join(s.replyAndUpdateThreadMessages(ctx, n, to), s.updateMessagesOfSupersededWatch(ctx, n, to, n.entry.SupersededWatchSeq()))
}

func (s *Sender) replyAndUpdateThreadMessages(ctx context.Context, n entryNotification, to actions.ThreadNotifier) error {
	if !n.shouldSend && !n.isChannelConfiguredForWatch() {
		return nil
	}
	thread, err := s.readMessageThread(ctx, n, n.entry.EffectiveWatchSeq())
	if err != nil {
		return err
	}
	if n.shouldSend && !thread.HasMessageAboutEntry(n.entry.Seq) {
		err = s.sendAndRecordDelivery(ctx, n, func(ctx context.Context, key string, m actions.Message) (string, error) {
			return to.NotifyInNewOrExistingThread(ctx, key, m, thread)
		})
	}
	if err != nil || !n.entry.OutdatesEarlierNotifications() {
		return err
	}
	return s.blameChannel(n.channelName, to.EditMessagesToShowWatchState(ctx, thread))
}

// updateMessagesOfSupersededWatch updates the messages about a watch that this entry ended.
func (s *Sender) updateMessagesOfSupersededWatch(ctx context.Context, n entryNotification, to actions.ThreadNotifier, watch uint64) error {
	if watch == 0 {
		return nil
	}
	thread, err := s.readMessageThread(ctx, n, watch)
	if err != nil || len(thread.DeliveredMessages) == 0 {
		return err
	}
	return s.blameChannel(n.channelName, to.EditMessagesToShowWatchState(ctx, thread))
}

// readMessageThread reads the channel's messages about a watch. It uses the current journal, because the
// delivery of an earlier entry may be recorded after this one.
func (s *Sender) readMessageThread(ctx context.Context, n entryNotification, watch uint64) (actions.MessageThread, error) {
	entries, err := s.Journal.ReadLaneFromSeq(ctx, n.entry.Lane, watch)
	if err != nil {
		return actions.MessageThread{}, err
	}
	return s.restoreLogErrors(messages.BuildMessageThreadOfChannel(watch, entries, n.channelName), watch, n.channelName), nil
}

func (n entryNotification) isChannelConfiguredForWatch() bool {
	l := n.notificationChannelsOfWatch
	return slices.Contains(slices.Concat(l.PagingChannels, l.ChatChannels, l.StakeholderChannels), n.channelName)
}
