package notify

import (
	"context"
	"maps"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/integrations/web/dashboard"
)

// voteLinkTTL is longer than any question stays open.
const voteLinkTTL = 7 * 24 * time.Hour

// LinkToWatch returns "" if Bakewatch doesn't know its own address.
func (s *Sender) LinkToWatch(id string) string {
	if s.Settings.AtStart.HTTP.ExternalURL == "" {
		return ""
	}
	return s.Settings.ExternalURL(dashboard.WatchPathPrefix + id)
}

// AddWatchLink adds one link to the watch's page, if Bakewatch knows its own address. For a question in a channel
// that reaches only one person, the link identifies that person.
func (s *Sender) AddWatchLink(ctx context.Context, channel configs.ChannelOrExecutorConfig, m actions.Message) actions.Message {
	if m.Watch == "" || s.Settings.AtStart.HTTP.ExternalURL == "" {
		return m
	}
	label, address := actions.WatchLinkLabel, s.LinkToWatch(m.Watch)
	if m.Question != nil {
		label, address = actions.AnswerLinkLabel, s.votePageURLForChannel(ctx, channel, *m.Question)
	}
	links := map[string]string{}
	maps.Copy(links, m.Links)
	links[label] = address
	m.Links = links
	return m
}

func (s *Sender) votePageURLForChannel(ctx context.Context, channel configs.ChannelOrExecutorConfig, asked actions.MessageQuestion) string {
	if every, has := channel.CommonChannelOptions.(*actions.CommonChannelOptions); has && every.RecipientName != "" {
		address, err := s.personalVotePageURL(ctx, every.RecipientName, asked)
		if err == nil {
			return address
		}
		s.Log.Error("sending an approval request without its personal link", "watch", asked.WatchID, "err", err)
	}
	return s.Settings.ExternalURL(dashboard.WatchPathPrefix + asked.WatchID)
}

func (s *Sender) personalVotePageURL(ctx context.Context, person string, asked actions.MessageQuestion) (string, error) {
	links, err := s.LinkSigner(ctx)
	if err != nil {
		return "", err
	}
	return links.SignedURLOfAnswerLink(web.AnswerLink{WatchID: asked.WatchID, QuestionSeq: asked.QuestionSeq, Person: person, ExpiresAtUnixSeconds: time.Now().Add(voteLinkTTL).Unix()})
}
