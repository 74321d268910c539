package demo

import (
	"context"
	"embed"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"text/template"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/demo/month"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/demo/shop"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/freeport"
)

//go:embed files
var configTemplates embed.FS

// writeConfigAndStartDaemon writes the configuration and the plan, and starts a daemon with them.
func writeConfigAndStartDaemon(ctx context.Context, cfg Config, s *shop.Shop, logsURL, folder string) (_ *daemon.Daemon, err error) {
	values := struct {
		Targets     []string
		ShopAPI     string
		Logs        string
		Voter       string
		Within      string // the time to answer; empty: no question
		HasPast     bool
		Discovers   bool
		HasControls bool
		Address     *net.TCPAddr // of the dashboard; nil: any
	}{Targets: s.InstanceAddresses(), ShopAPI: strings.TrimSuffix(s.RollbackAPIURL(), "/"), Logs: logsURL, Voter: demoVoterName, Discovers: cfg.SendsNoEvents, HasControls: cfg.ShowsControls, HasPast: !cfg.ExitAfterBothDeployments}
	openDaemon := daemon.OpenDaemon
	if values.HasPast {
		openDaemon = openDaemonWithPast
		if err := os.CopyFS(folder, month.PlanFiles); err != nil {
			return nil, err
		}
		// Links in messages must have the port before the daemon listens.
		if values.Address, err = freeport.Reserve(ctx); err != nil {
			return nil, err
		}
	}
	if cfg.VotingOptions != nil {
		values.Within = cfg.voteTimeout().String()
	}
	for _, name := range []string{"bakewatch.toml", "shop.toml", "scrape.yml", "loadtest.json"} {
		if err := writeFileFromTemplate(filepath.Join(folder, name), name, values); err != nil {
			return nil, err
		}
	}
	// Real executors check signatures with this secret. The shop doesn't.
	if err := os.WriteFile(filepath.Join(folder, "secret"), []byte("whsec_ZGVtbyBkZW1vIGRlbW8gZGVtbyBkZW1v"), 0o600); err != nil {
		return nil, err
	}
	file := filepath.Join(folder, "bakewatch.toml")
	loaded, problems := configs.LoadDaemonConfig(file, cfg.ComponentCatalog)
	if loaded == nil {
		return nil, problems
	}
	return openDaemon(ctx, daemon.Config{
		DaemonConfigFilePath: file, DaemonConfigAtStart: loaded, ComponentCatalog: cfg.ComponentCatalog, ReplicaName: "demo", Log: cfg.Log,
		DiscoveryInterval: discoveryInterval,
	})
}

func writeFileFromTemplate(path, name string, values any) error {
	t, err := template.ParseFS(configTemplates, "files/"+name)
	if err != nil {
		return err
	}
	var text strings.Builder
	if err := t.Execute(&text, values); err != nil {
		return err
	}
	if err := os.WriteFile(path, []byte(text.String()), 0o600); err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return nil
}
