package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/metrics"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/integrations/pagerduty"
	"github.com/bakewatch/bakewatch/integrations/slack"
	"github.com/bakewatch/bakewatch/watcher"
)

// callbacks turns clicks in Slack and acknowledgements in PagerDuty into votes.
type callbacks struct {
	settings  *settings.Current
	metrics   *metrics.Metrics
	log       *slog.Logger
	slack     atomic.Pointer[slack.ButtonListener]     // nil on a standby
	pagerDuty atomic.Pointer[pagerduty.WebhookHandler] // likewise
}

// listenForSlackButtons records votes from Slack until ctx ends, for the channels of the current
// configuration.
func (c *callbacks) listenForSlackButtons(ctx context.Context, desk watcher.Desk) error {
	defer c.slack.Store(nil)
	for ctx.Err() == nil {
		now := c.settings.Load()
		buttons := slack.NewButtonListener(now.Notifiers, voteRecorder{desk, c.metrics}, c.log)
		buttons.ClusterName = c.settings.AtStart.ClusterName
		c.slack.Store(buttons)
		running, cancel := now.UntilReplaced(ctx)
		buttons.Run(running)
		cancel()
	}
	return nil
}

// handleSlackCallback answers 503 on a standby.
func (c *callbacks) handleSlackCallback(w http.ResponseWriter, r *http.Request) {
	buttons := c.slack.Load()
	if buttons == nil {
		http.Error(w, watcher.ErrNotActive.Error(), http.StatusServiceUnavailable)
		return
	}
	c.metrics.ServeCallback("slack", buttons, w, r)
}

type voteRecorder struct {
	desk    watcher.Desk
	metrics *metrics.Metrics
}

func (v voteRecorder) record(ctx context.Context, method, watch string, vote authority.Vote) (watcher.WatchView, error) {
	view, err := v.desk.RecordVote(ctx, watcher.WatchRef{NumberEventIDOrService: watch}, vote)
	if errors.Is(err, authority.ErrIdentityNotProven) {
		v.metrics.CountRefused(method)
	}
	return view, err
}

// RecordVote implements slack.VoteRecorder.
func (v voteRecorder) RecordVote(ctx context.Context, watch string, vote authority.Vote) (string, error) {
	view, err := v.record(ctx, "slack", watch, vote)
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
	if all := view.Acceptances; vote.Choice.IsAboutFinding() && len(all) > 0 {
		return text + all[len(all)-1].String(), nil
	}
	isOfJoinedWatch := fmt.Sprint(view.WatchSeq) != watch // the question itself was closed
	if q := view.Question; q != nil && (q.QuestionSeq == vote.QuestionSeq || isOfJoinedWatch) {
		return text + fmt.Sprintf("The approval request is still open. Votes so far: %d.", len(q.Votes)), nil
	}
	return text + "The approval request is closed.", nil
}

// listenForPagerDutyAcknowledgements accepts PagerDuty's webhooks until ctx ends, with the secrets of the
// current configuration.
func (c *callbacks) listenForPagerDutyAcknowledgements(ctx context.Context, desk watcher.Desk) error {
	defer c.pagerDuty.Store(nil)
	for ctx.Err() == nil {
		now := c.settings.Load()
		c.pagerDuty.Store(&pagerduty.WebhookHandler{SigningSecrets: now.PagerDutySecrets, RESTAPI: now.PagerDutyAPI(), ClusterName: c.settings.AtStart.ClusterName, AcknowledgementHandler: voteRecorder{desk, c.metrics}, Log: c.log})
		select {
		case <-now.Replaced:
		case <-ctx.Done():
		}
	}
	return nil
}

// handlePagerDutyWebhook answers 503 on a standby, so that PagerDuty retries.
func (c *callbacks) handlePagerDutyWebhook(w http.ResponseWriter, r *http.Request) {
	switch hook := c.pagerDuty.Load(); {
	case hook == nil:
		http.Error(w, watcher.ErrNotActive.Error(), http.StatusServiceUnavailable)
	case len(hook.SigningSecrets) == 0:
		http.Error(w, "no channel has a webhook_secret_file or webhook_secret_env", http.StatusNotFound)
	default:
		c.metrics.ServeCallback("pagerduty", hook, w, r)
	}
}

// OnIncidentAcknowledged implements pagerduty.AcknowledgementHandler, as a vote for more time. An incident belongs to a
// watch, not to a question, so an acknowledgement from before the open question doesn't count.
func (v voteRecorder) OnIncidentAcknowledged(ctx context.Context, ack pagerduty.Acknowledgement) error {
	view, err := v.desk.ShowWatch(ctx, watcher.WatchRef{NumberEventIDOrService: ack.WatchID})
	if err != nil || view.PreparedCandidate != nil { // an approval has no deadline to extend
		return err
	}
	looking := authority.Vote{Choice: authority.ChoiceMoreVotingTime, Reason: "acknowledged in PagerDuty", Proof: ack.AcknowledgedBy}
	if q := view.Question; q != nil {
		if ack.AcknowledgedAt.Before(q.AskedAt) {
			return fmt.Errorf("%w: acknowledged at %s, before approval was requested", watcher.ErrRefused, ack.AcknowledgedAt.UTC().Format(time.RFC3339))
		}
		looking.QuestionSeq = q.QuestionSeq
	}
	_, err = v.record(ctx, "pagerduty", ack.WatchID, looking)
	return err
}
