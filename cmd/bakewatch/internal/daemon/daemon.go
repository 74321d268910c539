package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/arming"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/clock"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/derive"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/holds"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/intake"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/logs"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/metrics"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/notify"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/oncall"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/partition"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/releaserows"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/kubernetes"
	"github.com/bakewatch/bakewatch/integrations/nats"
	prom "github.com/bakewatch/bakewatch/integrations/prometheus"
	"github.com/bakewatch/bakewatch/integrations/prometheus/embedded"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/integrations/web/dashboard"
	"github.com/bakewatch/bakewatch/internal/outage"
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/internal/week/weekcache"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// Config configures a Daemon.
type Config struct {
	DaemonConfigFilePath string // from which DaemonConfigAtStart was loaded
	DaemonConfigAtStart  *configs.DaemonConfig
	ComponentCatalog     configs.ComponentCatalog
	ReplicaName          string // in the journal; default: host and process ID
	PodName              string // in Kubernetes; empty elsewhere
	Log                  *slog.Logger
	// LeaseTiming is zero except in tests.
	LeaseTiming nats.LeaseTiming
	// DiscoveryInterval is zero except in the demo.
	DiscoveryInterval time.Duration
	// WrapJournal lets tests stop the process before or after an entry is appended.
	WrapJournal func(watcher.Journal) watcher.Journal
	// WrapSampler lets the demo add simulated services.
	WrapSampler func(rules.Sampler) rules.Sampler
	// WrapWeek does the same for the plots on their pages.
	WrapWeek func(weekcache.FetchFunc) weekcache.FetchFunc
}

// Daemon is one replica of Bakewatch with its connections.
type Daemon struct {
	cfg                       Config
	metrics                   *metrics.Metrics
	clock                     *clock.Steady
	settings                  *settings.Current
	natsConn                  *nats.Conn
	factStore                 *nats.FactStore
	journal                   *nats.Journal
	lease                     *nats.Lease
	prometheusSampler         *prom.Sampler
	embeddedPrometheusServers []*embedded.Server
	webServer                 *web.Server
	cleanups                  []func()

	loader         *settings.Loader
	partition      *partition.Member
	intake         *intake.Receiver
	preparations   *intake.Preparations
	refusals       *intake.Refusals
	refusalNews    *notify.RefusalReporter
	sender         *notify.Sender
	onCallTracker  *oncall.Tracker
	rollbackSwitch *arming.Switch
	clockFollower  *clock.Follower
	holds          *holds.Keeper
	role           *role
	health         *health
	identities     *identities
	callbacks      *callbacks
	pages          *pages
	rows           *releaserows.Keeper
	renames        atomic.Pointer[renameKeeper] // nil on a standby
	hasBeenActive  chan struct{}                // gets a value then, if it has room
}

// maxShutdownDelayByRollback is how long a running rollback may delay the shutdown.
const maxShutdownDelayByRollback = 6 * time.Second

// OpenDaemon connects to NATS, loads the plans and opens all ports. Run does the rest.
func OpenDaemon(ctx context.Context, cfg Config) (*Daemon, error) {
	cfg.Log = outage.NewLogger(cfg.Log, nil)
	panics.LogTo(cfg.Log)
	d := &Daemon{cfg: cfg, clock: clock.New(), metrics: metrics.New(), settings: &settings.Current{AtStart: cfg.DaemonConfigAtStart}, hasBeenActive: make(chan struct{}, 1)}
	if err := d.open(ctx); err != nil {
		d.runCleanups()
		return nil, err
	}
	return d, nil
}

