package configs_test

import (
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
)

const enforcedPresetPlanTOML = presetPlanTOML + "mode = 'enforce'\n"

func TestPlanHasTheRulesThatItDoesNotSwitchOff(t *testing.T) {
	t.Parallel()
	const (
		life     = "instances:preset work:preset resources:preset"
		template = "[template.web]\nrule = [{ kind = 'up' }]\n"
	)
	for text, want := range map[string]string{
		"rule = []": "error-rate:preset latency:preset " + life,
		"rule = [{ name = 'latency', max = '1s' }]":                                                 "error-rate:preset latency: " + life,
		"rule = [{ kind = 'latency', enabled = false }, { name = 'work', enabled = false }]":        "error-rate:preset instances:preset resources:preset",
		"alerts = ['A']\nrule = [{ kind = 'alerts', enabled = false }]":                             "error-rate:preset latency:preset " + life,
		"rule = [{ kind = 'up', name = 'latency' }]":                                                "error-rate:preset default-latency:preset latency: " + life,
		"rule = [{ kind = 'up', name = 'latency' }, { name = 'default-latency', enabled = false }]": "error-rate:preset latency: " + life,
		"rule = [{ kind = 'up', name = 'error-rate' }]":                                             "default-error-rate:preset latency:preset error-rate: " + life,
		"extends = 'web'": "error-rate:preset latency:preset up: " + life,
		"extends = 'web'\nrule = [{ name = 'up', enabled = false }]":         "error-rate:preset latency:preset " + life,
		"rule = [{ kind = 'up' }]":                                           "error-rate:preset latency:preset up: " + life,
		"rule = [{ kind = 'error-rate', name = '5xx' }]":                     "error-rate:preset latency:preset 5xx: " + life,
		"rule = [{ kind = 'up' }, { kind = 'error-rate', enabled = false }]": "latency:preset up: " + life,
		"implicit_rules = false\nrule = [{ kind = 'up' }]":                   "error-rate:preset latency:preset up:",
	} {
		var got []string
		for _, spec := range loadOnePlan(t, minimalDaemonTOML+template, enforcedPresetPlanTOML+text).Rules {
			got = append(got, spec.Name+":"+string(spec.Origin))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s\n got %s\nwant %s", text, got, want)
		}
	}
}

func TestAddingRulesChangesNoOther(t *testing.T) {
	t.Parallel()
	defaults := loadOnePlan(t, minimalDaemonTOML, enforcedPresetPlanTOML).Rules
	random := rand.New(rand.NewPCG(1, 2))
	for range 30 {
		text, isListed := enforcedPresetPlanTOML, map[string]bool{}
		for _, kind := range []string{"work", "up", "latency", "instances", "error-rate", "resources"} {
			if random.IntN(2) == 0 {
				continue
			}
			name := []string{kind, "own " + kind}[random.IntN(2)]
			key := []string{"mode = 'shadow'", "mode = 'notify'", "severity = 'info'", "warm_up = '10m'", "enabled = false"}[random.IntN(5)]
			text += "[[rule]]\nname = '" + name + "'\nkind = '" + kind + "'\n" + key + "\n"
			isListed[name] = true
		}
		plan := loadOnePlan(t, minimalDaemonTOML, text)
		for _, want := range defaults {
			if got, _ := plan.FindRule(want.Name); !isListed[want.Name] && !reflect.DeepEqual(got, want) {
				t.Fatalf("%s\n%s has changed: mode %s, %s", text, want.Name, got.EnforcementMode, got.Options)
			}
		}
	}
}

func TestUnclearWaysToLoseARuleAreErrors(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"implicit_rules = false\nrule = [{ kind = 'latency', enabled = false }, { kind = 'error-rate', enabled = false }]": "every rule is switched off",
		"rule = [{ kind = 'latency' }, { kind = 'latency', enabled = false }]":                                             "listed twice",
		"rule = [{ name = 'latncy', enabled = false }]":                                                                    "kind is required",
		"rule = [{ kind = 'latency', enabled = 'false' }]":                                                                 "true or false",
	} {
		plans, problems := loadPlans(t, minimalDaemonTOML, map[string]string{"a.toml": enforcedPresetPlanTOML + text})
		if len(plans) > 0 || !strings.Contains(problems.String(), want) {
			t.Errorf("%s\n got %s\nwant %s", text, problems, want)
		}
	}
}
