package configs_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/rules"
)

const (
	policyTOML         = "[[policy]]\nmost = 'notify'\n"
	assignCheckoutTOML = "[[assign]]\nservices = ['check*']\ntier = 1\nlabels = { pci = 'true' }\n"
	assignToOthersTOML = "[[assign]]\nservices = ['pay']\ntier = 1\nlabels = { pci = 'true' }\n"
	environmentsTOML   = "environments = ['production', 'staging']\n"
)

func checkoutPlanTOML(keys string) string {
	return planHeaderTOML + keys + thresholdRuleTOML + notifySectionTOML
}

func isLimitedByPolicy(p rules.Plan, d rules.Deployment) bool {
	return slices.ContainsFunc(p.PowerLimitPolicies, func(policy rules.PowerLimitPolicy) bool {
		return len(policy.Tiers)+len(policy.Services) == 0 && policy.MatchesEnvironmentAndLabels(p, d)
	})
}

func TestNeitherPlanNorEventCanLeaveAPolicy(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		oneOf := func(choices ...string) string { return rapid.SampledFrom(choices).Draw(r, "choice") }
		daemon := oneOf("", environmentsTOML) + minimalDaemonTOML +
			oneOf("", assignCheckoutTOML, assignToOthersTOML+"[defaults]\ntier = 1\nlabels = { pci = 'true' }\n") + policyTOML +
			oneOf("", "tier = [1]\n") + oneOf("", "labels = { pci = 'true' }\n") + oneOf("", "environments = ['production']\n") +
			oneOf("", "services = ['check*']\n") + oneOf("", "plans = ['./plans/**']\n")
		d := rules.Deployment{Service: "checkout", Environment: oneOf("production", "Production", "prod"), Labels: map[string]string{"pci": oneOf("", "no")}}
		keys := oneOf("", "tier = 4\n") + oneOf("", "labels = { pci = 'no' }\n", "labels = {}\n") + oneOf("", fmt.Sprintf("environments = [%q]\n", d.Environment))
		if !isLimitedByPolicy(loadOnePlan(t, daemon, checkoutPlanTOML(keys)), d) {
			r.Fatalf("no policy in %s with\n%s\n%s", d.Environment, keys, daemon)
		}
	})
}

func TestPolicyLeavesOthersAloneUnlessTheyAskForIt(t *testing.T) {
	for name, c := range map[string]struct {
		matcher, planKeys, eventLabel string
		isLimited                     bool
	}{
		"other tier":        {matcher: "tier = [1]"},
		"other label":       {matcher: "labels = { pci = 'true' }"},
		"other service":     {matcher: "services = ['pay*']"},
		"other folder":      {matcher: "plans = ['plans/pay/**']"},
		"other environment": {matcher: "environments = ['production']"},
		"own tier":          {matcher: "tier = [1]", planKeys: "tier = 1", isLimited: true},
		"own label":         {matcher: "labels = { pci = 'true' }", planKeys: "labels = { pci = 'true' }", isLimited: true},
		"event's label":     {matcher: "labels = { pci = 'true' }", planKeys: "labels = { pci = 'no' }", eventLabel: "true", isLimited: true},
	} {
		plan := loadOnePlan(t, environmentsTOML+minimalDaemonTOML+assignToOthersTOML+policyTOML+c.matcher, checkoutPlanTOML(c.planKeys))
		if got := isLimitedByPolicy(plan, rules.Deployment{Environment: "staging", Labels: map[string]string{"pci": c.eventLabel}}); got != c.isLimited {
			t.Errorf("%s: limited: %v", name, got)
		}
	}
}

func TestCheckWarnsOfPoliciesThatAPlanCouldEvade(t *testing.T) {
	plans := map[string]string{"a.toml": checkoutPlanTOML("tier = 1\nenvironments = ['eu']"), "b.toml": checkoutPlanTOML("environments = ['us']")}
	for sections, want := range map[string]string{
		policyTOML + "tier = [1]":                      "could evade it by its tier",
		policyTOML + "labels = { pci = 'true' }":       `could evade it by dropping "pci"`,
		policyTOML + "environments = ['eu']":           "could evade it by another spelling",
		policyTOML + "plans = ['plans/a.toml']":        "plans/b.toml evades it",
		policyTOML + "plans = ['plan/**']":             `no plan matches "plan/**"`,
		assignToOthersTOML + policyTOML + "tier = [1]": "plans/a.toml could evade it",
		assignCheckoutTOML + policyTOML + "tier = [1]": "",
	} {
		_, ofDaemon := loadDaemonConfig(t, minimalDaemonTOML+sections)
		_, ofPlans := loadPlans(t, minimalDaemonTOML+sections, plans)
		if got := fmt.Sprint(ofDaemon, ofPlans); !strings.Contains(got, want) || want == "" && strings.Contains(got, "evade") {
			t.Errorf("%s: got %s, want %q", sections, got, want)
		}
	}
}

func TestCheckWarnsOfCountdownsTooShortForAVetoPolicy(t *testing.T) {
	daemon := minimalDaemonTOML + "[group.sre]\npeople = ['kim']\n[executor.undo]\nuse = 'exec'\ncommand = ['true']\n[[policy]]\nmost = 'veto'\n"
	for keys, evades := range map[string]bool{
		"decide = 'veto'\nwithin = '1s'":                       true,
		"decide = 'ask'\nwithin = '1s'\nsilence = 'roll-back'": true,
		"decide = 'veto'\nwithin = '1m'":                       false,
	} {
		plan := checkoutPlanTOML("") + "[[rollback]]\nuse = 'undo'\n[[authority]]\nneeds = { sre = 1 }\n" + keys
		if _, got := loadPlans(t, daemon, map[string]string{"a.toml": plan}); got.HasErrors() || strings.Contains(fmt.Sprint(got), "evade") != evades {
			t.Errorf("%s: %v", keys, got)
		}
	}
}
