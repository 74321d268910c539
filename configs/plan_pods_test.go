package configs_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/configs"
)

func TestPlansOfAFollowedClusterJudgePods(t *testing.T) {
	const server, preset = "prometheus.main.url = 'http://127.0.0.1:9'\n", "preset = 'prometheus-http'"
	for _, c := range []struct{ daemon, plan, want string }{
		{"", "", "<enforce preset>"},
		{server, preset, "<enforce preset>"},
		{server, preset + "\nrule = [{ kind = 'latency', mode = 'notify' }]", "<enforce preset>"},
		{server + "events.a.services = ['cart']", preset, "< >"},
		{"", "implicit_rules = false", "needs at least one [[rule]]"},
		{"", preset, "needs a Prometheus server"},
		{"events.a.services = ['cart']", "rule = [{ kind = 'pods' }]", "needs a source that follows"},
	} {
		folder, catalog := t.TempDir(), newCatalogWithFakeIntegrations()
		writeFiles(t, folder, map[string]string{
			"bakewatch.toml": "plans = ['shop.toml']\nevents.a.use = 'kubernetes'\nexecutor.x = { use = 'exec', command = ['x'] }\n" + c.daemon,
			"shop.toml":      "service = 'shop'\nowner = 'team'\nmode = 'enforce'\nrollback = [{ use = 'x' }]\nauthority = [{ decide = 'auto' }]\n" + c.plan,
		})
		d, problems := configs.LoadDaemonConfig(filepath.Join(folder, "bakewatch.toml"), catalog)
		if d == nil {
			t.Fatal(problems)
		}
		plans, problems := configs.LoadConfiguredPlans(d, catalog)
		got := fmt.Sprint(problems)
		for _, p := range plans {
			spec, _ := p.FindRule("pods")
			got = fmt.Sprintf("<%s %s>", spec.EnforcementMode, spec.Origin)
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%q with %q: %s, want %s", c.plan, c.daemon, got, c.want)
		}
	}
}
