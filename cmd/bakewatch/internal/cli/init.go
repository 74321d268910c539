package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/config"
	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/scaffold"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/survey"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/configs"
	prom "github.com/bakewatch/bakewatch/integrations/prometheus"
	"github.com/bakewatch/bakewatch/rules"
)

// initOptions are the flags of init.
type initOptions struct{ daemonConfigFile, prometheusURL, prometheusName string }

func newInitPlansCommand(p *Program) *cobra.Command {
	var o initOptions
	cmd := &cobra.Command{
		Use:   "init [SERVICE…]",
		Short: "Write a plan for each service that Prometheus has",
		Long: `Ask Prometheus which services there are, how they are instrumented and how their versions differ.
Write a plan for each, and a bakewatch.toml if there is none. The plans only notify. Where no preset
fits, metrics are chosen by their shape, or the plan watches the instances. Applications behind a
proxy get a plan each, and probes of the blackbox exporter go into the plan of their service. The
monitoring's own jobs get a plan only if you name them. Editors complete keys from the files in
schemas/. After an upgrade, delete those files and run init again.

No file is ever overwritten: for a service that has a plan, changes are proposed. Exits 1 if a
service was skipped, or none was found.`,
		Example: `  bakewatch init --prometheus http://prometheus:9090
  bakewatch init checkout payments`,
		RunE: p.toCobraRunFunc(func(cmd *cobra.Command, services []string) error { return p.initPlans(cmd.Context(), o, services) }),
	}
	cmd.Flags().StringVar(&o.prometheusURL, "prometheus", "", "the address of Prometheus, if there is no config file yet")
	o.addFileFlags(cmd)
	return cmd
}

func (o *initOptions) addFileFlags(cmd *cobra.Command) {
	cmd.Flags().StringVarP(&o.daemonConfigFile, "config", "c", DefaultDaemonConfigFile, "the config file")
	cmd.Flags().StringVar(&o.prometheusName, "source", "", "the [prometheus.NAME] to ask, if the config file has several")
}

func (p *Program) initPlans(ctx context.Context, o initOptions, names []string) error {
	address, err := scaffold.ParsePrometheusAddress(o.prometheusURL)
	if err != nil && o.prometheusURL != "" {
		return newUsageError("--prometheus: %w", err)
	}
	folder, newDaemonFile, err := o.openFolder(address)
	if err != nil {
		return err
	}
	services, err := p.surveyServices(ctx, folder, address, names)
	if err != nil {
		return err
	}
	results, err := p.writeInitFiles(folder, newDaemonFile, services)
	if err != nil {
		return err
	}
	if newDaemonFile != "" && address.Password != "" {
		fmt.Fprintf(p.stderr, "It has no password. For the next commands, set %s.\n", scaffold.PasswordVariable)
	}
	if len(results) > 0 {
		err = p.printInitResults(results)
	}
	return cmp.Or(o.requireService(services), err)
}

func (p *Program) writeInitFiles(folder scaffold.Folder, newDaemonFile string, services []survey.Service) ([]scaffold.Result, error) {
	if newDaemonFile != "" {
		if err := scaffold.CreateFile(folder.Daemon.FilePath, newDaemonFile); err != nil {
			return nil, err
		}
		fmt.Fprintf(p.stderr, "Created %s.\n", folder.Daemon.FilePath)
	}
	results := folder.WritePlans(services)
	if err := folder.WriteSchemas(newDaemonFile != "" || hasInitStatus(results, scaffold.StatusCreated)); err != nil {
		fmt.Fprintf(p.stderr, "Editors won't complete keys, because a schema wasn't written: %v\n", err)
	}
	return results, nil
}

