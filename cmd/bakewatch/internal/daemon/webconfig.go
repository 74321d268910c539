package daemon

import (
	"context"
	"net/http"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/client/journalfeed"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/watcher"
)

// newDoorConfig has what decides who gets in. It needs no other part of the daemon, because profiles are served first.
func (d *Daemon) newDoorConfig() web.ServerConfig {
	options := d.cfg.DaemonConfigAtStart.HTTP
	return web.ServerConfig{
		WebConfigFile: options.WebConfigFile, AllowedHosts: options.HostNames(), TrustedProxies: options.TrustedProxyNetworks(),
		IsPublic: d.cfg.DaemonConfigAtStart.IsPublic, RequiresLogin: options.IsLoginRequired(), AllowsAnonymousReading: options.AllowsAnonymousReading(),
		TrustNamesFromLocalhost: options.TrustLocalRequests, ListSecrets: d.listSecrets, OnWrongSecret: d.metrics.CountWrongSecret, Log: d.cfg.Log,
	}
}

// listSecrets returns none until the config is loaded.
func (d *Daemon) listSecrets() []web.EventSecret {
	loaded := d.settings.Load()
	if loaded == nil {
		return nil
	}
	return loaded.ListSecrets()
}

// newWebConfig adds what is behind the door. Every replica serves it, but only the active one can answer about watches.
func (d *Daemon) newWebConfig() web.ServerConfig {
	cfg, options := d.newDoorConfig(), d.cfg.DaemonConfigAtStart.HTTP
	cfg.ListenAddress = options.ListenAddress
	cfg.Partition = d.partition.Name
	cfg.CheckHealthy = d.natsConn.CheckEmbeddedStore
	cfg.CheckReady = d.health.checkReady
	cfg.ReloadConfigAndPlans = d.ReloadConfig
	cfg.Metrics = promhttp.HandlerFor(d.metrics.Registry, promhttp.HandlerOpts{Registry: d.metrics.Registry})
	cfg.Dashboard = d.pages.newDashboard()
	cfg.ListProtection = d.pages.listProtection
	cfg.JournalReader = journalfeed.Feed{Conn: d.natsConn, Journal: d.journal, IsShown: d.partition.BelongsInHistory, Lister: d.rows}
	cfg.LocalDeskIfActiveReplica = d.deskIfActiveReplica
	cfg.EventReceiver = d.intake
	cfg.PreparationReceiver = d.preparations
	cfg.SlackCallback = http.HandlerFunc(d.callbacks.handleSlackCallback)
	cfg.PagerDutyWebhook = http.HandlerFunc(d.callbacks.handlePagerDutyWebhook)
	cfg.LoginService = d.identities.newLoginService()
	cfg.IdentifyPersonByProof = d.settings.Identify
	cfg.OnUnauthenticatedRequest = d.metrics.CountRefused
	cfg.OnRefusedGate = d.refusalNews.AddGate
	cfg.RecordUnprovenVote = d.role.recordUnprovenVote
	if options.ExternalURL != "" {
		cfg.LoadLinkSigner = d.identities.newLinkSigner
	}
	if len(d.embeddedPrometheusServers) > 0 {
		cfg.EmbeddedPrometheus = d.embeddedPrometheusServers[0].NewLimitedHandler()
	}
	return cfg
}

func (d *Daemon) deskIfActiveReplica(ctx context.Context) (watcher.Desk, error) {
	owner, err := d.role.ownerIfActiveReplica(ctx)
	return d.newHistoryDesk(owner), err
}
