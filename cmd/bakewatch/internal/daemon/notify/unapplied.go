package notify

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
)

const (
	unappliedTopic = "config-not-applied"
	// unappliedPollInterval is a pause between looks, because the list also changes without a reload, as watches end.
	unappliedPollInterval = time.Second
	// maxUnappliedLines fit into one message of every chat.
	maxUnappliedLines = 10
)

// ReportUnapplied tells the daemon's chats whenever another part of the configuration isn't in force as it is written,
// and once more when all of it is. It runs until ctx ends.
func (s *Sender) ReportUnapplied(ctx context.Context, replica string, list func() []settings.Unapplied) error {
	var senders sync.WaitGroup
	defer senders.Wait()
	news := unappliedNews{replica: replica}
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(unappliedPollInterval):
		}
		m, isDue := news.update(list())
		if !isDue {
			continue
		}
		key := unappliedTopic + "-" + rand.Text()
		channels := s.Settings.Load().DaemonConfig.ChannelsForMessagesWithoutPlan
		if len(channels.ChatChannels) == 0 {
			channels.ChatChannels = channels.PagingChannels
		}
		for _, chat := range channels.ChatChannels {
			senders.Go(func() { s.sendProblemMessageWithRetries(ctx, chat, key, m) })
		}
	}
}

// unappliedNews remembers what people know.
type unappliedNews struct {
	replica string
	told    map[unappliedID]bool
}

type unappliedID struct {
	name   string
	reason settings.Reason
}

func (n *unappliedNews) update(all []settings.Unapplied) (m actions.Message, isDue bool) {
	before := n.told
	n.told = map[unappliedID]bool{}
	var added, known []string
	for _, u := range all {
		id := unappliedID{u.Name, u.Reason}
		n.told[id] = true
		if before[id] {
			known = append(known, u.String()+".")
		} else {
			added = append(added, u.String()+".")
		}
	}
	m = actions.Message{Topic: unappliedTopic, Audience: actions.AudienceChat, Service: "bakewatch", ProblemID: unappliedTopic + "-" + n.replica}
	if len(all) == 0 {
		m.Level, m.Title = actions.LevelGood, fmt.Sprintf("Resolved: Bakewatch (%s) has applied all of its configuration", n.replica)
		m.IncidentState = actions.AttentionResolved
		return m, len(before) > 0
	}
	m.Level, m.Title = actions.LevelWarning, fmt.Sprintf("Bakewatch (%s) hasn't applied all of its configuration", n.replica)
	m.Lines = slices.Concat(added, known)
	if more := len(all) - maxUnappliedLines; more > 0 {
		m.Lines = append(m.Lines[:maxUnappliedLines], fmt.Sprintf("There are %d more.", more))
	}
	m.Lines = append(m.Lines, "For the causes, read its log or the answer to POST /-/reload, or run: bakewatch check")
	return m, len(added) > 0
}
