package notify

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

// ProblemKey stays the same while a problem lasts.
type ProblemKey struct {
	Topic string
	Lane  rules.LaneID // zero: all lanes
}

// Problem is sent straight to the channels, because other notifications go through the journal.
type Problem struct {
	Message  actions.Message
	Channels rules.NotificationChannels
	Delay    time.Duration
}

// ReportProblems sends one message when a problem starts and one when it ends, until ctx ends.
func (s *Sender) ReportProblems(ctx context.Context, find func() (problems map[ProblemKey]Problem, knowsLanes bool)) error {
	var senders sync.WaitGroup
	defer senders.Wait()
	open := map[ProblemKey]chan struct{}{} // closed when the problem ends
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(time.Second / 2):
		}
		problems, knowsLanes := find()
		for key, ended := range open {
			if _, lasts := problems[key]; !lasts && (knowsLanes || key.Lane == rules.LaneID{}) {
				close(ended)
				delete(open, key)
			}
		}
		for key, p := range problems {
			if open[key] != nil {
				continue
			}
			ended := make(chan struct{})
			open[key], p.Message.ProblemID = ended, key.Topic+"-"+rand.Text()
			for channel := range s.Settings.Load().Notifiers {
				senders.Go(func() { s.notifyChannelOfProblemAndItsEnd(ctx, channel, p, ended) })
			}
		}
	}
}

func (s *Sender) notifyChannelOfProblemAndItsEnd(ctx context.Context, channel string, p Problem, ended <-chan struct{}) {
	audience, isSubscribed := messages.AudienceForChannel(channel, p.Channels, []actions.Audience{actions.AudiencePage, actions.AudienceChat})
	if !isSubscribed {
		return
	}
	m := p.Message
	m.Audience, m.IncidentState = audience, actions.AttentionNeeded
	select {
	case <-ctx.Done():
		return
	case <-ended:
		return
	case <-time.After(p.Delay):
		s.sendProblemMessageWithRetries(ctx, channel, m.ProblemID, m)
	}
	select {
	case <-ctx.Done():
	case <-ended:
		m.Title, m.Lines = "Resolved: "+m.Title, []string{"To see what is watched now: bakewatch list"}
		m.Level, m.IncidentState = actions.LevelGood, actions.AttentionResolved
		s.sendProblemMessageWithRetries(ctx, channel, m.ProblemID, m)
	}
}

func (s *Sender) sendProblemMessageWithRetries(ctx context.Context, channel, key string, m actions.Message) {
	m.At = s.Clock.Now()
	err := backoff.Retry(func() error {
		notifier, exists := s.Settings.Load().Notifiers[channel]
		if !exists {
			return nil
		}
		err := s.sendNow(ctx, notifier, channel, fmt.Sprintf("%s-%s", key, m.Level), m)
		if actions.ClassifyError(err) == actions.ErrorClassPermanent {
			return backoff.Permanent(err)
		}
		return err
	}, backoff.WithContext(backoff.NewExponentialBackOff(), ctx))
	if err != nil {
		s.Log.Error("notification failed", "channel", channel, "title", m.Title, "err", err)
	}
}
