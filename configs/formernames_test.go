package configs_test

import (
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	planWithPresetTOML   = planHeaderTOML + "preset = 'prometheus-http'\nselect.version = 'version'\n"
	executorAndGroupTOML = "[executor.e]\nuse = 'exec'\ncommand = ['/x']\n[group.oncall]\npeople = ['ana']\n"
	askTOML              = "authority = [{ decide = 'ask', needs = { oncall = 1 }, within = '5m', on_timeout = 'roll-back' }]\n"
	rollbackTOML         = "mode = 'enforce'\nrollback = [{ use = 'e', reversible = true }]\n"
)

var toFormerNames = strings.NewReplacer("on_timeout", "silence", "follow_up_checks", "later_looks", "error_counters", "own_signs", "throughput", "work")

func TestBothNamesGiveTheSamePlan(t *testing.T) {
	for name, files := range map[string]struct{ daemon, plan string }{
		"plan":      {plan: "follow_up_checks = ['2h']\nerror_counters = false\n"},
		"authority": {plan: rollbackTOML + askTOML},
		"kind":      {plan: "rule = [{ kind = 'throughput', severity = 'critical' }]\n"},
		"rule name": {plan: rollbackTOML + "authority = [{ rules = ['throughput'], decide = 'auto' }]\n"},
		"defaults":  {daemon: "[defaults]\nfollow_up_checks = ['2h']\n"},
		"template": {
			daemon: "[template.web]\nerror_counters = false\nrule = [{ kind = 'throughput' }]\n",
			plan:   "extends = 'web'\nrule = [{ name = 'throughput', severity = 'critical' }]\n",
		},
	} {
		t.Run(name, func(t *testing.T) {
			load := func(daemon, plan string) rules.Plan {
				p := loadOnePlan(t, minimalDaemonTOML+executorAndGroupTOML+daemon, planWithPresetTOML+plan)
				p.Hash = ""
				return p
			}
			current := load(files.daemon, files.plan)
			if reflect.DeepEqual(current, load("", "")) {
				t.Fatal("the keys have no effect")
			}
			formerDaemon, formerPlan := toFormerNames.Replace(files.daemon), toFormerNames.Replace(files.plan)
			for _, other := range []rules.Plan{load(formerDaemon, formerPlan), load(formerDaemon, files.plan), load(files.daemon, formerPlan)} {
				if !reflect.DeepEqual(other, current) {
					t.Errorf("got  %+v\nwant %+v", other, current)
				}
			}
		})
	}
}

func TestAPlanOverridesADefaultOfTheOtherName(t *testing.T) {
	want := loadOnePlan(t, minimalDaemonTOML, planWithPresetTOML+"follow_up_checks = ['3h']\n")
	got := loadOnePlan(t, minimalDaemonTOML+"[defaults]\nfollow_up_checks = ['2h']\n", planWithPresetTOML+"later_looks = ['3h']\n")
	got.Hash = want.Hash
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

func TestBothNamesInOneTableAreRefused(t *testing.T) {
	_, problems := loadPlans(t, minimalDaemonTOML, map[string]string{"a.toml": planWithPresetTOML + "own_signs = true\nerror_counters = false\n"})
	if len(problems) == 0 || problems[0].Line != 5 || problems[0].Message != "own_signs is another name for error_counters" {
		t.Errorf("got %v", problems)
	}
}

func TestAWrongValueUnderAFormerNameKeepsItsLine(t *testing.T) {
	_, problems := loadPlans(t, minimalDaemonTOML, map[string]string{"a.toml": planWithPresetTOML + "\nlater_looks = 3\n"})
	if !problems.HasErrors() || problems[0].Line != 6 {
		t.Errorf("got %v", problems)
	}
}

func TestTheBudgetOfAServiceHasTwoNames(t *testing.T) {
	for _, key := range []string{"lane", "per_service"} {
		folder := t.TempDir()
		writeFiles(t, folder, map[string]string{"bakewatch.toml": minimalDaemonTOML + "[budget]\n" + key + " = '7 in 1h'\n"})
		d, problems := configs.LoadDaemonConfig(filepath.Join(folder, "bakewatch.toml"), newCatalogWithFakeIntegrations())
		if problems.HasErrors() || d.UnattendedRollbackBudgets.PerLane.MaxUnattendedRollbacks != 7 {
			t.Errorf("%s: %v", key, problems)
		}
	}
}

func TestAnOwnRuleKeepsTheNameThroughput(t *testing.T) {
	const own = "rule = [{ name = 'throughput', kind = 'query', expr = 'x', min = 1 }]\n"
	p := loadOnePlan(t, minimalDaemonTOML+executorAndGroupTOML, planWithPresetTOML+rollbackTOML+own+"authority = [{ rules = ['throughput'], decide = 'auto' }]\n")
	if spec, _ := p.FindRule("throughput"); spec.Kind != "query" || p.Authorities[0].RuleNames[0] != "throughput" {
		t.Errorf("the rule is of the kind %q, and the authority is for %q", spec.Kind, p.Authorities[0].RuleNames)
	}
}

func TestAProblemNamesAKeyAsTheFileDoes(t *testing.T) {
	for written, text := range map[string]string{
		"later_looks":      "later_looks = 3\n",
		"later_looks[0]":   "later_looks = [true]\n",
		"follow_up_checks": "follow_up_checks = 3\n",
		"silence":          "[[authority]]\ndecide = 'auto'\nsilence = 'keep'\n",
	} {
		_, problems := loadPlans(t, minimalDaemonTOML, map[string]string{"a.toml": planWithPresetTOML + text})
		if !slices.ContainsFunc(problems, func(p configs.Problem) bool { return strings.HasPrefix(p.Message, written+" ") }) {
			t.Errorf("no problem begins with %s: %v", written, problems)
		}
	}
}