func (o *initOptions) requireService(services []survey.Service) error {
	if slices.ContainsFunc(services, func(s survey.Service) bool { return s.NoPlanReason == "" }) {
		return nil
	}
	if slices.ContainsFunc(services, func(s survey.Service) bool { return s.IsSeenByProxy }) {
		return withErrorHint(errors.New("a proxy knows services, but its metrics allow no plan for them"), "the list says what to do for each")
	}
	return withErrorHint(errors.New("this Prometheus has no running service now"), "let it scrape one, or add a [preset.NAME] for pushed metrics to %s, and run this command again", o.daemonConfigFile)
}

// openFolder loads the daemon's file. If there is none, it also returns the text for a new one.
func (o initOptions) openFolder(address scaffold.PrometheusAddress) (f scaffold.Folder, newDaemonFile string, err error) {
	var problems configs.Problems
	switch f.Catalog = NewComponentCatalog(); {
	case fileExists(o.daemonConfigFile):
		f.Daemon, problems = settings.LoadDaemonConfigWithinPlanLimit(o.daemonConfigFile, f.Catalog)
	case address.URL == "":
		return f, "", newUsageError("there is no %s: name your Prometheus with --prometheus URL", o.daemonConfigFile)
	default:
		newDaemonFile = scaffold.RenderDaemonFile(address)
		f.Daemon, problems = configs.ParseDaemonConfig(o.daemonConfigFile, []byte(newDaemonFile), f.Catalog)
	}
	if f.Daemon == nil {
		return f, "", problems
	}
	f.PrometheusName, err = o.choosePrometheus(f.Daemon, address)
	return f, newDaemonFile, err
}

func (o initOptions) choosePrometheus(d *configs.DaemonConfig, address scaffold.PrometheusAddress) (string, error) {
	all := slices.Sorted(maps.Keys(d.PrometheusServers))
	names := slices.DeleteFunc(slices.Clone(all), func(name string) bool {
		return name != cmp.Or(o.prometheusName, name) || address.URL != "" && address.URL != strings.TrimSuffix(d.PrometheusServers[name].URL, "/")
	})
	switch {
	case len(all) == 0:
		return "", newUsageError("%s has no Prometheus to read: add [prometheus.main] with its url", d.FilePath)
	case len(names) == 1:
		return names[0], nil
	case slices.Contains(names, d.PlanDefaults.PrometheusName):
		return d.PlanDefaults.PrometheusName, nil
	case len(names) == 0 && address.URL != "":
		return "", newUsageError("%s has no such Prometheus: leave out the address to use the file's, or add it there", d.FilePath)
	}
	return "", newUsageError("choose a Prometheus of %s with --source: %s", d.FilePath, rules.JoinOr(all))
}

func (p *Program) surveyServices(ctx context.Context, f scaffold.Folder, address scaffold.PrometheusAddress, names []string) ([]survey.Service, error) {
	server := f.Daemon.PrometheusServers[f.PrometheusName]
	if address.Password != "" {
		server.BasicAuth = nil // its variable may not be set yet
	}
	only := *f.Daemon
	only.PrometheusServers = map[string]configs.PrometheusServerConfig{f.PrometheusName: server}
	sampler, err := openSampler(&only, func(c *prom.Config) {
		if address.Password != "" {
			c.HTTPClientConfig.BasicAuth = &config.BasicAuth{Username: address.Username, Password: config.Secret(address.Password)}
		}
	})
	if err != nil {
		return nil, err
	}
	defer func() { _ = sampler.Close() }()
	defer p.startProgressBar("Finding services").finish()
	services, err := survey.Survey{
		QueryInstant: sampler.QueryInstant, PrometheusName: f.PrometheusName, Now: p.now().Add(-time.Duration(server.IngestionDelay)),
		Presets: f.Daemon.PresetsWithErrorRate(f.Catalog), OnlyServices: slices.Compact(slices.Sorted(slices.Values(names))),
	}.FindServices(ctx)
	if err != nil {
		return nil, withErrorHint(fmt.Errorf("asking Prometheus: %w", err), "nothing was written. %s", f.AdviseOnConnection(err))
	}
	return services, nil
}
