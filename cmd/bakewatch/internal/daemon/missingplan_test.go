package daemon

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
)

func TestDaemonTellsAnnouncersOfAMissingPlan(t *testing.T) {
	t.Parallel()
	cfg := newMinimalTestConfig(t, "127.0.0.1:0")
	writeTestFiles(t, filepath.Dir(cfg.DaemonConfigFilePath), map[string]string{
		"plans/shop.toml": "service = 'shop'\nowner = 'web'\npreset = 'prometheus-http'\nenvironments = ['production']\naliases = ['store']\n",
	})
	d, _ := startTestDaemon(t, cfg)
	desk, ok := d.intake.Conn.NewDeskRouter(nil, "").(interface {
		FetchMissingPlan(context.Context, rules.LaneID) string
	})
	if !ok {
		t.Fatal("the client can't ask")
	}
	ask := func(service, environment string) string {
		return desk.FetchMissingPlan(t.Context(), rules.LaneID{Service: service, Environment: environment})
	}
	expectTrueEventually(t, "a typo leads to the closest plan", func() bool { return strings.Contains(ask("shpo", "production"), "plans/shop.toml") })
	if got := ask("shop", "staging"); !strings.Contains(got, "If staging has other series, copy it") {
		t.Errorf("another environment: %q", got)
	}
	if got := ask("shop", "production") + ask("store", "production"); got != "" {
		t.Errorf("the plan's own names: %q", got)
	}
}
