package settings

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/cluster/derive"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/metrics"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/readyprobe"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/kubernetes"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/pagerduty"
	"github.com/bakewatch/bakewatch/rules"
)

// Loader fills Settings from the files.
type Loader struct {
	Settings *Current
	File     string
	Catalog  configs.ComponentCatalog
	Conn     *nats.Conn
	Facts    *nats.FactStore
	Claims   *nats.ClaimRegistry // nil without partitions
	Deriver  *derive.Deriver
	Metrics  *metrics.Metrics
	Log      *slog.Logger
	OnReload func(ctx context.Context, before, now configs.LoadedConfig)
	Watcher  *configs.ConfigWatcher // set by Open
}

// Open activates the plans and starts watching their files.
func (l *Loader) Open(ctx context.Context) error {
	kept := lastGoodPlanStore{l.Facts}
	set := configs.LoadPlansOrLastGoodAndStoreNew(ctx, l.Settings.AtStart, l.Catalog, configs.LoadedConfig{}, kept)
	l.logProblemsAndUpdatePlanMetrics(set) // before newSnapshot, whose error may follow from these problems
	tools, err := l.newSnapshot(set)
	if err != nil {
		return err
	}
	l.publish(tools)
	if err := l.Deriver.Restore(ctx); err != nil {
		return fmt.Errorf("read the workloads: %w", err)
	}
	l.Watcher, err = configs.NewConfigWatcher(configs.ConfigWatcher{
		DaemonConfigFilePath: l.File, ComponentCatalog: l.Catalog, InitialConfig: set, LastGoodPlanStore: kept, Log: l.Log,
		OnChange: func(set configs.LoadedConfig) { l.activate(ctx, set) },
	})
	return err
}

// Reload reads the daemon's file and the plans again. It returns the problems in them. Valid
// files are used in any case.
func (l *Loader) Reload(ctx context.Context) error {
	set, err := l.Watcher.Reload(ctx)
	if err != nil {
		return err
	}
	if set.Problems.HasErrors() {
		return set.Problems
	}
	return l.checkSubjectsAreReceived(set.DaemonConfig)
}

// activate activates another configuration. Open watches keep their plan. Changes to NATS,
// Prometheus and HTTP need a restart.
func (l *Loader) activate(ctx context.Context, set configs.LoadedConfig) {
	tools, err := l.newSnapshot(set)
	if err != nil {
		l.Log.Error("reload failed: keeping the previous executors, channels and schedules", "err", err)
		before := l.Settings.Load()
		tools = &Snapshot{LoadedConfig: set, Claims: l.Claims, Executors: before.Executors, Notifiers: before.Notifiers, schedules: before.schedules, PagerDutySecrets: before.PagerDutySecrets, Secrets: tools.Secrets, Clusters: tools.Clusters, Replaced: make(chan struct{})}
	}
	before := l.Settings.Load()
	l.publish(tools)
	close(before.Replaced)
	if err := l.checkSubjectsAreReceived(set.DaemonConfig); err != nil {
		l.Log.Error("restart needed", "err", err)
	}
	l.logProblemsAndUpdatePlanMetrics(set)
	l.OnReload(ctx, before.LoadedConfig, set)
}

// publish puts the files in force together with the derived plans, now and whenever those change.
func (l *Loader) publish(files *Snapshot) {
	files.Files, files.Prober = files.LoadedConfig, &readyprobe.Prober{}
	l.Deriver.Configure(files.Files, func(derived derive.Result) {
		next := *files
		next.LoadedConfig, next.Unprotected = files.WithDerivedPlans(derived.Plans), derived.Unprotected
		next.Problems = slices.Concat(files.Problems, derived.Warnings)
		l.Settings.Store(&next)
		l.Metrics.Plans.WithLabelValues("good").Set(float64(len(next.PlansInForce) - len(next.FilesOnLastGoodPlan)))
	})
}

