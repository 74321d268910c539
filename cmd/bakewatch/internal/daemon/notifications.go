package daemon

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/cenkalti/backoff/v4"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/email"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

// notifiedEntryKinds are the kinds of entries that may lead to a notification.
var notifiedEntryKinds = []watcher.EntryKind{
	watcher.EntryWatchOpened, watcher.EntryRulingChanged, watcher.EntryVoted, watcher.EntryRemindedOrEscalated, watcher.EntryRollbackDecided, watcher.EntryRollbackEnded,
	watcher.EntryRollbackVerification, watcher.EntryNoted, watcher.EntryNotificationDeliveryEnded, watcher.EntryWatchClosed, watcher.EntryCandidatePrepared,
}

// notificationTimeout includes reading the watch's entries and recording the delivery.
const notificationTimeout = actions.MaxNotifyTimeout + 15*time.Second

// notificationDispatcher sends journal entries to the channels of one configuration.
type notificationDispatcher struct {
	*nats.EntryDispatcher
	configAtStart *activeConfig
}

// runNotificationDispatch serves all channels until ctx ends, and follows changes of the configuration.
// After an error it retries.
func (d *Daemon) runNotificationDispatch(ctx context.Context, owner *loop.Owner, t notificationDispatcher) error {
	pace := backoff.NewExponentialBackOff(backoff.WithMaxInterval(5*time.Second), backoff.WithMaxElapsedTime(0))
	return backoff.RetryNotify(func() (err error) {
		for ctx.Err() == nil {
			if t.EntryDispatcher == nil {
				if t, err = d.newDispatcherWithChannelConsumers(ctx, owner); err != nil {
					return err
				}
				pace.Reset()
			}
			err = t.runUntilConfigChanges(ctx)
			if t = (notificationDispatcher{}); err != nil {
				return err
			}
		}
		return nil
	}, backoff.WithContext(pace, ctx), func(err error, _ time.Duration) {
		d.cfg.Log.Error("notifications are not running; retrying", "err", err)
	})
}

func (t notificationDispatcher) runUntilConfigChanges(ctx context.Context) error {
	ctx, cancel := t.configAtStart.contextUntilReplaced(ctx)
	defer cancel()
	if err := t.Run(ctx); err != nil {
		return err
	}
	<-ctx.Done()
	return nil
}

// newDispatcherWithChannelConsumers also marks where new channels start in the journal, so that they miss
// nothing from now on.
func (d *Daemon) newDispatcherWithChannelConsumers(ctx context.Context, owner *loop.Owner) (notificationDispatcher, error) {
	now := d.activeConfig.Load()
	var channels []nats.EntrySubscriber
	for name := range now.notifiersByChannel {
		channels = append(channels, nats.EntrySubscriber{
			Name: name, EntryKinds: notifiedEntryKinds,
			DeliverEntry: func(ctx context.Context, e watcher.Entry, history []watcher.Entry, _ int) error {
				return d.notifyChannelAndRecordDelivery(ctx, owner, now, name, e, history)
			},
			DeliverSummary: func(ctx context.Context, notes []watcher.Entry) error {
				return d.sendSummary(ctx, now, name, notes)
			},
			OnUndelivered: func(ctx context.Context, e watcher.Entry, err error) {
				d.recordUndeliveredNotification(ctx, owner, name, e, err)
			},
		})
	}
	deliveries, err := d.natsConn.NewEntryDispatcherWithConsumers(ctx, nats.EntryDispatcherConfig{
		DeliveryTimeout: notificationTimeout, IsUrgent: messages.MayAskOrPage, BelongsInSummary: messages.BelongsInSummary,
	}, channels...)
	if err != nil {
		return notificationDispatcher{}, fmt.Errorf("set up the channels: %w", err)
	}
	return notificationDispatcher{deliveries, now}, nil
}

// notifyChannelAndRecordDelivery sends an entry's notification if the channel is subscribed to it, and records the
// delivery. A question's deadline counts from there.
func (d *Daemon) notifyChannelAndRecordDelivery(ctx context.Context, owner *loop.Owner, now *activeConfig, channel string, e watcher.Entry, history []watcher.Entry) error {
	if e.NotificationDelivery != nil && e.NotificationDelivery.Channel == channel {
		return nil // the other channels report that this one is down
	}
	n := entryNotification{ownerOfAllLanes: owner, channelName: channel, entry: e, notificationChannelsOfWatch: notificationChannelsOfWatch(now, history)}
	message, audiences := messages.BuildMessageAboutLastEntry(history)
	notifier := now.notifiersByChannel[channel]
	if follower, keeps := notifier.(actions.IncidentNotifier); keeps && len(audiences) > 0 && follower.WantsMessageForOtherAudience(message) {
		audiences = actions.AllAudiences() // it keeps incidents up to date, regardless of the audience
	}
	audience, heard := messages.AudienceForChannel(channel, n.notificationChannelsOfWatch, audiences)
	n.message, n.shouldSend = messages.AdaptToAudience(message, audience, e), heard
	n.message.Cluster = d.cfg.DaemonConfigAtStart.ClusterName
	n.message = d.addWatchLink(ctx, now.loadedConfig.DaemonConfig.Channels[channel], n.message)
	if threader, ok := notifier.(actions.ThreadNotifier); ok && e.EffectiveWatchSeq() != 0 {
		return d.notifyThreadAndUpdateOldMessages(ctx, n, threader)
	}
	if !n.shouldSend {
		return nil
	}
	return d.sendAndRecordDelivery(ctx, n, notifier.Notify)
}

