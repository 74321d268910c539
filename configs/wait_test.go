package configs_test

import (
	"strings"
	"testing"
)

func TestWaitIfUnsureIsInheritedCheckedAndExplained(t *testing.T) {
	t.Parallel()
	const defaults, template = "\n[defaults]\nwait_if_unsure = '3m'\n", "\n[template.web]\nwait_if_unsure = '4m'\n"
	for name, c := range map[string]struct{ daemon, plan, want string }{
		"unset":              {"", "", "waits up to 10m"},
		"a short bake":       {"", "bake = '2m'", "waits up to 4m"},
		"from defaults":      {defaults, "", "waits up to 3m"},
		"from a template":    {defaults + template, "extends = 'web'", "waits up to 4m"},
		"none, despite both": {defaults + template, "extends = 'web'\nwait_if_unsure = '0s'", "doesn't wait for a slow start"},
		"too long":           {"", "wait_if_unsure = '31m'", "must be at most 30m"},
		"negative":           {"", "wait_if_unsure = '-1m'", "a.toml:1:"},
		"without a unit":     {"", "wait_if_unsure = 10", "a.toml:1:"},
	} {
		text := c.plan + "\n" + planHeaderTOML + versionSelectSectionTOML + "\n[[rule]]\nkind = 'query'\nexpr = 'x'\nmax = 1\n" + notifySectionTOML
		plans, problems := loadPlans(t, minimalDaemonTOML+c.daemon, map[string]string{"a.toml": text})
		got := problems.String()
		if len(plans) == 1 {
			got = newCatalogWithFakeIntegrations().ExplainPlan(plans[0])
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: want %q in:\n%s", name, c.want, got)
		}
	}
}
