package settings

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/metrics"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
)

func TestConfigurationProblemsAreLogged(t *testing.T) {
	for name, c := range map[string]struct {
		set  configs.LoadedConfig
		want []string
	}{
		"error without a line": {
			configs.LoadedConfig{Problems: configs.Problems{{File: "a.toml", Message: "is gone"}}},
			[]string{`level=ERROR msg="problem in the configuration" at=a.toml what="is gone"` + "\n", "level=WARN", "plans=0 stale=0 errors=1 warnings=0"},
		},
		"warning with a line": {
			configs.LoadedConfig{PlansInForce: []rules.Plan{{}}, Problems: configs.Problems{{File: "a.toml", Line: 3, Column: 1, Message: "odd", IsWarning: true}}},
			[]string{`level=WARN msg="problem in the configuration" at=a.toml:3:1 what=odd`, "level=INFO", "plans=1 stale=0 errors=0 warnings=1"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var log bytes.Buffer
			d := &Loader{Metrics: metrics.New(), Log: slog.New(slog.NewTextHandler(&log, nil))}
			d.logProblemsAndUpdatePlanMetrics(c.set)
			for _, want := range c.want {
				if !strings.Contains(log.String(), want) {
					t.Errorf("%q is missing in the log:\n%s", want, &log)
				}
			}
		})
	}
}

func TestPartitionsResolveAliasesLikeOneDaemon(t *testing.T) {
	staging := rules.Plan{Service: "shop", CoveredEnvironments: []string{"staging"}, Aliases: []string{"eu-2"}}
	production := rules.Plan{Service: "shop", CoveredEnvironments: []string{"production"}, Aliases: []string{"eu-1", "store"}}
	for name, plansByPartition := range map[string]map[string][]rules.Plan{
		"one has both plans": {"a": {staging, production}},
		"each has one":       {"a": {staging}, "b": {production}},
		"a plan is moving":   {"a": {staging, production}, "b": {production}},
	} {
		t.Run(name, func(t *testing.T) {
			store := t.TempDir()
			for partition, plans := range plansByPartition {
				conn, err := nats.StartOrConnectAndEnsureStreams(t.Context(), nats.Config{StoreDir: store, Partition: partition})
				if err != nil {
					t.Fatal(err)
				}
				config := &Snapshot{LoadedConfig: configs.LoadedConfig{PlansInForce: plans}}
				if config.Claims, err = conn.NewClaimRegistry(t.Context()); err == nil {
					err = config.Claims.AddClaims(t.Context(), config.WantedServices())
				}
				if delete(plansByPartition, partition); err == nil && len(plansByPartition) == 0 {
					for alias, want := range map[string]string{"eu-1": "production", "eu-2": "staging", "eu-3": "eu-3"} {
						if got := config.ResolveAliases(rules.Deployment{Service: "store", Environment: alias}); got.Service != "shop" || got.Environment != want {
							t.Errorf("store in %s is %s, want shop in %s", alias, got.LaneID(), want)
						}
					}
				}
				_ = conn.Close(t.Context())
				if err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}
