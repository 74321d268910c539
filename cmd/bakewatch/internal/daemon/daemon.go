package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	"github.com/bakewatch/bakewatch/integrations/oidc"
	"github.com/bakewatch/bakewatch/integrations/pagerduty"
	prom "github.com/bakewatch/bakewatch/integrations/prometheus"
	"github.com/bakewatch/bakewatch/integrations/prometheus/embedded"
	"github.com/bakewatch/bakewatch/integrations/slack"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/integrations/web/dashboard"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
)

// Config configures a Daemon.
type Config struct {
	DaemonConfigFilePath string // from which DaemonConfigAtStart was loaded
	DaemonConfigAtStart  *configs.DaemonConfig
	ComponentCatalog     configs.ComponentCatalog
	ReplicaName          string // in the journal; default: host and process ID
	PodName              string // in Kubernetes; empty elsewhere
	BakewatchVersion     string
	Log                  *slog.Logger
	// LeaseTiming is zero except in tests.
	LeaseTiming nats.LeaseTiming
	// DiscoveryInterval is zero except in the demo.
	DiscoveryInterval time.Duration
	// WrapJournal lets tests stop the process before or after an entry is appended.
	WrapJournal func(watcher.Journal) watcher.Journal
	// WrapSampler lets the demo add simulated services.
	WrapSampler func(rules.Sampler) rules.Sampler
}

// Daemon is one replica of Bakewatch with its connections.
type Daemon struct {
	cfg                       Config
	metrics                   *metrics
	natsConn                  *nats.Conn
	factStore                 *nats.FactStore
	journal                   *nats.Journal
	loadErr                   atomic.Pointer[error] // nil unless reading the lanes fails
	lease                     *nats.Lease
	claims                    *nats.ClaimRegistry                 // nil without partitions
	claimConflicts            atomic.Pointer[map[string][]string] // see ClaimRegistry.ListConflicts
	joinedPartitionsAt        time.Time
	prometheusSampler         *prom.Sampler
	embeddedPrometheusServers []*embedded.Server
	webServer                 *web.Server
	history                   *dashboard.History
	rollbackSwitch            *rollbackSwitch
	clock                     *steadyClock
	externalPrometheusSources []*prom.Source
	configWatcher             *configs.ConfigWatcher
	activeConfig              atomic.Pointer[activeConfig]
	eventReplayDetector       signing.ReplayDetector
	slackButtonListener       atomic.Pointer[slack.ButtonListener]     // nil on a standby
	pagerDutyWebhookHandler   atomic.Pointer[pagerduty.WebhookHandler] // nil on a standby
	onCallTracker             *onCallTracker
	ownerOfAllLanesIfActive   atomic.Pointer[loop.Owner] // nil on a standby
	voteLinkSigningKey        replicaSharedKey
	loginCookieKey            replicaSharedKey
	identityProvider          *oidc.Provider // nil: people can't log in
	isActiveReplica           atomic.Bool
	isStopping                atomic.Bool
	cleanups                  []func()
}

// maxShutdownDelayByRollback is how long a running rollback may delay the shutdown.
const maxShutdownDelayByRollback = 6 * time.Second

// OpenDaemon connects to NATS, loads the plans and opens all ports. Run does the rest.
func OpenDaemon(ctx context.Context, cfg Config) (*Daemon, error) {
	d := &Daemon{cfg: cfg, clock: newSteadyClock(), metrics: newMetrics(cfg.BakewatchVersion), voteLinkSigningKey: replicaSharedKey{factKind: nats.FactKindVoteLinkKey}, loginCookieKey: replicaSharedKey{factKind: nats.FactKindLoginCookieKey}}
	for _, step := range []func(context.Context) error{
		d.startOrConnectToNATS, d.joinPartitions, d.createRollbackSwitch, d.activatePlansAndCreateFileWatcher, d.createSamplerAndStartEmbeddedPrometheus, d.startClockAtPrometheusTimeIfFarOff, d.createIdentityProvider, d.openWebServer,
	} {
		if err := step(ctx); err != nil {
			d.runCleanups()
			return nil, err
		}
	}
	return d, nil
}

func (d *Daemon) startOrConnectToNATS(ctx context.Context) error {
	n := d.cfg.DaemonConfigAtStart.NATS
	cfg := nats.Config{
		ReplicaName: d.cfg.ReplicaName, Partition: d.partitionName(), ExistingEventStream: n.DeploymentStreamName, CreateStreams: n.CreateStreams, ReplicasOfNewStreams: n.ReplicasOfNewStreams, Log: d.cfg.Log,
		EventSubjects:      append(nats.DefaultEventSubjects(), d.cfg.DaemonConfigAtStart.Events.Subjects()...),
		ExternalServerURLs: n.ExternalServerURLs, CredsFile: n.CredsFile, NKeyFile: n.NKeyFile,
		TLS: nats.TLSFiles{CAFile: n.TLS.CAFile, CertFile: n.TLS.CertFile, KeyFile: n.TLS.KeyFile},
	}
	if n.IsEmbedded() {
		cfg.StoreDir, cfg.ListenAddress = n.StoreDir, n.ListenAddress
	}
	conn, err := nats.StartOrConnectAndEnsureStreams(ctx, cfg)
	if err != nil {
		return err
	}
	d.natsConn = conn
	d.metrics.registerStateGauges(d)
	d.addCleanup(func() {
		ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
		defer cancel()
		if err := conn.Close(ending); err != nil {
			d.cfg.Log.Warn("NATS did not close cleanly", "err", err)
		}
	})
	if d.factStore, err = conn.FactStore(ctx); err != nil {
		return err
	}
	d.journal, err = conn.Journal(ctx)
	return err
}

