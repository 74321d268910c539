package configs_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
)

// NewWorkloadFinder makes each executor with the variable WORKLOAD roll back that one.
func (o *fakeExecOptions) NewWorkloadFinder() func(string, map[string]any) (string, string, string) {
	return func(string, map[string]any) (string, string, string) { return "cluster", "money", o.Env["WORKLOAD"] }
}

const teamsDaemonTOML = minimalDaemonTOML + `
[executor]
one = { use = 'exec', command = ['/x'], env = { WORKLOAD = 'Deployment/one' } }
two = { use = 'exec', command = ['/x'], env = { WORKLOAD = 'Deployment/two' } }
script = { use = 'exec', command = ['/x'] }
[template.t]
rollback = [{ use = 'one' }]
`

func teamPlan(service, keys string) string {
	return fmt.Sprintf("service = %q\nowner = 'team'\n", service) + keys + thresholdRuleTOML + notifySectionTOML
}

func newTeamsFixture(t *testing.T, plans map[string]string) *configFixture {
	t.Helper()
	h := newConfigFixture(t, nil)
	writeFiles(t, h.configDir, map[string]string{"bakewatch.toml": teamsDaemonTOML})
	h.writeAndLoadPlans(plans)
	return h
}

func TestNewcomerNeverEndsTheProtectionOfAnotherService(t *testing.T) {
	pay := teamPlan("pay", "aliases = ['argocd/pay', 'till', 'flux/*/till', 'eu-1', 'web-prod']\nrollback = [{ use = 'one' }]")
	for _, c := range []struct {
		service, keys string
		loads         bool
	}{
		{"search", "rollback = [{ use = 'one' }]", false},
		{"one", "rollback = [{ use = 'one' }]", false},
		{"search", "rollback = [{ use = 'two', otherwise = 'one' }]", false},
		{"search", "extends = 't'", false},
		{"search", "aliases = ['/argocd/pay']", false},
		{"till", "", false},
		{"search", "aliases = ['till', 'pay', 'web-prod']", true},
		{"search", `aliases = ['t\ill']`, true},
		{"search", "aliases = ['flux/eu/till']", true},
		{"search", "aliases = ['flux/eu/*', 'eu-1']", true},
	} {
		for _, payFile := range []string{pay, "broken"} {
			h := newTeamsFixture(t, map[string]string{"pay.toml": pay})
			for _, isRestart := range []bool{payFile == pay, payFile != pay} {
				if isRestart {
					h.forgetLoadedConfig()
				}
				config := h.writeAndLoadPlans(map[string]string{"pay.toml": payFile, "a.toml": teamPlan(c.service, c.keys)})
				for _, name := range []string{"pay", "argocd/pay", "till", "flux/eu/till", "web-prod"} {
					if d := config.ResolveAliases(rules.Deployment{Service: name, Environment: "eu-1"}); d.Service != "pay" || d.Environment != "production" {
						t.Fatalf("%v: %s leads to %s", c, name, d.LaneID())
					}
				}
				if config.HasPlanFor(c.service, "production") != c.loads || config.ProblemsInPlanFile("plans/pay.toml").HasErrors() != (payFile != pay) {
					t.Fatalf("%v: %v", c, config.Problems)
				}
			}
		}
	}
}

func TestServicesShareTheAliasOfAnEnvironment(t *testing.T) {
	const keys = "aliases = ['/production/*', 'prod-eu', 'https://kubernetes.default.svc']"
	config := newTeamsFixture(t, map[string]string{"a.toml": teamPlan("a", keys)}).writeAndLoadPlans(map[string]string{"b.toml": teamPlan("b", keys)})
	if d := config.ResolveAliases(rules.Deployment{Service: "b", Environment: "prod-eu"}); d.Environment != "production" || strings.Contains(config.Problems.String(), "alias") {
		t.Errorf("%s: %v", d.LaneID(), config.Problems)
	}
}