func (d *Daemon) open(ctx context.Context) error {
	if err := d.startProfiling(ctx); err != nil {
		return err
	}
	if err := d.startOrConnectToNATS(ctx); err != nil {
		return err
	}
	d.wire()
	for _, step := range []func(context.Context) error{
		d.health.createRetentionMonitor,
		d.partition.Join, d.createRollbackSwitch, d.loadPlans, d.createSamplerAndStartEmbeddedPrometheus, d.clockFollower.SetIfFarOff, d.identities.createIdentityProvider, d.openWebServer,
	} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// startProfiling comes first, so that a slow start can be profiled too.
func (d *Daemon) startProfiling(ctx context.Context) error {
	address := d.cfg.DaemonConfigAtStart.HTTP.ProfilingAddress
	if address == "" {
		return nil
	}
	server, err := startProfilingServer(ctx, address, d.newDoorConfig())
	if err != nil {
		return err
	}
	d.cleanups = append(d.cleanups, server.Close)
	d.cfg.Log.Info("serving profiles", "url", "http://"+server.Address+"/debug/pprof/")
	return nil
}

// wire creates the parts that only need NATS and each other. It starts nothing.
func (d *Daemon) wire() {
	conn, facts, log := d.natsConn, d.factStore, d.cfg.Log
	d.role = &role{natsConn: conn, replicaName: d.cfg.ReplicaName, timing: d.cfg.LeaseTiming}
	d.partition = &partition.Member{Name: d.cfg.DaemonConfigAtStart.PartitionName(), Settings: d.settings, Conn: conn, Journal: d.journal, Log: log}
	d.identities = &identities{settings: d.settings, factStore: facts, role: d.role, log: log}
	d.callbacks = &callbacks{settings: d.settings, metrics: d.metrics, log: log}
	d.intake = &intake.Receiver{Inventory: cluster.NewInventory(d.clock.Now, log), Settings: d.settings, Partition: d.partition, Conn: conn, Facts: facts, Clock: d.clock, Metrics: d.metrics, Log: log, UnverifiedLetters: rate.NewLimiter(1, 100)}
	d.intake.Deriver = &derive.Deriver{Catalog: d.cfg.ComponentCatalog, Store: facts, Now: d.clock.Now, Log: log}
	d.sender = &notify.Sender{Settings: d.settings, Partition: d.partition, Conn: conn, Journal: d.journal, LinkSigner: d.identities.newLinkSigner, Clock: d.clock, Metrics: d.metrics, Log: log}
	d.sender.Alerts.Store = notify.AlertStore{Facts: facts}
	d.sender.Logs = &logs.Job{
		Config:         func() *configs.DaemonConfig { return d.settings.Load().DaemonConfig },
		ListContainers: d.intake.Inventory.ListContainers, FollowUp: d.sender.SendLogErrors, Now: d.clock.Now, Log: log,
	}
	d.refusalNews = &notify.RefusalReporter{Sender: d.sender}
	d.refusals = &intake.Refusals{Receiver: d.intake, OnNew: d.reportRefusals}
	d.holds = &holds.Keeper{Facts: facts, Journal: d.journal, Partition: d.partition.Name, FindExecutor: d.findExecutor, Send: d.sender.SendToChats, Log: log}
	d.onCallTracker = oncall.New(d.settings, d.metrics.FailingSchedules, log)
	d.clockFollower = &clock.Follower{Clock: d.clock, Jump: d.role.stepClock, Log: log}
	d.health = &health{settings: d.settings, natsConn: conn, store: d.newStoreMonitor(), journal: d.journal, partition: d.partition, role: d.role, failingSources: &d.intake.FailingSources}
	d.health.registerStateGauges(d.metrics.Registry)
}

// reportRefusals leaves the chats to the active replica.
func (d *Daemon) reportRefusals(newest []nats.DeadLetter, count int) {
	if d.role.isActive.Load() {
		d.refusalNews.Add(newest, count)
	}
}

func (d *Daemon) startOrConnectToNATS(ctx context.Context) error {
	n := d.cfg.DaemonConfigAtStart.NATS
	cfg := nats.Config{
		ReplicaName: d.cfg.ReplicaName, Partition: d.cfg.DaemonConfigAtStart.PartitionName(), ExistingEventStream: n.DeploymentStreamName, CreateStreams: n.CreateStreams, ReplicasOfNewStreams: n.ReplicasOfNewStreams, Log: d.cfg.Log,
		EventSubjects:      d.EventSubjects(),
		ExternalServerURLs: n.ExternalServerURLs, CredsFile: n.CredsFile, NKeyFile: n.NKeyFile, Login: n.NATSLogin,
		JetStreamDomain: n.JetStreamDomain, MaxStreamBytes: int64(n.MaxStreamBytes), Retention: time.Duration(n.Retention),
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
	d.cleanups = append(d.cleanups, func() {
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
	d.rollbackSwitch = arming.New(d.factStore, d.cfg.DaemonConfigAtStart.RollbackDisarmFilePath(), d.clock, d.settings, d.cfg.Log)
	if err := d.rollbackSwitch.Refresh(ctx); err != nil {
		return fmt.Errorf("read whether rollbacks are disarmed: %w", err)
	}
	return nil
}

func (d *Daemon) loadPlans(ctx context.Context) error {
	d.loader = &settings.Loader{
		Settings: d.settings, File: d.cfg.DaemonConfigFilePath, Catalog: d.cfg.ComponentCatalog, Conn: d.natsConn, Facts: d.factStore, Claims: d.partition.Claims, Metrics: d.metrics, Log: d.cfg.Log,
		Deriver: d.intake.Deriver, OpenWatches: d.listOpenWatches,
		OnReload: func(ctx context.Context, before, now configs.LoadedConfig) {
			if renamed := d.renames.Load(); renamed != nil {
				_ = renamed.Update(ctx) // before the reload is answered; its task tries again, and logs an error
			}
			d.onCallTracker.PollAll()
			d.sender.ReportBrokenPlans(ctx, before, now)
		},
	}
	return d.loader.Open(ctx)
}

func (d *Daemon) listOpenWatches() (watches []*watcher.Watch, areKnown bool) {
	owner := d.role.owner.Load()
	if owner == nil {
		return nil, false
	}
	for lane := range owner.AllLanes {
		if lane.OpenWatch != nil && !d.partition.IsForeign(lane.ID) {
			watches = append(watches, lane.OpenWatch)
		}
	}
	return watches, true
}

// ReloadConfig reads the daemon's file and the plans again, and returns what it didn't apply.
func (d *Daemon) ReloadConfig(ctx context.Context) error { return d.loader.Reload(ctx) }

func (d *Daemon) openWebServer(ctx context.Context) (err error) {
	d.pages = &pages{
		settings: d.settings, configFile: d.cfg.DaemonConfigFilePath, catalog: d.cfg.ComponentCatalog, embeddedCount: len(d.embeddedPrometheusServers),
		journal: d.journal, history: dashboard.NewHistory(d.clock.Now()), partition: d.partition, role: d.role, clock: d.clock, logs: d.sender.Logs,
		weeks: d.newWeekCache(), byPods: d.newPodSampler(), refusals: d.refusals,
	}
	d.rows = &releaserows.Keeper{
		Conn: d.natsConn, Journal: d.journal, Facts: d.factStore, History: d.pages.history, Belongs: d.partition.BelongsInHistory, IsActive: d.role.isActive.Load, Log: d.cfg.Log,
	}
	d.preparations = &intake.Preparations{Receiver: d.intake, OnCall: d.onCallTracker, ActiveOwner: d.role.ownerIfActiveReplica}
	d.webServer, err = web.NewListeningServer(ctx, d.newWebConfig())
	return err
}

// HTTPAddress returns the host and port of the HTTP server.
func (d *Daemon) HTTPAddress() string { return d.webServer.Addr() }

// EventSubjects returns those on which it listens for deployments.
func (d *Daemon) EventSubjects() []string {
	return append(nats.DefaultEventSubjects(), d.cfg.DaemonConfigAtStart.Events.Subjects()...)
}

// NATSConn returns the connection to NATS.
func (d *Daemon) NATSConn() *nats.Conn { return d.natsConn }

// Journal returns the journal.
func (d *Daemon) Journal() *nats.Journal { return d.journal }

// MetricsRegistry returns the daemon's own metrics.
func (d *Daemon) MetricsRegistry() *prometheus.Registry { return d.metrics.Registry }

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
	context.AfterFunc(ctx, func() { d.health.isStopping.Store(true) })

	beside := newTaskGroup(serving)
	beside.startTask("HTTP", d.webServer.Run)
	beside.startTask("NATS", d.health.watchStore)
	beside.startTask("flow", func(ctx context.Context) error { d.natsConn.MonitorFlow(ctx); return nil })
	beside.startTask("retention", func(ctx context.Context) error { return d.health.retention.Run(ctx, d.role.isActive.Load) })
	beside.startTask("alerts", d.sender.RepeatAlerts)
	beside.startTask("problems", func(ctx context.Context) error { return d.sender.ReportProblems(ctx, d.health.findJournalProblems) })
	beside.startTask("plans", d.loader.Watcher.Run)
	beside.startTask("reloads", func(ctx context.Context) error {
		return d.sender.ReportUnapplied(ctx, d.cfg.ReplicaName, d.loader.ListUnapplied)
	})
	beside.startTask("refused events", d.refusals.Run)
	beside.startTask("news of refusals", d.refusalNews.Run)
	beside.startTask("workloads", d.intake.Deriver.Run)
	beside.startTask("switches", d.rollbackSwitch.Run)
	beside.startTask("clock", d.clockFollower.Run)
	beside.startTask("schedules", d.onCallTracker.Run)
	beside.startTask("history", d.keepHistory)
	beside.startTask("weeks", d.pages.weeks.Run)
	beside.startTask("logins", d.identities.waitForIdentityProvider)
	for _, s := range d.embeddedPrometheusServers {
		beside.startTask("Prometheus", s.RunScraping)
	}
	if d.partition.Claims != nil {
		beside.startTask("claims", d.partition.Claims.FollowClaims)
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
		return errors.Join(err, beside.Wait())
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
	return errors.Join(err, beside.Wait())
}

// maxHistoryDelay is how long a standby's pages wait. An active replica has usually loaded its lanes by then.
const maxHistoryDelay = 5 * time.Second

// keepHistory lets the lanes load first, because protection must not wait for the past.
func (d *Daemon) keepHistory(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case <-d.hasBeenActive:
	case <-time.After(maxHistoryDelay):
	}
	return d.rows.Run(ctx)
}

// keepActivePodLabelCurrent shows Kubernetes whether this replica can answer people.
func (d *Daemon) keepActivePodLabelCurrent(ctx context.Context) error {
	cluster, err := new(kubernetes.ConnectionOptions).Connect()
	if err != nil {
		return fmt.Errorf("label the pod %s: %w", d.cfg.PodName, err)
	}
	cluster.KeepActivePodLabelCurrent(ctx, d.cfg.PodName, func() bool { return d.role.owner.Load() != nil }, d.cfg.Log)
	return nil
}
