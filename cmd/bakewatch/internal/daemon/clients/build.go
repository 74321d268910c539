package clients

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/logsource"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/kubernetes"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/oidc"
	"github.com/bakewatch/bakewatch/integrations/pagerduty"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/internal/commitstatus"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// Builder has what clients need from the daemon. Outside it, Log is enough.
type Builder struct {
	Log           *slog.Logger
	Conn          *nats.Conn
	ConfigMaps    kubernetes.ConfigMapStore
	ListNeighbors func(environment string) []proposal.Neighbor
}

// Build tries every section, whatever becomes of the others.
func (b Builder) Build(file *configs.DaemonConfig) Set {
	set := Set{}
	for section, build := range b.listSections(file) {
		set[section] = build()
	}
	return set
}

func (b Builder) listSections(file *configs.DaemonConfig) map[Section]func() Client {
	all := map[Section]func() Client{}
	missing := file.MissingLocalRequirementWarnings()
	for name, tool := range file.Executors {
		all[Section{Executor, name}] = func() Client { return b.buildExecutor(name, tool, missing) }
	}
	for name, tool := range file.Channels {
		all[Section{Channel, name}] = func() Client { return b.buildChannel(name, tool) }
	}
	for name, options := range file.OnCallProviderOptionsByName {
		all[Section{Schedule, name}] = func() Client { return buildSchedule(options) }
	}
	for _, source := range file.Events.Sources {
		all[Section{Events, source.Name}] = func() Client { return readEventSecret(source) }
	}
	for _, source := range file.Events.ClusterSources {
		all[Section{Events, source.Name}] = func() Client { return buildCluster(source) }
	}
	for name, server := range file.PrometheusServers {
		all[Section{Prometheus, name}] = func() Client { return tryPrometheus(name, server) }
	}
	for _, source := range file.LogSources {
		all[Section{Logs, source.Name}] = func() Client { return tryLogStore(source) }
	}
	if file.HTTP.WebConfigFile != "" {
		all[Section{HTTP, "web_config_file"}] = func() Client { return tryWebConfig(file.HTTP.WebConfigFile) }
	}
	if options, ok := file.OIDCOptions.(*oidc.Options); ok {
		all[Section{HTTP, "oidc"}] = func() Client { return tryOIDC(options) }
	}
	return all
}

func (b Builder) buildExecutor(name string, tool configs.ChannelOrExecutorConfig, missing configs.Problems) Client {
	options, ok := tool.Options.(actions.ExecutorOptions)
	if !ok {
		return Client{Err: fmt.Errorf("%s is not an executor", tool.Kind.Name)}
	}
	if onNATS, ok := options.(*nats.ExecutorOptions); ok && b.Conn != nil {
		options = onNATS.WithDaemonServer(b.Conn)
	}
	factory, err := options.BuildExecutorFactory(name, b.Log)
	if _, isCluster := options.(*kubernetes.Options); isCluster && err != nil {
		err = hostError{err}
	}
	if err != nil {
		return Client{Err: err}
	}
	kubernetes.UseConfigMapStore(factory, b.ConfigMaps)
	if inGit, ok := factory.(proposal.NeighborAware); ok {
		inGit.UseNeighbors(b.ListNeighbors)
	}
	for _, p := range missing {
		if p.SectionName == fmt.Sprintf("executor %q", name) && phrase.IsAboutCommand(p.Message) {
			return Client{Executor: factory, Err: hostError{errors.New(p.Message)}, Limitation: "its rollbacks fail"}
		}
	}
	return Client{Executor: factory}
}

func (b Builder) buildChannel(name string, tool configs.ChannelOrExecutorConfig) (c Client) {
	if options, ok := tool.Options.(commitstatus.Options); ok {
		c.Statuses, c.Err = options.NewChannel()
		return c
	}
	c.Notifier, c.Err = NewNotifier(name, tool, b.Log)
	if options, ok := tool.Options.(*pagerduty.Options); ok && c.Err == nil {
		c.WebhookSecret, c.Err = options.ReadWebhookSecret()
	}
	return c
}

// NewNotifier returns a channel of the daemon's file, with its template.
func NewNotifier(name string, tool configs.ChannelOrExecutorConfig, log *slog.Logger) (actions.Notifier, error) {
	options, ok := tool.Options.(actions.ChannelOptions)
	if !ok {
		return nil, fmt.Errorf("%s is not a channel", tool.Kind.Name)
	}
	notifier, err := options.NewNotifier(name, log)
	if common, has := tool.CommonChannelOptions.(*actions.CommonChannelOptions); has && err == nil {
		return actions.NewTemplatedNotifier(notifier, common.Template, log.With("channel", name))
	}
	return notifier, err
}

func buildSchedule(options rules.ComponentOptions) Client {
	provider, ok := options.(*pagerduty.ScheduleOptions)
	if !ok {
		return Client{Err: errors.New("this service has no schedules")}
	}
	schedule, err := provider.NewClient()
	return Client{Schedule: schedule, Err: err}
}

func readEventSecret(source *eventsource.Source) Client {
	secret, err := web.ReadEventSecret(source)
	switch {
	case err != nil && secret.IsZero():
		return Client{Err: err, Limitation: "it refuses all requests"}
	case err != nil && !errors.Is(err, fs.ErrNotExist): // deleting the old secret's file ends a rotation
		return Client{EventSecret: secret, Err: err, Limitation: "it refuses the old secret"}
	}
	return Client{EventSecret: secret}
}

// tryLogStore keeps no client: each read makes its own.
func tryLogStore(source *configs.LogSource) Client {
	if _, err := logsource.NewStore(source); err != nil {
		return Client{Err: err, Limitation: "its logs aren't read"}
	}
	return Client{}
}

func buildCluster(source *eventsource.Source) Client {
	options := kubernetes.ConnectionOptions{Kubeconfig: source.Kubeconfig, Context: source.Context}
	cluster, err := options.Connect()
	if err != nil {
		return Client{Err: hostError{err}}
	}
	return Client{Cluster: cluster}
}
