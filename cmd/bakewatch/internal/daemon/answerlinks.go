package daemon

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/web"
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

// addVoteLink adds a link for voting to a question. If the channel reaches only one person, the
// link identifies that person. Otherwise it leads to a page that requires a login. If that fails,
// the question is sent without a link.
func (d *Daemon) addVoteLink(ctx context.Context, channel configs.ChannelOrExecutorConfig, m actions.Message) actions.Message {
	if m.Question == nil {
		return m
	}
	address, err := d.votePageURLForChannel(ctx, channel, *m.Question)
	if err != nil {
		d.cfg.Log.Error("sending a question without its link", "watch", m.Watch, "service", m.Service, "err", err)
	}
	if address == "" {
		return m
	}
	links := map[string]string{}
	maps.Copy(links, m.Links)
	links[actions.AnswerLinkLabel] = address
	m.Links = links
	return m
}

// votePageURLForChannel returns the address for voting; empty: there is none.
func (d *Daemon) votePageURLForChannel(ctx context.Context, channel configs.ChannelOrExecutorConfig, asked actions.MessageQuestion) (string, error) {
	if every, has := channel.CommonChannelOptions.(*actions.CommonChannelOptions); has && every.RecipientName != "" {
		return d.personalVotePageURL(ctx, every.RecipientName, asked)
	}
	if d.identityProvider == nil {
		return "", nil
	}
	return d.externalURLOfPath(web.LoggedInQuestionPagePathPrefix + url.PathEscape(asked.WatchID)), nil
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
