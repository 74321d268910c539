package daemon

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/pagerduty"
	"github.com/bakewatch/bakewatch/watcher"
)

// listenForPagerDutyAcknowledgements accepts PagerDuty's webhooks until ctx ends, with the secrets of the
// current configuration.
func (d *Daemon) listenForPagerDutyAcknowledgements(ctx context.Context, desk watcher.Desk) error {
	defer d.pagerDutyWebhookHandler.Store(nil)
	for ctx.Err() == nil {
		now := d.activeConfig.Load()
		d.pagerDutyWebhookHandler.Store(&pagerduty.WebhookHandler{SigningSecrets: now.pagerDutyWebhookSecrets, ClusterName: d.cfg.DaemonConfigAtStart.ClusterName, AcknowledgementHandler: acknowledgementVoteRecorder{desk, d.metrics}, Log: d.cfg.Log})
		running, cancel := now.contextUntilReplaced(ctx)
		<-running.Done()
		cancel()
	}
	return nil
}

// handlePagerDutyWebhook answers 503 on a standby, so that PagerDuty retries.
func (d *Daemon) handlePagerDutyWebhook(w http.ResponseWriter, r *http.Request) {
	switch hook := d.pagerDutyWebhookHandler.Load(); {
	case hook == nil:
		http.Error(w, watcher.ErrNotActive.Error(), http.StatusServiceUnavailable)
	case len(hook.SigningSecrets) == 0:
		http.Error(w, "no channel has a webhook_secret_file or webhook_secret_env", http.StatusNotFound)
	default:
		d.metrics.serveCallbackAndCountUnsigned("pagerduty", hook, w, r)
	}
}

// acknowledgementVoteRecorder turns acknowledgements into votes for more time.
type acknowledgementVoteRecorder struct {
	desk    watcher.Desk
	metrics *metrics
}

// OnIncidentAcknowledged implements pagerduty.AcknowledgementHandler. An incident belongs to a
// watch, not to a question, so an acknowledgement from before the open question doesn't count.
func (a acknowledgementVoteRecorder) OnIncidentAcknowledged(ctx context.Context, ack pagerduty.Acknowledgement) error {
	watch := watcher.WatchRef{NumberEventIDOrService: ack.WatchID}
	view, err := a.desk.ShowWatch(ctx, watch)
	if err != nil || view.PreparedCandidate != nil { // an approval has no deadline to extend
		return err
	}
	looking := authority.Vote{Choice: authority.ChoiceMoreVotingTime, Reason: "acknowledged in PagerDuty", Proof: ack.AcknowledgedBy}
	if q := view.Question; q != nil {
		if ack.AcknowledgedAt.Before(q.AskedAt) {
			return fmt.Errorf("%w: acknowledged at %s, before the question was asked", watcher.ErrRefused, ack.AcknowledgedAt.UTC().Format(time.RFC3339))
		}
		looking.QuestionSeq = q.QuestionSeq
	}
	_, err = a.desk.RecordVote(ctx, watch, looking)
	a.metrics.countVoteIfIdentityUnproven("pagerduty", err)
	return err
}
