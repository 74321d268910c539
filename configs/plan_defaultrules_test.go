package configs_test

import (
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
)

const (
	enforcedPresetPlanTOML = presetPlanTOML + "mode = 'enforce'\n"
	mergesRules            = ""
)

func TestPlanHasTheRulesThatItDoesNotSwitchOff(t *testing.T) {
	t.Parallel()
	const (
		life      = "instances:preset work:preset resources:preset"
		addedLife = "instances:added work:added resources:added"
		template  = "[template.web]\nrule = [{ kind = 'up' }]\n"
	)
	for text, want := range map[string]string{
		mergesRules + "rule = []":                                 "error-rate:preset latency:preset " + life,
		mergesRules + "rule = [{ name = 'latency', max = '1s' }]": "error-rate:preset latency: " + life,
		mergesRules + "rule = [{ kind = 'latency', enabled = false }, { name = 'work', enabled = false }]": "error-rate:preset instances:preset resources:preset",
		mergesRules + "alerts = ['A']\nrule = [{ kind = 'alerts', enabled = false }]":                      "error-rate:preset latency:preset " + life,
		"extends = 'web'": "error-rate:preset latency:preset up: " + life,
		"extends = 'web'\nrule = [{ name = 'up', enabled = false }]":         "error-rate:preset latency:preset " + life,
		"rule = [{ kind = 'up' }]":                                           "up: " + addedLife + " error-rate:added",
		"rule = [{ kind = 'error-rate', name = '5xx' }]":                     "5xx: " + addedLife,
		"rule = [{ kind = 'up' }, { kind = 'error-rate', enabled = false }]": "up: " + addedLife,
		"implicit_rules = false\nrule = [{ kind = 'up' }]":                   "up:",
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
		text, isListed := enforcedPresetPlanTOML+mergesRules, map[string]bool{}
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
		"rule = [{ kind = 'latency', enabled = false }]": "keep the default rules with merge_rules = true",
		mergesRules + "implicit_rules = false\nrule = [{ kind = 'latency', enabled = false }, { kind = 'error-rate', enabled = false }]": "every rule is switched off",
		mergesRules + "rule = [{ kind = 'up', name = 'error-rate' }]":                                                                    "a default rule of another kind",
		mergesRules + "rule = [{ kind = 'latency' }, { kind = 'latency', enabled = false }]":                                             "listed twice",
		mergesRules + "rule = [{ name = 'latncy', enabled = false }]":                                                                    "kind is required",
		mergesRules + "rule = [{ kind = 'latency', enabled = 'false' }]":                                                                 "true or false",
	} {
		plans, problems := loadPlans(t, minimalDaemonTOML, map[string]string{"a.toml": enforcedPresetPlanTOML + text})
		if len(plans) > 0 || !strings.Contains(problems.String(), want) {
			t.Errorf("%s\n got %s\nwant %s", text, problems, want)
		}
	}
}

func TestAddedErrorRuleObeysNewRulesAndBringsNoWarning(t *testing.T) {
	t.Parallel()
	plan := enforcedPresetPlanTOML + "select.version = 'v'\nbake = '30s'\nrule = [{ kind = 'query', expr = 'max(x)', max = 1 }]"
	plans, problems := loadPlans(t, "new_rules = 'notify'\n"+minimalDaemonTOML, map[string]string{"a.toml": plan})
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	if spec, _ := plans[0].FindRule("error-rate"); spec.EnforcementMode != rules.ModeNotify {
		t.Errorf("%+v", spec)
	}
}