func (l *Loader) newSnapshot(set configs.LoadedConfig) (*Snapshot, error) {
	f := &Snapshot{LoadedConfig: set, Claims: l.Claims, Executors: map[string]actions.ExecutorFactory{}, Notifiers: map[string]actions.Notifier{}, schedules: map[string]*pagerduty.ScheduleClient{}, Replaced: make(chan struct{})}
	var problems []error
	for name, tool := range set.DaemonConfig.Executors {
		options, ok := tool.Options.(actions.ExecutorOptions)
		if !ok {
			problems = append(problems, fmt.Errorf("[executor.%s]: %s is not an executor", name, tool.Kind.Name))
			continue
		}
		if onNATS, ok := options.(*nats.ExecutorOptions); ok {
			options = onNATS.WithDaemonServer(l.Conn)
		}
		binder, err := options.BuildExecutorFactory(name, l.Log)
		if err != nil {
			problems = append(problems, fmt.Errorf("[executor.%s]: %w", name, err))
		}
		kubernetes.UseConfigMapStore(binder, ConfigMapStore{l.Facts})
		f.Executors[name] = binder
	}
	for name, tool := range set.DaemonConfig.Channels {
		notifier, err := NewChannelNotifier(name, tool, l.Log)
		if err != nil {
			problems = append(problems, err)
		}
		f.Notifiers[name] = notifier
		l.Metrics.AddChannel(name)
	}
	problems = append(problems, f.addPagerDutyClientsAndSecrets(set.DaemonConfig)...)
	problems = append(problems, f.readSourceSecrets(l.Settings.AtStart.ClusterName)...)
	problems = append(problems, f.connectToClusters()...)
	return f, errors.Join(problems...)
}

func (f *Snapshot) addPagerDutyClientsAndSecrets(file *configs.DaemonConfig) (problems []error) {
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
			f.PagerDutySecrets = append(f.PagerDutySecrets, secret)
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
		f.schedules[service] = schedule
	}
	return problems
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
func (l *Loader) logProblemsAndUpdatePlanMetrics(set configs.LoadedConfig) {
	errs := 0
	for _, p := range set.Problems {
		level := l.Log.Warn
		if !p.IsWarning {
			errs++
			level = l.Log.Error
		}
		level("problem in the configuration", ProblemLogAttrs(p)...)
	}
	l.Metrics.Plans.WithLabelValues("stale").Set(float64(len(set.FilesOnLastGoodPlan)))
	level := l.Log.Info
	if len(set.PlansInForce) == 0 && (set.DaemonConfig == nil || !set.DaemonConfig.DerivesPlans("")) {
		level = l.Log.Warn // probably a mistake
	}
	level("plans loaded", "plans", len(set.PlansInForce), "stale", len(set.FilesOnLastGoodPlan), "errors", errs, "warnings", len(set.Problems)-errs)
}

// ProblemLogAttrs says where and what a problem is.
func ProblemLogAttrs(p configs.Problem) []any {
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

// connectToClusters leaves out the clusters whose credentials it can't read.
func (f *Snapshot) connectToClusters() (problems []error) {
	f.Clusters = map[string]*kubernetes.Connection{}
	for _, source := range f.EventCatalog().ClusterSources {
		options := kubernetes.ConnectionOptions{Kubeconfig: source.Kubeconfig, Context: source.Context}
		if cluster, err := options.Connect(); err != nil {
			problems = append(problems, fmt.Errorf("[events.%s]: %w", source.Name, err))
		} else {
			f.Clusters[source.Name] = cluster
		}
	}
	return problems
}

// checkSubjectsAreReceived fails if a reload has added a subject. The stream and its consumer are
// shared by all replicas, so they only change at a start.
func (l *Loader) checkSubjectsAreReceived(reloaded *configs.DaemonConfig) error {
	received := l.Settings.AtStart.Events.Subjects()
	for _, source := range reloaded.Events.Sources {
		if source.Subject != "" && !slices.Contains(received, source.Subject) {
			return fmt.Errorf("[events.%s] has the new subject %s: restart the daemon to receive its events", source.Name, source.Subject)
		}
	}
	return nil
}
