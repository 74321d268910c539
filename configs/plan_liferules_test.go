package configs_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
)

func withoutLifeRules(p rules.Plan) []rules.RuleSpec {
	return slices.DeleteFunc(slices.Clone(p.Rules), func(s rules.RuleSpec) bool { return s.WatchesLife() || s.Kind == rules.KindResources })
}

func TestPlansGetLifeRulesAfterTheirOwn(t *testing.T) {
	const enforced = presetPlanTOML + "mode = 'enforce'\n"
	for name, c := range map[string]struct{ plan, want string }{
		"no rules":           {enforced, "error-rate:enforce:preset latency:enforce:preset instances:enforce:preset work:enforce:preset resources:enforce:preset"},
		"turned off":         {enforced + "implicit_rules = false\nrule = [{ kind = 'latency' }]", "error-rate:enforce:preset latency:enforce:"},
		"only a shadow rule": {enforced + "rule = [{ kind = 'error-rate', mode = 'shadow' }]", "error-rate:shadow: latency:enforce:preset instances:enforce:preset work:enforce:preset resources:enforce:preset"},
		"the name is taken":  {enforced + "rule = [{ kind = 'up', name = 'work' }]", "error-rate:enforce:preset latency:enforce:preset work:enforce: instances:enforce:preset default-work:enforce:preset resources:enforce:preset"},
		"alerts in one line": {enforced + "implicit_rules = false\nalerts = ['A']", "error-rate:enforce:preset latency:enforce:preset alerts:enforce:"},
		"no requests":        {planHeaderTOML + "rule = [{ kind = 'up' }]", "up:notify:"},
		"a queue's exporter": {planHeaderTOML + "preset = 'celery'", "error-rate:notify:preset latency:notify:preset work:notify:preset retries:notify:exceptions"},
	} {
		t.Run(name, func(t *testing.T) {
			var got []string
			for _, r := range loadOnePlan(t, minimalDaemonTOML, c.plan+"\n").Rules {
				got = append(got, fmt.Sprintf("%s:%s:%s", r.Name, r.EnforcementMode, r.Origin))
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("got  %s\nwant %s", strings.Join(got, " "), c.want)
			}
		})
	}
}

func TestInstancesOfOtherServicesAreNeverRead(t *testing.T) {
	for match, readsUp := range map[string]bool{"namespace = 'prod'": false, "app = '$service'": true, "job = 'web'": true} {
		p := loadOnePlan(t, minimalDaemonTOML, planHeaderTOML+"select.match = { "+match+" }\nrule = [{ kind = 'error-rate', errors = 'e', requests = 'r' }]\n")
		if spec, _ := p.FindRule("instances"); strings.Contains(string(spec.Options), `"targets"`) != readsUp {
			t.Errorf("%s: %s", match, spec.Options)
		}
	}
}
