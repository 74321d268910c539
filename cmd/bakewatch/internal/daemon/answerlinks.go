package daemon

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/integrations/web/dashboard"
)

// newLinkSigner signs personal links. All replicas share the key.
func (d *Daemon) newLinkSigner(ctx context.Context) (*web.LinkSigner, error) {
	key, err := d.voteLinkSigningKey.getOrCreateKey(ctx, d)
	if err != nil {
		return nil, fmt.Errorf("key for signing links: %w", err)
	}
	return web.NewLinkSigner(key, d.cfg.DaemonConfigAtStart.HTTP.ExternalURL)
}

// voteLinkTTL is longer than any question stays open.
const voteLinkTTL = 7 * 24 * time.Hour

// addWatchLink adds one link to the watch's page, if Bakewatch knows its own address. For a question in a channel
// that reaches only one person, the link identifies that person.
func (d *Daemon) addWatchLink(ctx context.Context, channel configs.ChannelOrExecutorConfig, m actions.Message) actions.Message {
	if m.Watch == "" || d.cfg.DaemonConfigAtStart.HTTP.ExternalURL == "" {
		return m
	}
	label, address := actions.WatchLinkLabel, d.externalURLOfPath(dashboard.WatchPathPrefix+m.Watch)
	if m.Question != nil {
		label, address = actions.AnswerLinkLabel, d.votePageURLForChannel(ctx, channel, *m.Question)
	}
	links := map[string]string{}
	maps.Copy(links, m.Links)
	links[label] = address
	m.Links = links
	return m
}

func (d *Daemon) votePageURLForChannel(ctx context.Context, channel configs.ChannelOrExecutorConfig, asked actions.MessageQuestion) string {
	if every, has := channel.CommonChannelOptions.(*actions.CommonChannelOptions); has && every.RecipientName != "" {
		address, err := d.personalVotePageURL(ctx, every.RecipientName, asked)
		if err == nil {
			return address
		}
		d.cfg.Log.Error("sending a question without its personal link", "watch", asked.WatchID, "err", err)
	}
	return d.externalURLOfPath(dashboard.WatchPathPrefix + asked.WatchID)
}

// externalURLOfPath returns a path's address as people reach it.
func (d *Daemon) externalURLOfPath(path string) string {
	return strings.TrimSuffix(d.cfg.DaemonConfigAtStart.HTTP.ExternalURL, "/") + path
}

func (d *Daemon) personalVotePageURL(ctx context.Context, person string, asked actions.MessageQuestion) (string, error) {
	links, err := d.newLinkSigner(ctx)
	if err != nil {
		return "", err
	}
	return links.SignedURLOfAnswerLink(web.AnswerLink{WatchID: asked.WatchID, QuestionSeq: asked.QuestionSeq, Person: person, ExpiresAtUnixSeconds: time.Now().Add(voteLinkTTL).Unix()})
}
