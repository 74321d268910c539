package daemon

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/pagerduty"
	"github.com/bakewatch/bakewatch/integrations/slack"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
)

// newAPIHandlers returns the HTTP API. Every replica serves it, but only the leader can answer.
func (d *Daemon) newAPIHandlers() web.MountedHandlers {
	settings := d.cfg.DaemonConfigAtStart.HTTP
	cfg := web.APIAndPagesConfig{
		Dashboard: d.newDashboard(), PreparationReceiver: httpPreparationReceiver{d},
		LocalDeskIfActiveReplica: d.localDeskIfActiveReplica, WebConfigFile: settings.WebConfigFile, TrustNamesFromLocalhost: settings.TrustLocalRequests && !settings.RequiresLogin,
		IdentifyPersonByProof: d.identifyPersonByProof, OnUnauthenticatedRequest: d.metrics.countUnauthenticatedRequest, RecordUnprovenVote: d.recordUnprovenVote, LoginService: d.newLoginService(), Log: d.cfg.Log,
	}
	if settings.ExternalURL != "" {
		cfg.LoadLinkSigner = d.newLinkSigner
	}
	return web.NewAPIAndPageHandlers(cfg)
}

func (d *Daemon) localDeskIfActiveReplica(ctx context.Context) (watcher.Desk, error) {
	return d.ownerIfActiveReplica(ctx)
}

// ownerIfActiveReplica returns an error on a standby, which says which replica is the leader.
func (d *Daemon) ownerIfActiveReplica(ctx context.Context) (*loop.Owner, error) {
	if owner := d.ownerOfAllLanesIfActive.Load(); owner != nil {
		return owner, nil
	}
	lease, err := d.natsConn.NewLease(ctx, d.cfg.LeaseTiming)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", watcher.ErrNotActive, err)
	}
	holder, err := lease.CurrentHolder(ctx)
	switch {
	case errors.Is(err, nats.ErrFactNotFound):
		return nil, fmt.Errorf("%w, and no other is yet: try again in a few seconds", watcher.ErrNotActive)
	case err != nil:
		return nil, fmt.Errorf("%w, and the active one can't be found: %w", watcher.ErrNotActive, err)
	case holder.Holder == d.cfg.ReplicaName:
		return nil, fmt.Errorf("%w yet: it is still reading the journal", watcher.ErrNotActive)
	}
	return nil, fmt.Errorf("%w: ask %s", watcher.ErrNotActive, holder.Holder)
}

// recordUnprovenVote records a vote of an unidentified person. Only the leader can write it.
func (d *Daemon) recordUnprovenVote(ctx context.Context, ref watcher.WatchRef, answer watcher.UnprovenVote) error {
	owner := d.ownerOfAllLanesIfActive.Load()
	if owner == nil {
		return watcher.ErrNotActive
	}
	return owner.RecordUnprovenVote(ctx, ref, answer)
}

// newHTTPHandlers returns the API, events, the embedded Prometheus, and the callbacks of Slack and
// PagerDuty. Callbacks are authenticated by their signature.
func (d *Daemon) newHTTPHandlers() web.MountedHandlers {
	mounts := d.newAPIHandlers()
	mounts.SelfAuthenticatingHandlers["POST "+slack.InteractionCallbackPath] = http.HandlerFunc(d.handleSlackCallback)
	mounts.SelfAuthenticatingHandlers["POST "+pagerduty.WebhookPath] = http.HandlerFunc(d.handlePagerDutyWebhook)
	mounts.MountEventReceiver(d.newHTTPEventReceiver(), d.cfg.DaemonConfigAtStart.HTTP.WebConfigFile)
	if len(d.embeddedPrometheusServers) > 0 {
		mounts.PasswordProtectedHandlers["/prometheus/"] = web.RequirePasswordOrLocalClient(d.cfg.DaemonConfigAtStart.HTTP.WebConfigFile, d.embeddedPrometheusServers[0].NewLimitedHandler())
	}
	return mounts
}
