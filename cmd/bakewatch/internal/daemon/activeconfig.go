package daemon

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/readyprobe"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/kubernetes"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/integrations/pagerduty"
	"github.com/bakewatch/bakewatch/rules"
)

// activeConfig is the current configuration: the plans, and the clients of the services that the
// daemon's file names.
type activeConfig struct {
	loadedConfig            configs.LoadedConfig
	executorFactories       map[string]actions.ExecutorFactory
	notifiersByChannel      map[string]actions.Notifier
	onCallScheduleClients   map[string]*pagerduty.ScheduleClient // by the NAME of [schedule.NAME]
	pagerDutyWebhookSecrets []outbound.Secret                    // of PagerDuty
	secretsBySource         map[string]*sourceSecret             // by the NAME of [events.NAME]
	clustersBySource        map[string]*kubernetes.Connection    // likewise
	claims                  *nats.ClaimRegistry                  // nil without partitions
	readyProber             readyprobe.Prober
	replacedCh              chan struct{} // closed when another configuration is active
}

// contextUntilReplaced returns a context that also ends when another configuration is active.
func (f *activeConfig) contextUntilReplaced(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		select {
		case <-f.replacedCh:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// activatePlansAndCreateFileWatcher activates the plans and starts watching their files.
func (d *Daemon) activatePlansAndCreateFileWatcher(ctx context.Context) error {
	kept := lastGoodPlanStore{d.factStore}
	set := configs.LoadPlansOrLastGoodAndStoreNew(ctx, d.cfg.DaemonConfigAtStart, d.cfg.ComponentCatalog, configs.LoadedConfig{}, kept)
	d.logProblemsAndUpdatePlanMetrics(set) // before newActiveConfig, whose error may follow from these problems
	tools, err := d.newActiveConfig(set)
	if err != nil {
		return err
	}
	d.activeConfig.Store(tools)
	d.onCallTracker = newOnCallTracker(d)
	d.configWatcher, err = configs.NewConfigWatcher(configs.ConfigWatcher{
		DaemonConfigFilePath: d.cfg.DaemonConfigFilePath, ComponentCatalog: d.cfg.ComponentCatalog, InitialConfig: set, LastGoodPlanStore: kept, Log: d.cfg.Log,
		OnChange: func(set configs.LoadedConfig) { d.activateConfig(ctx, set) },
	})
	return err
}

// ReloadConfig reads the daemon's file and the plans again. It returns the problems in them. Valid
// files are used in any case.
func (d *Daemon) ReloadConfig(ctx context.Context) error {
	set, err := d.configWatcher.Reload(ctx)
	if err != nil {
		return err
	}
	if set.Problems.HasErrors() {
		return set.Problems
	}
	return d.checkSubjectsAreReceived(set.DaemonConfig)
}

// activateConfig activates another configuration. Open watches keep their plan. Changes to NATS,
// Prometheus and HTTP need a restart.
func (d *Daemon) activateConfig(ctx context.Context, set configs.LoadedConfig) {
	tools, err := d.newActiveConfig(set)
	if err != nil {
		d.cfg.Log.Error("reload failed: keeping the previous executors, channels and schedules", "err", err)
		before := d.activeConfig.Load()
		tools = &activeConfig{loadedConfig: set, claims: d.claims, executorFactories: before.executorFactories, notifiersByChannel: before.notifiersByChannel, onCallScheduleClients: before.onCallScheduleClients, pagerDutyWebhookSecrets: before.pagerDutyWebhookSecrets, secretsBySource: tools.secretsBySource, clustersBySource: tools.clustersBySource, replacedCh: make(chan struct{})}
	}
	before := d.activeConfig.Swap(tools)
	close(before.replacedCh)
	if err := d.checkSubjectsAreReceived(set.DaemonConfig); err != nil {
		d.cfg.Log.Error("restart needed", "err", err)
	}
	d.onCallTracker.requestImmediatePollOfAll()
	d.logProblemsAndUpdatePlanMetrics(set)
	d.notifyOfNewlyBrokenPlans(ctx, before.loadedConfig, set)
}

func (d *Daemon) newActiveConfig(set configs.LoadedConfig) (*activeConfig, error) {
	f := &activeConfig{loadedConfig: set, claims: d.claims, executorFactories: map[string]actions.ExecutorFactory{}, notifiersByChannel: map[string]actions.Notifier{}, onCallScheduleClients: map[string]*pagerduty.ScheduleClient{}, replacedCh: make(chan struct{})}
	var problems []error
	for name, tool := range set.DaemonConfig.Executors {
		options, ok := tool.Options.(actions.ExecutorOptions)
		if !ok {
			problems = append(problems, fmt.Errorf("[executor.%s]: %s is not an executor", name, tool.Kind.Name))
			continue
		}
		if onNATS, ok := options.(*nats.ExecutorOptions); ok {
			options = onNATS.WithDaemonServer(d.natsConn)
		}
		binder, err := options.BuildExecutorFactory(name, d.cfg.Log)
		if err != nil {
			problems = append(problems, fmt.Errorf("[executor.%s]: %w", name, err))
		}
		f.executorFactories[name] = binder
	}
	for name, tool := range set.DaemonConfig.Channels {
		notifier, err := NewChannelNotifier(name, tool, d.cfg.Log)
		if err != nil {
			problems = append(problems, err)
		}
		f.notifiersByChannel[name] = notifier
		d.metrics.startMessageCountersAtZero(name)
	}
	problems = append(problems, f.addPagerDutyClientsAndSecrets(set.DaemonConfig)...)
	problems = append(problems, f.readSourceSecrets(d.cfg.DaemonConfigAtStart.ClusterName)...)
	problems = append(problems, f.connectToClusters()...)
	return f, errors.Join(problems...)
}

func (f *activeConfig) addPagerDutyClientsAndSecrets(file *configs.DaemonConfig) (problems []error) {
	for name, tool := range file.Channels {
		options, ok := tool.Options.(*pagerduty.Options)
		if !ok {
			continue
		}
		secret, err := options.ReadWebhookSecret()
		switch {
		case err != nil:
			problems = append(problems, fmt.Errorf("[channel.%s]: %w", name, err))
		case !secret.IsZero():
			f.pagerDutyWebhookSecrets = append(f.pagerDutyWebhookSecrets, secret)
		}
	}
	for service, options := range file.OnCallProviderOptionsByName {
		kind, ok := options.(*pagerduty.ScheduleOptions)
		if !ok {
			problems = append(problems, fmt.Errorf("[schedule.%s]: this service has no schedules", service))
			continue
		}
		schedule, err := kind.NewClient()
		if err != nil {
			problems = append(problems, fmt.Errorf("[schedule.%s]: %w", service, err))
			continue
		}
		f.onCallScheduleClients[service] = schedule
	}
	return problems
}

// fetchOnCallUsersOfSchedule returns who is on call in a schedule such as pagerduty:PABC.
func (f *activeConfig) fetchOnCallUsersOfSchedule(ctx context.Context, schedule string) ([]pagerduty.OnCallUser, error) {
	service, id, _ := strings.Cut(schedule, ":")
	asked, known := f.onCallScheduleClients[service]
	if !known {
		return nil, fmt.Errorf("[schedule.%s] was removed", service)
	}
	return asked.FetchOnCallUsers(ctx, id)
}

// NewChannelNotifier returns a channel of the daemon's file, with its template.
func NewChannelNotifier(name string, tool configs.ChannelOrExecutorConfig, log *slog.Logger) (actions.Notifier, error) {
	options, ok := tool.Options.(actions.ChannelOptions)
	if !ok {
		return nil, fmt.Errorf("[channel.%s]: %s is not a channel", name, tool.Kind.Name)
	}
	notifier, err := options.NewNotifier(name, log)
	if err != nil {
		return nil, fmt.Errorf("[channel.%s]: %w", name, err)
	}
	if every, has := tool.CommonChannelOptions.(*actions.CommonChannelOptions); has {
		notifier, err = actions.NewTemplatedNotifier(notifier, every.Template, log.With("channel", name))
	}
	if err != nil {
		return nil, fmt.Errorf("[channel.%s]: %w", name, err)
	}
	return notifier, nil
}

// logProblemsAndUpdatePlanMetrics logs every problem and updates the metrics.
func (d *Daemon) logProblemsAndUpdatePlanMetrics(set configs.LoadedConfig) {
	errs := 0
	for _, p := range set.Problems {
		level := d.cfg.Log.Warn
		if !p.IsWarning {
			errs++
			level = d.cfg.Log.Error
		}
		level("problem in the configuration", problemLogAttrs(p)...)
	}
	d.metrics.plansByStateGauge.WithLabelValues("good").Set(float64(len(set.PlansInForce) - len(set.FilesOnLastGoodPlan)))
	d.metrics.plansByStateGauge.WithLabelValues("stale").Set(float64(len(set.FilesOnLastGoodPlan)))
	level := d.cfg.Log.Info
	if len(set.PlansInForce) == 0 {
		level = d.cfg.Log.Warn // probably a mistake
	}
	level("plans loaded", "plans", len(set.PlansInForce), "stale", len(set.FilesOnLastGoodPlan), "errors", errs, "warnings", len(set.Problems)-errs)
}

func problemLogAttrs(p configs.Problem) []any {
	at := p.File
	if p.Line > 0 {
		at = fmt.Sprintf("%s:%d:%d", p.File, p.Line, p.Column)
	}
	said := []any{"at", at}
	for _, part := range [][2]string{{"where", p.SectionName}, {"what", p.Message}, {"hint", p.Hint}} {
		if part[1] != "" {
			said = append(said, part[0], part[1])
		}
	}
	return said
}

// lastGoodPlanStore keeps the last valid version of every plan in NATS.
type lastGoodPlanStore struct{ factStore *nats.FactStore }

func (l lastGoodPlanStore) Put(ctx context.Context, p rules.Plan) error {
	text, err := json.Marshal(p)
	if err != nil {
		return err
	}
	if stored, err := l.factStore.Get(ctx, nats.FactKindLastGoodPlan, p.File); err == nil && bytes.Equal(stored.Value, text) {
		return nil // every start puts all plans, and each write waits for the disk
	}
	return l.factStore.Put(ctx, nats.FactKindLastGoodPlan, p.File, text)
}

func (l lastGoodPlanStore) Get(ctx context.Context, file string) (p rules.Plan, ok bool, err error) {
	fact, err := l.factStore.Get(ctx, nats.FactKindLastGoodPlan, file)
	switch {
	case errors.Is(err, nats.ErrFactNotFound):
		return p, false, nil
	case err != nil:
		return p, false, err
	}
	err = json.Unmarshal(fact.Value, &p)
	return p, err == nil, err
}