// sendSummary sends one message about notes without a watch, if the channel is a chat of the daemon's [notify].
func (d *Daemon) sendSummary(ctx context.Context, now *activeConfig, channel string, notes []watcher.Entry) error {
	if !slices.Contains(now.loadedConfig.DaemonConfig.ChannelsForMessagesWithoutPlan.ChatChannels, channel) {
		return nil
	}
	message := messages.BuildSummaryMessage(notes)
	message.Cluster = d.cfg.DaemonConfigAtStart.ClusterName
	key := fmt.Sprintf("%d-%d-%s", notes[0].Seq, notes[len(notes)-1].Seq, channel)
	_, err := now.notifiersByChannel[channel].Notify(ctx, key, message)
	d.metrics.countMessageAttempt(channel, err)
	return err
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

func (d *Daemon) sendAndRecordDelivery(ctx context.Context, n entryNotification, notify func(context.Context, string, actions.Message) (string, error)) error {
	receipt, err := notify(ctx, fmt.Sprintf("%d-%s", n.entry.Seq, n.channelName), n.message)
	d.metrics.countMessageAttempt(n.channelName, err)
	if err != nil || receipt == "" {
		return err
	}
	return n.ownerOfAllLanes.RecordDeliveryResult(ctx, n.entry.Lane, watcher.NotificationDelivery{
		Channel: n.channelName, Audience: n.message.Audience, NotifiedEntrySeq: n.entry.Seq, Receipt: receipt,
	})
}

// notificationChannelsOfWatch returns the channels of the watch's plan and of the people who are asked, or the
// daemon's own [notify] if there is no plan.
func notificationChannelsOfWatch(now *activeConfig, history []watcher.Entry) rules.NotificationChannels {
	if len(history) == 1 && history[0].ArmingChange != nil {
		return messages.ChannelsForArmingChange(*history[0].ArmingChange, now.loadedConfig.DaemonConfig.ChannelsForMessagesWithoutPlan, now.loadedConfig.PlansInForce)
	}
	if len(history) == 1 && history[0].NoteTopic == watcher.NoteTopicStoreDamaged {
		return messages.ChannelsForStoreDamage(history[0].DamagedServices, now.loadedConfig.DaemonConfig.ChannelsForMessagesWithoutPlan, now.loadedConfig.PlansInForce)
	}
	plan := messages.PlanFromEntries(history)
	if plan == nil {
		return now.loadedConfig.DaemonConfig.ChannelsForMessagesWithoutPlan
	}
	notify := plan.NotificationChannels
	notify.PagingChannels = append(slices.Clip(notify.PagingChannels), messages.PagingChannelsOfAskedGroups(history)...)
	last := history[len(history)-1]
	if messages.PagesApprovers(last) {
		notify.PagingChannels = messages.ChannelsOfApprovers(last)
		return notify
	}
	for _, name := range messages.ChannelsOfApprovers(last) {
		if now.loadedConfig.DaemonConfig.Channels[name].Kind.Name == email.NewChannelKind().Name { // mail wakes no one, and can have a personal link
			notify.ChatChannels = append(slices.Clip(notify.ChatChannels), name)
		}
	}
	return notify
}

func (d *Daemon) recordUndeliveredNotification(ctx context.Context, owner *loop.Owner, channel string, e watcher.Entry, err error) {
	d.cfg.Log.Error("notification failed", "channel", channel, "watch", e.WatchSeq, "seq", e.Seq, "err", err)
	told := watcher.NotificationDelivery{Channel: channel, Audience: actions.AudienceChat, NotifiedEntrySeq: e.Seq, FailureReason: err.Error()}
	told.IsAboutCandidate = e.Kind == watcher.EntryCandidatePrepared
	if e.NotificationDelivery != nil { // a report about another channel: don't report failures in circles
		return
	}
	if err := owner.RecordDeliveryResult(ctx, e.Lane, told); err != nil {
		d.cfg.Log.Error("recording a failed notification failed", "channel", channel, "err", err)
	}
}
