package notify

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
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

// RefusalReporter tells chats of refused events, and of refused requests to gates. It never pages.
type RefusalReporter struct {
	Sender *Sender
	mu     sync.Mutex
	byChat map[refusalAudience]*refusalNews
}

// refusalAudience keeps a gate that is polled from delaying the news of events.
type refusalAudience struct {
	chat         string
	isAboutGates bool
}

// refusalNews is what one chat hasn't heard yet.
type refusalNews struct {
	isAboutGates bool
	lines        []string
	count        int
	lastSeq      uint64
	toldAt       time.Time
	pause        time.Duration
}

// Add takes the newest of so many letters. The others count for the chats of the newest.
func (r *RefusalReporter) Add(newest []nats.DeadLetter, count int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, letter := range newest {
		for _, chat := range r.listChats(letter) {
			news := r.getOrCreateNews(refusalAudience{chat: chat})
			news.add(letter)
			if i == len(newest)-1 {
				news.count += count - len(newest)
			}
		}
	}
}

// AddGate takes a refused request of a gate or a command. It leaves no dead letter, so a standby tells of its own.
func (r *RefusalReporter) AddGate(pattern string, client netip.Addr) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, chat := range r.Sender.Settings.Load().DaemonConfig.ChannelsForMessagesWithoutPlan.ChatChannels {
		r.getOrCreateNews(refusalAudience{chat: chat, isAboutGates: true}).addLine(pattern + " from " + client.String())
	}
}

func (r *RefusalReporter) getOrCreateNews(audience refusalAudience) *refusalNews {
	if r.byChat == nil {
		r.byChat = map[refusalAudience]*refusalNews{}
	}
	if r.byChat[audience] == nil {
		r.byChat[audience] = &refusalNews{isAboutGates: audience.isAboutGates}
	}
	return r.byChat[audience]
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
		for audience, news := range r.byChat {
			if m, isDue := news.take(time.Now()); isDue {
				key := news.keyOfLastMessage()
				senders.Go(func() { r.Sender.sendProblemMessageWithRetries(ctx, audience.chat, key, m) })
			}
		}
		r.mu.Unlock()
	}
}

func (n *refusalNews) add(letter nats.DeadLetter) {
	n.lastSeq = letter.Seq
	n.addLine(fmt.Sprintf("%.*s", maxRefusalRunes, cmp.Or(letter.Subject, letter.Path)+": "+letter.Reason))
}

func (n *refusalNews) addLine(line string) {
	n.count++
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
	title, advice := n.describe()
	m.Title, m.Lines = title, append(m.Lines, advice)
	if quiet > 2*n.pause {
		n.pause = shortestRefusalPause
	} else {
		n.pause = min(2*n.pause, longestRefusalPause)
	}
	n.lines, n.count, n.toldAt = nil, 0, now
	return m, true
}

func (n *refusalNews) describe() (title, advice string) {
	const giveToken = "Give the sender the token of an [events.NAME] with the rights that it needs."
	showLast := fmt.Sprintf("To see the last: bakewatch dead show %d", n.lastSeq)
	switch {
	case n.isAboutGates && n.count == 1:
		return "Bakewatch has refused a gate or a command, for lack of a credential", giveToken
	case n.isAboutGates:
		return fmt.Sprintf("Bakewatch has refused %d requests of gates or commands, for lack of a credential", n.count), giveToken
	case n.count == 1:
		return "Bakewatch has refused an event, so that deployment isn't watched", showLast
	}
	return fmt.Sprintf("Bakewatch has refused %d events, so those deployments aren't watched", n.count), showLast
}

// keyOfLastMessage lets a channel tell a retry from the next message.
func (n *refusalNews) keyOfLastMessage() string {
	if n.isAboutGates {
		return fmt.Sprint(refusedTopic, "-gate-", n.toldAt.UnixNano())
	}
	return fmt.Sprint(refusedTopic, "-", n.lastSeq)
}
