package settings

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/readyprobe"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/clients"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/derive"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/metrics"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/kubernetes"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/commitstatus"
	"github.com/bakewatch/bakewatch/watcher"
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
	// OpenWatches returns false on a standby.
	OpenWatches func() (watches []*watcher.Watch, areKnown bool)
	Watcher     *configs.ConfigWatcher // set by Open

	atStart, running revision // after Open, only Watcher uses them
}

// Open activates the plans and starts watching their files.
func (l *Loader) Open(ctx context.Context) (err error) {
	file := l.Settings.AtStart
	first := newRevision(file, l.newBuilder().Build(file))
	if err := first.clients.CheckStart(); err != nil { // before a plan that can't work becomes the last good one
		l.logProblems(file.MissingLocalRequirementWarnings())
		return err
	}
	for _, section := range first.failed {
		first.report(section.String(), first.clients[section].Limitation, first.clients.DescribeFailure(file, section))
	}
	l.atStart, l.running = first, first
	set := l.loadPlans(ctx, configs.LoadedConfig{})
	l.publish(l.newSnapshot(set, nil))
	l.logProblemsAndUpdatePlanMetrics(set)
	l.logUnapplied()
	l.Metrics.Registry.MustRegister(unappliedCollector(l.ListUnapplied))
	if err := l.Deriver.Restore(ctx); err != nil {
		return fmt.Errorf("read the workloads: %w", err)
	}
	l.Watcher, err = configs.NewConfigWatcher(configs.ConfigWatcher{
		DaemonConfigFilePath: l.File, InitialConfig: set, Log: l.Log, Load: l.load, ShouldRetry: l.haveFailuresChanged,
		OnChange: func(set configs.LoadedConfig) { l.activate(ctx, set) },
	})
	return err
}

// Reload reads the daemon's file and the plans again, and applies all that it can. It returns the rest as an UnappliedError.
func (l *Loader) Reload(ctx context.Context) error {
	if _, err := l.Watcher.Reload(ctx); err != nil {
		return err
	}
	if unapplied := l.ListUnapplied(); len(unapplied) > 0 {
		return UnappliedError(unapplied)
	}
	return nil
}

func (l *Loader) newBuilder() clients.Builder {
	return clients.Builder{Log: l.Log, Conn: l.Conn, ConfigMaps: ConfigMapStore{l.Facts}, ListNeighbors: l.Settings.listNeighbors}
}

// LoadDaemonConfigWithinPlanLimit also takes a file for invalid if it names too many plans. It reads none of them.
func LoadDaemonConfigWithinPlanLimit(file string, c configs.ComponentCatalog) (*configs.DaemonConfig, configs.Problems) {
	d, problems := configs.LoadDaemonConfig(file, c)
	if d == nil {
		return nil, problems
	}
	if _, refusal := configs.LoadAndCheckPlanFiles(nil, d, c); refusal.HasErrors() {
		return nil, refusal
	}
	return d, problems
}

// load is the first half of every reload, whether a request, a signal or a changed file began it.
func (l *Loader) load(ctx context.Context, before configs.LoadedConfig) configs.LoadedConfig {
	v := reviser{catalog: l.Catalog, builder: l.newBuilder(), atStart: l.atStart, running: l.running, plans: before.PlansInForce}
	written, problems := LoadDaemonConfigWithinPlanLimit(l.File, l.Catalog)
	if written == nil {
		l.running = v.keepPrevious(problems.WithoutWarnings().String())
	} else {
		l.running = v.revise(written)
	}
	for _, u := range l.running.unapplied { // for the dashboard
		problems = append(problems, configs.Problem{File: l.File, Message: u.String(), IsWarning: true})
	}
	set := l.loadPlans(ctx, before)
	set.Problems = append(set.Problems, problems...).SortedWithoutDuplicates()
	return set
}

func (l *Loader) loadPlans(ctx context.Context, before configs.LoadedConfig) configs.LoadedConfig {
	set := configs.LoadPlansOrLastGoodAndStoreNew(ctx, l.running.file, l.Catalog, before, lastGoodPlanStore{l.Facts})
	set.Problems = l.running.explainMissing(set.Problems)
	return set
}

// haveFailuresChanged lets a section apply by itself once its secret or script has arrived.
func (l *Loader) haveFailuresChanged() bool {
	return len(l.running.failed) > 0 && !slices.Equal(l.running.failed, l.newBuilder().Build(l.running.tried).ListFailed())
}

// activate is the second half of a reload. Open watches keep their plan.
func (l *Loader) activate(ctx context.Context, set configs.LoadedConfig) {
	before := l.Settings.Load()
	l.publish(l.newSnapshot(set, l.retire(before, l.running.clients)))
	close(before.Replaced)
	l.logProblemsAndUpdatePlanMetrics(set)
	l.logUnapplied()
	l.OnReload(ctx, before.Files, set)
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

func (l *Loader) newSnapshot(set configs.LoadedConfig, retired clients.Set) *Snapshot {
	f := &Snapshot{
		LoadedConfig: set, Claims: l.Claims, Replaced: make(chan struct{}),
		clients: l.running.clients, retired: retired, unapplied: slices.Concat(l.running.unapplied, listBrokenFiles(set)),
		Executors: map[string]actions.ExecutorFactory{}, Notifiers: map[string]actions.Notifier{}, Secrets: map[string]*sourceSecret{}, Clusters: map[string]*kubernetes.Connection{},
		StatusChannels: map[string]commitstatus.Channel{},
	}
	all := maps.Clone(f.clients)
	maps.Copy(all, retired)
	for section, c := range all {
		switch name := section.Name; {
		case c.Executor != nil:
			f.Executors[name] = c.Executor
		case c.Notifier != nil:
			f.Notifiers[name] = c.Notifier
			l.Metrics.AddChannel(name)
		case f.clients[section].Statuses != nil: // a removed one must publish nothing more
			f.StatusChannels[name] = c.Statuses
			l.Metrics.AddStatusChannel(name)
		case c.Cluster != nil:
			f.Clusters[name] = c.Cluster
		case !c.EventSecret.IsZero():
			f.Secrets[name] = newSourceSecret(c.EventSecret, name, l.Settings.AtStart.ClusterName)
		}
		if !c.WebhookSecret.IsZero() {
			f.PagerDutySecrets = append(f.PagerDutySecrets, c.WebhookSecret)
		}
	}
	return f
}

// NewChannelNotifier returns a single channel of the daemon's file, for commands.
func NewChannelNotifier(name string, tool configs.ChannelOrExecutorConfig, log *slog.Logger) (actions.Notifier, error) {
	notifier, err := clients.NewNotifier(name, tool, log)
	if err != nil {
		return nil, fmt.Errorf("[channel.%s]: %w", name, err)
	}
	return notifier, nil
}

func (l *Loader) logUnapplied() {
	for _, u := range l.ListUnapplied() {
		l.Log.Warn("not applied as written", "name", u.Name, "consequence", u.Consequence, "cause", u.Cause)
	}
}

func (l *Loader) logProblems(problems configs.Problems) {
	for _, p := range problems {
		level := l.Log.Error
		if p.IsWarning {
			level = l.Log.Warn
		}
		level("problem in the configuration", ProblemLogAttrs(p)...)
	}
}

// logProblemsAndUpdatePlanMetrics logs every problem and updates the metrics.
func (l *Loader) logProblemsAndUpdatePlanMetrics(set configs.LoadedConfig) {
	l.logProblems(set.Problems)
	errs := len(set.Problems.WithoutWarnings())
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