func TestRefusedPlanKeepsItsOwnWorkloadUntilTheOtherIsFree(t *testing.T) {
	const one, two = "rollback = [{ use = 'one' }]", "rollback = [{ use = 'two' }]"
	h := newTeamsFixture(t, map[string]string{"a.toml": teamPlan("a", one), "b.toml": teamPlan("b", two)})
	config := h.writeAndLoadPlans(map[string]string{"b.toml": teamPlan("b", one), "c.toml": teamPlan("c", two)})
	if !slices.Equal(config.FilesOnLastGoodPlan, []string{"plans/b.toml"}) || config.HasPlanFor("c", "production") {
		t.Fatal(config.Problems)
	}
	if err := os.Remove(filepath.Join(h.configDir, "plans", "a.toml")); err != nil {
		t.Fatal(err)
	}
	if config = h.writeAndLoadPlans(nil); config.Problems.HasErrors() {
		t.Fatal(config.Problems)
	}
	for range 2 {
		if config = h.writeAndLoadPlans(map[string]string{"a.toml": teamPlan("a", one)}); config.HasPlanFor("a", "production") || !config.HasPlanFor("b", "production") {
			t.Errorf("a file that came back took its old workload: %v", config.Problems)
		}
		h.forgetLoadedConfig()
	}
}

func TestOnlyItsPlansUseWhatIsReserved(t *testing.T) {
	for _, c := range [][3]string{
		{"services = ['pay-*']", "pay-api", ""},
		{"services = ['pay-*']", "x", "aliases = ['p?y-{api,web}']"},
		{"executors = ['one']", "x", "extends = 't'"},
		{"executors = ['one']", "x", "rollback = [{ use = 'script', otherwise = 'one' }]"},
		{"namespaces = ['mon*']", "x", "rollback = [{ use = 'two' }]"},
	} {
		h := newTeamsFixture(t, map[string]string{"other.toml": teamPlan(c[1], c[2])}) // so it has a last good version
		writeFiles(t, h.configDir, map[string]string{"bakewatch.toml": teamsDaemonTOML + "[[reserve]]\nplans = ['plans/pay*']\n" + c[0]})
		if config := h.writeAndLoadPlans(nil); len(config.PlansInForce) > 0 || !strings.Contains(config.Problems.String(), "is reserved") {
			t.Errorf("%v: %v", c, config.Problems)
		}
		if config := h.writeAndLoadPlans(map[string]string{"pay.toml": teamPlan(c[1], c[2])}); len(config.PlansInForce) != 1 || config.PlansInForce[0].File != "plans/pay.toml" {
			t.Errorf("%v: %v", c, config.Problems)
		}
	}
	expectDaemonConfigProblem(t, teamsDaemonTOML+"[[reserve]]\nplans = ['a']\nexecutors = ['on']", "there is no [executor.on]", false)
	expectDaemonConfigProblem(t, teamsDaemonTOML+"[[reserve]]\nexecutors = ['one']", "nothing is reserved", false)
}

func TestNoAliasLeavesAPolicy(t *testing.T) {
	for _, c := range []struct {
		matcher, alias string
		applies        bool
	}{
		{"services = ['pay-*']", "pay-api", true},
		{"services = ['pay-*']", "/*-api", true},
		{"services = ['pay-*']", "argocd/*", false},
		{"tier = [1]", "pay", true},
		{"labels = { pci = 'true' }", "p*y", true},
		{"labels = { pci = 'true' }", "shop", false},
		{"environments = ['production']", "production", true},
		{"environments = ['production']", "pr*n", true},
		{"environments = ['production']", "prod-eu", true},
		{"environments = ['production']", "eu-1", false},
	} {
		p := loadOnePlan(t, "environments = ['production', 'canary']"+minimalDaemonTOML+assignToOthersTOML+policyTOML+c.matcher,
			checkoutPlanTOML("environments = ['canary']\naliases = ['"+c.alias+"']"))
		if isLimitedByPolicy(p, rules.Deployment{Environment: "canary"}) != c.applies {
			t.Errorf("%v: %+v", c, p.PowerLimitPolicies)
		}
	}
}
