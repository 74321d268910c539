package configs_test

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/configs"
)

// waitTimeout is how long a test waits for an expected event.
const waitTimeout = 20 * time.Second

// startConfigWatcher watches the fixture's files until the test ends.
func startConfigWatcher(t *testing.T, h *configFixture, pollInterval time.Duration) (*configs.ConfigWatcher, <-chan configs.LoadedConfig) {
	t.Helper()
	changes := make(chan configs.LoadedConfig, 16)
	w, err := configs.NewConfigWatcher(configs.ConfigWatcher{
		DaemonConfigFilePath: h.daemonConfigFilePath(), ComponentCatalog: newCatalogWithFakeIntegrations(), InitialConfig: h.loadedConfig, LastGoodPlanStore: h.lastGoodPlanStore,
		OnChange: func(s configs.LoadedConfig) { changes <- s },
		Log:      slog.New(slog.DiscardHandler), DebounceDelay: 10 * time.Millisecond, PollInterval: pollInterval,
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- w.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	if _, err := w.Reload(ctx); err != nil { // now it watches
		t.Fatal(err)
	}
	<-changes
	return w, changes
}

// waitUntilPlanHasBakeDuration waits until the service's plan has this bake.
func (h *configFixture) waitUntilPlanHasBakeDuration(changes <-chan configs.LoadedConfig, service, bake string) configs.LoadedConfig {
	h.t.Helper()
	deadline := time.After(waitTimeout)
	for {
		select {
		case h.loadedConfig = <-changes:
			if h.bakeDurationOf(service) == bake {
				return h.loadedConfig
			}
		case <-deadline:
			h.t.Fatalf("%s bakes %s, want %s", service, h.bakeDurationOf(service), bake)
		}
	}
}

func planTOMLWithBakeDuration(bake string) string {
	return planHeaderTOML + "bake = '" + bake + "'\n" + versionSelectSectionTOML + thresholdRuleTOML + notifySectionTOML
}

func TestConfigWatcherNoticesPlanChanges(t *testing.T) {
	for name, pollInterval := range map[string]time.Duration{"by a notification": time.Hour, "by polling": 20 * time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			h := newConfigFixture(t, map[string]string{"team/a.toml": planTOMLWithBakeDuration("10m")})
			_, changes := startConfigWatcher(t, h, pollInterval)
			writeFiles(t, h.configDir, map[string]string{"plans/team/a.toml": planTOMLWithBakeDuration("20m")})
			h.waitUntilPlanHasBakeDuration(changes, "checkout", "20m")
			writeFiles(t, h.configDir, map[string]string{"plans/team/a.toml": "broken"})
			if config := <-changes; h.bakeDurationOf("checkout") != "20m" || len(config.FilesOnLastGoodPlan) != 1 || !config.Problems.HasErrors() {
				t.Errorf("%+v", config)
			}
		})
	}
}

func TestConfigWatcherNoticesNewFolders(t *testing.T) {
	h := newConfigFixture(t, map[string]string{"team/a.toml": planTOMLWithBakeDuration("10m")})
	_, changes := startConfigWatcher(t, h, 50*time.Millisecond)
	writeFiles(t, h.configDir, map[string]string{"plans/new/b.toml": strings.Replace(planTOMLWithBakeDuration("15m"), "checkout", "search", 1)})
	h.waitUntilPlanHasBakeDuration(changes, "search", "15m")
	if h.bakeDurationOf("checkout") != "10m" {
		t.Error("the other plan is gone")
	}
}

func TestConfigWatcherNoticesConfigMapUpdates(t *testing.T) {
	h := newConfigFixture(t, nil)
	mount := filepath.Join(h.configDir, "plans", "mounted")
	writeFiles(t, mount, map[string]string{"..1/a.toml": planTOMLWithBakeDuration("10m"), "..2/a.toml": planTOMLWithBakeDuration("20m")})
	link := func(target, name string) {
		t.Helper()
		if err := os.Symlink(target, filepath.Join(mount, name)); err != nil {
			t.Fatal(err)
		}
	}
	link("..1", "..data")
	link(filepath.Join("..data", "a.toml"), "a.toml")
	if h.writeAndLoadPlans(nil); h.bakeDurationOf("checkout") != "10m" || h.loadedConfig.Problems.HasErrors() {
		t.Fatalf("bake %s, %v", h.bakeDurationOf("checkout"), h.loadedConfig.Problems)
	}
	_, changes := startConfigWatcher(t, h, time.Hour)
	link("..2", "..data_tmp")
	if err := os.Rename(filepath.Join(mount, "..data_tmp"), filepath.Join(mount, "..data")); err != nil {
		t.Fatal(err)
	}
	h.waitUntilPlanHasBakeDuration(changes, "checkout", "20m")
}

func TestReloadReturnsConfig(t *testing.T) {
	h := newConfigFixture(t, map[string]string{"a.toml": planTOMLWithBakeDuration("10m")})
	w, changes := startConfigWatcher(t, h, time.Hour)
	config, err := w.Reload(t.Context())
	if err != nil || len(config.PlansInForce) != 1 {
		t.Errorf("%+v, %v", config, err)
	}
	<-changes
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	stopped, err := configs.NewConfigWatcher(configs.ConfigWatcher{DaemonConfigFilePath: h.daemonConfigFilePath(), InitialConfig: h.loadedConfig, OnChange: func(configs.LoadedConfig) {}, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := stopped.Reload(ctx); err == nil {
		t.Error("Reload succeeds although the watcher doesn't run")
	}
}

func TestBrokenDaemonFileKeepsPreviousVersion(t *testing.T) {
	h := newConfigFixture(t, map[string]string{"a.toml": planTOMLWithBakeDuration("10m")})
	w, _ := startConfigWatcher(t, h, time.Hour)
	writeFiles(t, h.configDir, map[string]string{"bakewatch.toml": "broken", "plans/a.toml": planTOMLWithBakeDuration("20m")})
	config, err := w.Reload(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	h.loadedConfig = config
	if config.DaemonConfig == nil || h.bakeDurationOf("checkout") != "20m" || !strings.Contains(config.Problems.String(), "the previous version of the config file stays active") {
		t.Errorf("%v", config.Problems)
	}
}

func TestNewConfigWatcherChecksFields(t *testing.T) {
	if _, err := configs.NewConfigWatcher(configs.ConfigWatcher{}); err == nil {
		t.Error("an empty ConfigWatcher is accepted")
	}
}