func (d *Daemon) createRollbackSwitch(ctx context.Context) error {
	d.rollbackSwitch = newRollbackSwitch(d.factStore, d.cfg.DaemonConfigAtStart.RollbackDisarmFilePath(), d.clock.now, d.cfg.Log)
	d.rollbackSwitch.listServicesWithPlans = d.listServicesWithPlans
	if err := d.rollbackSwitch.refreshDisarmReasons(ctx); err != nil {
		return fmt.Errorf("read whether rollbacks are disarmed: %w", err)
	}
	return nil
}

func (d *Daemon) openWebServer(ctx context.Context) (err error) {
	d.history = dashboard.NewHistory(d.clock.now())
	d.webServer, err = web.NewListeningServer(ctx, web.ServerConfig{
		AllowedHosts: d.cfg.DaemonConfigAtStart.HTTP.HostNames(), TrustedProxies: d.cfg.DaemonConfigAtStart.HTTP.TrustedProxyNetworks(),
		ListenAddress: d.cfg.DaemonConfigAtStart.HTTP.ListenAddress, WebConfigFile: d.cfg.DaemonConfigAtStart.HTTP.WebConfigFile,
		RequiresLogin: d.cfg.DaemonConfigAtStart.HTTP.RequiresLogin, OnWrongSecret: d.metrics.countWrongSecret,
		ListSecrets:           func() []web.EventSecret { return d.activeConfig.Load().listSecrets() },
		ServedMetricsRegistry: d.metrics.registry, CheckHealthy: d.natsConn.CheckEmbeddedStore, CheckReady: d.checkReady, ReloadConfigAndPlans: d.ReloadConfig, MountedHandlers: d.newHTTPHandlers(), Log: d.cfg.Log,
	})
	return err
}

func (d *Daemon) checkReady() error {
	if d.isStopping.Load() {
		return errors.New("stopping")
	}
	return errors.Join(append(d.listLaneDamages(), d.natsConn.CheckReady())...)
}

// HTTPAddress returns the host and port of the HTTP server.
func (d *Daemon) HTTPAddress() string { return d.webServer.Addr() }

// NATSConn returns the connection to NATS.
func (d *Daemon) NATSConn() *nats.Conn { return d.natsConn }

// Journal returns the journal.
func (d *Daemon) Journal() *nats.Journal { return d.journal }

// MetricsRegistry returns the daemon's own metrics.
func (d *Daemon) MetricsRegistry() *prometheus.Registry { return d.metrics.registry }

func (d *Daemon) addCleanup(undo func()) { d.cleanups = append(d.cleanups, undo) }

func (d *Daemon) runCleanups() {
	for i := len(d.cleanups) - 1; i >= 0; i-- {
		d.cleanups[i]()
	}
}

// Run runs until ctx ends. It then stops the parts in order: events and requests, watches,
// notifications, HTTP, NATS.
func (d *Daemon) Run(ctx context.Context) error {
	defer d.runCleanups()
	serving, stopServing := context.WithCancel(context.WithoutCancel(ctx))
	defer stopServing()
	context.AfterFunc(ctx, func() { d.isStopping.Store(true) })

	beside := newTaskGroup(serving)
	beside.startTask("HTTP", d.webServer.Run)
	beside.startTask("NATS", d.natsConn.RecoverEmbeddedStoreAfterDiskErrors)
	beside.startTask("problems", d.notifyOfJournalProblems)
	beside.startTask("plans", d.configWatcher.Run)
	beside.startTask("switches", d.rollbackSwitch.refreshDisarmReasonsPeriodically)
	beside.startTask("clock", d.followLastingClockSteps)
	beside.startTask("schedules", d.onCallTracker.run)
	beside.startTask("history", d.followHistory)
	beside.startTask("old history", d.shrinkHistoryPeriodically)
	beside.startTask("logins", d.waitForIdentityProvider)
	for _, s := range d.embeddedPrometheusServers {
		beside.startTask("Prometheus", s.RunScraping)
	}
	if d.claims != nil {
		beside.startTask("claims", d.claims.FollowClaims)
	}
	if d.cfg.PodName != "" {
		beside.startTask("pod", d.keepActivePodLabelCurrent)
	}
	lease, err := d.natsConn.NewLease(ctx, d.cfg.LeaseTiming)
	if err != nil {
		if ctx.Err() != nil {
			err = nil // stopped while starting
		}
		stopServing()
		return errors.Join(err, beside.wait())
	}
	d.lease = lease
	acting, stopActing := context.WithCancelCause(ctx)
	defer stopActing(nil)
	context.AfterFunc(beside.ctx, func() { stopActing(errors.New("a part of the daemon has failed")) })
	err = lease.RunWheneverHeld(acting, func(ctx context.Context, epoch uint64) error {
		for {
			if err := d.runAsActiveReplica(ctx, epoch); !errors.Is(err, nats.ErrEntriesLost) {
				return err
			}
			d.cfg.Log.Error("the journal has lost entries; reading it again")
		}
	})
	stopServing()
	return errors.Join(err, beside.wait())
}
