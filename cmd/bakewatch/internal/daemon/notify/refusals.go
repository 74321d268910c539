package notify

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
)

const (
	refusedTopic = "event-refused"
	// The pause between two messages to a chat doubles while events keep being refused.
	shortestRefusalPause, longestRefusalPause = time.Minute, time.Hour
	// maxRefusalLines and maxRefusalRunes keep a message short enough for every chat.
	maxRefusalLines, maxRefusalRunes = 5, 300
)

// RefusalReporter tells chats of refused events. It never pages.
type RefusalReporter struct {
	Sender *Sender
	mu     sync.Mutex
	byChat map[string]*refusalNews
}

// refusalNews is what one chat hasn't heard yet.
type refusalNews struct {
	lines   []string
	count   int
	lastSeq uint64
	toldAt  time.Time
	pause   time.Duration
}

// Add takes the newest of so many letters. The others count for the chats of the newest.
func (r *RefusalReporter) Add(newest []nats.DeadLetter, count int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byChat == nil {
		r.byChat = map[string]*refusalNews{}
	}
	for i, letter := range newest {
		for _, chat := range r.listChats(letter) {
			news := cmp.Or(r.byChat[chat], &refusalNews{})
			r.byChat[chat] = news
			news.add(letter)
			if i == len(newest)-1 {
				news.count += count - len(newest)
			}
		}
	}
}

// listChats returns those of the service's plan, if the subject names one, or else the daemon's.
func (r *RefusalReporter) listChats(letter nats.DeadLetter) []string {
	config := r.Sender.Settings.Load()
	if named, isNamed := events.ParseNativeSubject(letter.Subject); isNamed {
		named = config.ResolveAliases(named)
		if plan := r.Sender.Partition.FindPlan(named); plan != nil && len(plan.NotificationChannels.ChatChannels) > 0 {
			return plan.NotificationChannels.ChatChannels
		}
		if r.Sender.Partition.IsForeign(named.LaneID()) {
			return nil
		}
	}
	return config.DaemonConfig.ChannelsForMessagesWithoutPlan.ChatChannels
}

// Run sends what is due until ctx ends.
func (r *RefusalReporter) Run(ctx context.Context) error {
	var senders sync.WaitGroup
	defer senders.Wait()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(time.Second):
		}
		r.mu.Lock()
		for chat, news := range r.byChat {
			key := fmt.Sprint(refusedTopic, "-", news.lastSeq)
			if m, isDue := news.take(time.Now()); isDue {
				senders.Go(func() { r.Sender.sendProblemMessageWithRetries(ctx, chat, key, m) })
			}
		}
		r.mu.Unlock()
	}
}

func (n *refusalNews) add(letter nats.DeadLetter) {
	n.count++
	n.lastSeq = letter.Seq
	line := fmt.Sprintf("%.*s", maxRefusalRunes, cmp.Or(letter.Subject, letter.Path)+": "+letter.Reason)
	if len(n.lines) < maxRefusalLines && !slices.Contains(n.lines, line) {
		n.lines = append(n.lines, line)
	}
}

// take returns the message that is due, and forgets its letters.
func (n *refusalNews) take(now time.Time) (m actions.Message, isDue bool) {
	quiet := now.Sub(n.toldAt)
	if n.count == 0 || quiet < n.pause {
		return m, false
	}
	m = actions.Message{Topic: refusedTopic, Audience: actions.AudienceChat, Service: "bakewatch", Level: actions.LevelWarning, Lines: n.lines}
	m.Title = "Bakewatch has refused an event, so that deployment isn't watched"
	if n.count > 1 {
		m.Title = fmt.Sprintf("Bakewatch has refused %d events, so those deployments aren't watched", n.count)
	}
	m.Lines = append(m.Lines, fmt.Sprintf("To see the last: bakewatch dead show %d", n.lastSeq))
	if quiet > 2*n.pause {
		n.pause = shortestRefusalPause
	} else {
		n.pause = min(2*n.pause, longestRefusalPause)
	}
	n.lines, n.count, n.toldAt = nil, 0, now
	return m, true
}
