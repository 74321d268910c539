package daemon

import (
	"context"
	"crypto/rand"
	"fmt"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v4"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

// How long a problem must last before people are paged.
const (
	journalProblemPageDelay = 3 * time.Second
	externalNATSPageDelay   = 30 * time.Second // longer than the restart of a server
)

type journalProblemKey struct {
	topic string
	lane  rules.LaneID // zero: all lanes
}

// journalProblem is sent straight to the channels, because other notifications go through the journal.
type journalProblem struct {
	message   actions.Message
	channels  rules.NotificationChannels
	pageDelay time.Duration
}

func (d *Daemon) listLaneDamages() (damages []error) {
	if err := d.loadErr.Load(); err != nil {
		return []error{*err}
	}
	if owner := d.ownerOfAllLanesIfActive.Load(); owner != nil {
		for _, p := range owner.JournalProblems() {
			if p.DamageReason != "" {
				damages = append(damages, fmt.Errorf("%s: %s", p.Lane, p.DamageReason))
			}
		}
	}
	return damages
}

// findJournalProblems knows those of single lanes only while this replica is active.
func (d *Daemon) findJournalProblems() (problems map[journalProblemKey]journalProblem, knowsLanes bool) {
	config := d.activeConfig.Load().loadedConfig
	problems = map[journalProblemKey]journalProblem{}
	if err := d.natsConn.CheckReady(); err != nil {
		p := journalProblem{channels: config.DaemonConfig.ChannelsForMessagesWithoutPlan, pageDelay: externalNATSPageDelay}
		next := "It continues by itself when NATS is back."
		if d.cfg.DaemonConfigAtStart.NATS.IsEmbedded() {
			p.pageDelay, next = journalProblemPageDelay, "Free space on that disk, and it continues by itself. Then announce refused deployments again."
		}
		p.message = actions.Message{
			Topic: "journal-down", Level: actions.LevelUrgent, Service: "bakewatch", Lines: []string{fmt.Sprintf("Cause: %v.", err), next},
			Title: fmt.Sprintf("Bakewatch (%s) can't write its journal, so it rolls nothing back", d.cfg.ReplicaName),
		}
		problems[journalProblemKey{topic: p.message.Topic}] = p
	}
	if err := d.loadErr.Load(); err != nil && len(problems) == 0 {
		m := actions.Message{
			Topic: "journal-unreadable", Level: actions.LevelUrgent, Service: "bakewatch", Title: "Bakewatch can't read its journal, so it watches nothing",
			Lines: []string{fmt.Sprintf("Cause: %v.", *err), "It keeps trying. Check the log of NATS, and see \"A damaged store\" in docs/operations.md."},
		}
		channels := messages.ChannelsForStoreDamage(nil, config.DaemonConfig.ChannelsForMessagesWithoutPlan, config.PlansInForce)
		problems[journalProblemKey{topic: m.Topic}] = journalProblem{m, channels, journalProblemPageDelay}
	}
	owner := d.ownerOfAllLanesIfActive.Load()
	if owner == nil {
		return problems, false
	}
	// This doesn't make the daemon unready, because no one may know which deployment would repair the lane.
	if seqs := d.journal.ListEntriesOfUnknownLanes(); len(seqs) > 0 {
		m := messages.BuildDamageMessageWithoutService("an unknown service", fmt.Sprintf("Journal entry %d is damaged.", seqs[0]),
			"If bakewatch list lacks a service, announce its live version again.")
		problems[journalProblemKey{topic: m.Topic}] = journalProblem{m, config.DaemonConfig.ChannelsForMessagesWithoutPlan, journalProblemPageDelay}
	}
	d.addClaimConflicts(problems)
	if p, isWorthTelling := newMissedTicksProblem(owner.CurrentMissedTicks(), config.DaemonConfig.ChannelsForMessagesWithoutPlan); isWorthTelling {
		problems[journalProblemKey{topic: p.message.Topic}] = p
	}
	for _, p := range owner.JournalProblems() {
		if p.Message.Topic == "" {
			continue
		}
		channels := config.DaemonConfig.ChannelsForMessagesWithoutPlan
		if plan, ok := config.PlanForServiceAndEnvironment(p.Lane.Service, p.Lane.Environment); ok {
			channels = plan.NotificationChannels
		}
		problems[journalProblemKey{p.Message.Topic, p.Lane}] = journalProblem{p.Message, channels, journalProblemPageDelay}
	}
	return problems, true
}

// notifyOfJournalProblems sends one message when a problem starts and one when it ends, until ctx ends.
func (d *Daemon) notifyOfJournalProblems(ctx context.Context) error {
	var senders sync.WaitGroup
	defer senders.Wait()
	open := map[journalProblemKey]chan struct{}{} // closed when the problem ends
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(time.Second / 2):
		}
		problems, knowsLanes := d.findJournalProblems()
		for key, ended := range open {
			if _, lasts := problems[key]; !lasts && (knowsLanes || key.lane == rules.LaneID{}) {
				close(ended)
				delete(open, key)
			}
		}
		for key, p := range problems {
			if open[key] != nil {
				continue
			}
			ended := make(chan struct{})
			open[key], p.message.ProblemID = ended, key.topic+"-"+rand.Text()
			for channel := range d.activeConfig.Load().notifiersByChannel {
				senders.Go(func() { d.notifyChannelOfProblemAndItsEnd(ctx, channel, p, ended) })
			}
		}
	}
}

func (d *Daemon) notifyChannelOfProblemAndItsEnd(ctx context.Context, channel string, p journalProblem, ended <-chan struct{}) {
	audience, isSubscribed := messages.AudienceForChannel(channel, p.channels, []actions.Audience{actions.AudiencePage, actions.AudienceChat})
	if !isSubscribed {
		return
	}
	m := p.message
	m.Audience, m.Cluster, m.IncidentState = audience, d.cfg.DaemonConfigAtStart.ClusterName, actions.AttentionNeeded
	select {
	case <-ctx.Done():
		return
	case <-ended:
		return
	case <-time.After(p.pageDelay):
		d.sendProblemMessageWithRetries(ctx, channel, m)
	}
	select {
	case <-ctx.Done():
	case <-ended:
		m.Title, m.Lines = "Resolved: "+m.Title, []string{"To see what is watched now: bakewatch list"}
		m.Level, m.IncidentState = actions.LevelGood, actions.AttentionResolved
		d.sendProblemMessageWithRetries(ctx, channel, m)
	}
}

func (d *Daemon) sendProblemMessageWithRetries(ctx context.Context, channel string, m actions.Message) {
	m.At = d.clock.now()
	err := backoff.Retry(func() error {
		notifier, exists := d.activeConfig.Load().notifiersByChannel[channel]
		if !exists {
			return nil
		}
		sending, cancel := context.WithTimeout(ctx, actions.MaxNotifyTimeout)
		defer cancel()
		_, err := notifier.Notify(sending, fmt.Sprintf("%s-%s-%s", m.ProblemID, m.Level, channel), m)
		d.metrics.countMessageAttempt(channel, err)
		if actions.ClassifyError(err) == actions.ErrorClassPermanent {
			return backoff.Permanent(err)
		}
		return err
	}, backoff.WithContext(backoff.NewExponentialBackOff(), ctx))
	if err != nil {
		d.cfg.Log.Error("notification failed", "channel", channel, "title", m.Title, "err", err)
	}
}
