package daemon

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/slack"
	"github.com/bakewatch/bakewatch/watcher"
)

// listenForSlackButtons records votes from Slack until ctx ends, for the channels of the current
// configuration.
func (d *Daemon) listenForSlackButtons(ctx context.Context, desk watcher.Desk) error {
	defer d.slackButtonListener.Store(nil)
	for ctx.Err() == nil {
		now := d.activeConfig.Load()
		buttons := slack.NewButtonListener(now.notifiersByChannel, buttonVoteRecorder{desk, d.metrics}, d.cfg.Log)
		d.slackButtonListener.Store(buttons)
		running, cancel := now.contextUntilReplaced(ctx)
		buttons.Run(running)
		cancel()
	}
	return nil
}

// handleSlackCallback answers 503 on a standby.
func (d *Daemon) handleSlackCallback(w http.ResponseWriter, r *http.Request) {
	buttons := d.slackButtonListener.Load()
	if buttons == nil {
		http.Error(w, watcher.ErrNotActive.Error(), http.StatusServiceUnavailable)
		return
	}
	d.metrics.serveCallbackAndCountUnsigned("slack", buttons, w, r)
}

type buttonVoteRecorder struct {
	desk    watcher.Desk
	metrics *metrics
}

// RecordVote implements slack.VoteRecorder.
func (p buttonVoteRecorder) RecordVote(ctx context.Context, watch string, vote authority.Vote) (string, error) {
	view, err := p.desk.RecordVote(ctx, watcher.WatchRef{NumberEventIDOrService: watch}, vote)
	p.metrics.countVoteIfIdentityUnproven("slack", err)
	if err != nil {
		return "", err
	}
	text := fmt.Sprintf("Counted: %s, for %s %s (%s). ", vote.Choice, view.Lane.Service, view.Version, view.Lane.Environment)
	if c := view.PreparedCandidate; c != nil {
		for _, a := range c.Approvals {
			text += a.DescribeState() + " "
		}
		return strings.TrimSpace(text), nil
	}
	isOfJoinedWatch := fmt.Sprint(view.WatchSeq) != watch // the question itself was closed
	if q := view.Question; q != nil && (q.QuestionSeq == vote.QuestionSeq || isOfJoinedWatch) {
		return text + fmt.Sprintf("The question is still open. Votes so far: %d.", len(q.Votes)), nil
	}
	return text + "The question is closed.", nil
}
