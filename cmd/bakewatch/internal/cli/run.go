package cli

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"runtime/debug"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/internal/version"
)

func newRunDaemonCommand(p *Program) *cobra.Command {
	var file, level, replica, pod string
	cmd := &cobra.Command{
		Use:   "run",
		Short: "Run the daemon",
		Long: `Run the daemon. It watches announced deployments, and acts as the plans say.

SIGHUP reloads its files. SIGTERM stops the daemon within ten seconds. A second daemon on the same
NATS is a standby, and takes over if the first one stops.`,
		Example: "  bakewatch run --config /etc/bakewatch/bakewatch.toml",
		Args:    requireExactArguments(),
		RunE: p.toCobraRunFunc(func(cmd *cobra.Command, _ []string) error {
			log, err := p.newLogger(level)
			if err != nil {
				return &exitError{exitCode: exitCodeUsage, err: err}
			}
			return p.runDaemon(cmd.Context(), file, replica, pod, log)
		}),
	}
	cmd.Flags().StringVarP(&file, "config", "c", "bakewatch.toml", "the config file")
	cmd.Flags().StringVar(&level, "log-level", "info", "log level: debug, info, warn or error")
	cmd.Flags().StringVar(&replica, "replica", "", "name of this process in the journal (default: host name and process ID)")
	cmd.Flags().StringVar(&pod, "pod", "", "name of this Kubernetes pod, which gets a label while this replica is active")
	return cmd
}

func (p *Program) runDaemon(ctx context.Context, file, replica, pod string, log *slog.Logger) error {
	cfg, problems := settings.LoadDaemonConfigWithinPlanLimit(file, NewComponentCatalog())
	if cfg == nil && !fileExists(file) {
		return withErrorHint(fmt.Errorf("%s doesn't exist", file), "name the config file with --config; for an example, see configs/bakewatch.toml in the repository")
	}
	if cfg == nil {
		return withErrorHint(problems, "correct the config file")
	}
	limitHeapGrowthUnlessConfigured()
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP) // already now, because by default it would end the process
	defer signal.Stop(hangups)
	d, err := daemon.OpenDaemon(ctx, daemon.Config{
		DaemonConfigFilePath: file, DaemonConfigAtStart: cfg, ComponentCatalog: NewComponentCatalog(), ReplicaName: replicaNameOrDefault(replica), Log: log,
		PodName: pod, WrapJournal: p.WrapJournal,
	})
	switch {
	case err != nil && ctx.Err() != nil:
		log.Info("bakewatch was stopped during its start", "err", err)
		return nil
	case err != nil:
		return err
	}
	defer logWhenStopping(ctx, log)()
	log.Info("bakewatch is running", "http", d.HTTPAddress(), "subjects", strings.Join(d.EventSubjects(), " "), "cluster", cfg.ClusterName, "version", version.Current().Version, "revision", version.Current().Revision)
	stop := startReloadingOnHangup(ctx, hangups, d, log)
	defer stop()
	err = d.Run(ctx)
	log.Info("bakewatch has stopped")
	return err
}

// maxHeapGrowthPercent is how much the heap may grow between two garbage collections. Go's default of 100 doubles the
// memory of thousands of watches. Less room costs CPU.
const maxHeapGrowthPercent = 30

func limitHeapGrowthUnlessConfigured() {
	if os.Getenv("GOGC") == "" && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetGCPercent(maxHeapGrowthPercent)
	}
}

// logWhenStopping logs when the context ends, because stopping may take some seconds.
func logWhenStopping(ctx context.Context, log *slog.Logger) (done func()) {
	said := make(chan struct{})
	unneeded := context.AfterFunc(ctx, func() {
		defer close(said)
		log.Info("bakewatch is stopping; to end it at once, send the signal again")
	})
	return func() {
		if !unneeded() {
			<-said
		}
	}
}

// replicaNameOrDefault returns a unique name, even for two processes on one host.
func replicaNameOrDefault(name string) string {
	if name != "" {
		return name
	}
	host, err := os.Hostname()
	if err != nil {
		host = "bakewatch"
	}
	return fmt.Sprintf("%s-%d", host, os.Getpid())
}

func startReloadingOnHangup(ctx context.Context, hangups <-chan os.Signal, d *daemon.Daemon, log *slog.Logger) (stop func()) {
	done := make(chan struct{})
	go func() {
		for {
			select {
			case <-hangups:
				if err := d.ReloadConfig(ctx); err != nil {
					log.Error("the new configuration is not fully applied, so parts of the old one stay in use", "err", err)
				}
			case <-done:
				return
			}
		}
	}()
	return func() { close(done) }
}

// newLogger returns a logger to stderr: text, or JSON with --output json.
func (p *Program) newLogger(level string) (*slog.Logger, error) {
	var at slog.Level
	if err := at.UnmarshalText([]byte(level)); err != nil {
		return nil, fmt.Errorf("unknown log level %q: use debug, info, warn or error", level)
	}
	options := &slog.HandlerOptions{Level: at}
	if p.outputFormat == outputFormatJSON {
		return slog.New(slog.NewJSONHandler(p.stderr, options)), nil
	}
	return slog.New(slog.NewTextHandler(p.stderr, options)), nil
}
