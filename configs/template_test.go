package configs_test

import (
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	daemonWithVotersTOML = minimalDaemonTOML + "[executor.deployer]\nuse = 'exec'\ncommand = ['/x']\n[group.oncall]\npeople = ['ana', 'ben']\n"
	tenLineTemplateTOML  = `[template.web]
preset = "prometheus-http"
mode = "enforce"
select.version = "version"
labels.pci = "true"
[[template.web.rollback]]
use = "deployer"
reversible = true
[[template.web.authority]]
decide = "ask"
`
	templateRulesTOML = "[[template.web.rule]]\nkind = 'error-rate'\nmax = '1%'\n[[template.web.rule]]\nname = 'slow'\nkind = 'latency'\njudge = 'threshold'\nmax = '500ms'\nfor = '10m'\n"
	extendingPlanTOML = planHeaderTOML + "extends = 'web'\n"
)

func newExtendingPlans(n int, more string) map[string]string {
	plans := map[string]string{}
	for i := range n {
		plans[fmt.Sprintf("s%03d.toml", i)] = strings.Replace(extendingPlanTOML, "checkout", fmt.Sprint("service-", i), 1) + more
	}
	return plans
}

func TestTwoHundredServicesShareTenLines(t *testing.T) {
	plans, problems := loadPlans(t, daemonWithVotersTOML+tenLineTemplateTOML, newExtendingPlans(200, ""))
	if len(plans) != 200 || len(problems) > 0 || strings.Count(tenLineTemplateTOML, "\n") != 10 {
		t.Fatalf("%d plans: %v", len(plans), problems)
	}
	for _, p := range plans {
		text := newCatalogWithFakeIntegrations().ExplainPlan(p)
		for _, want := range []string{"1 of oncall must agree", `Rule "error-rate"`, `Rule "latency"`, `Rollbacks run "deployer"`, `from template "web"`} {
			if !strings.Contains(text, want) {
				t.Fatalf("no %q in\n%s", want, text)
			}
		}
	}
}

func TestPlanMovedIntoTemplateStaysTheSame(t *testing.T) {
	const daemon = minimalDaemonTOML + "[executor.e]\nuse = 'exec'\ncommand = ['/x']\n[group.oncall]\npeople = ['ana', 'ben']\n[group.duty]\npeople = ['cleo', 'dan']\n[calendar.night]\nhours = ['22:00-06:00']\n"
	rapid.Check(t, func(r *rapid.T) {
		text := drawRandomValidPlanTOML(r)
		lines := strings.SplitAfterN(text, "\n", 3)
		template := "[template.t]\n" + strings.NewReplacer("\n[[", "\n[[template.t.", "\n[", "\n[template.t.").Replace(lines[2])
		want := loadOnePlan(t, daemon, text)
		got := loadOnePlan(t, daemon+template, lines[0]+lines[1]+"extends = 't'\n")
		if got.TemplateName, got.Hash = "", want.Hash; !reflect.DeepEqual(got, want) {
			r.Fatalf("\n got %+v\nwant %+v", got, want)
		}
	})
}

func TestRulesOfATemplateHaveNoStrongerModeThanThePlanSets(t *testing.T) {
	daemon := daemonWithVotersTOML + tenLineTemplateTOML + "[[template.web.rule]]\nkind = 'error-rate'\nmode = 'enforce'\n[[template.web.rule]]\nkind = 'latency'\nmode = 'shadow'\n"
	for own, want := range map[string]rules.EnforcementMode{
		"mode = 'shadow'": rules.ModeShadow, "mode = 'notify'": rules.ModeNotify, "": rules.ModeEnforce,
		"mode = 'notify'\n[[rule]]\nkind = 'error-rate'\nmode = 'enforce'": rules.ModeEnforce,
	} {
		if got := loadOnePlan(t, daemon, extendingPlanTOML+own).Rules; got[0].EnforcementMode != want || got[1].EnforcementMode != rules.ModeShadow {
			t.Errorf("with %q, the modes are %v and %v", own, got[0].EnforcementMode, got[1].EnforcementMode)
		}
	}
}

func TestPlanOverridesTemplate(t *testing.T) {
	plans, problems := loadPlans(t, daemonWithVotersTOML+tenLineTemplateTOML+templateRulesTOML, map[string]string{
		"a.toml": extendingPlanTOML + "labels.team = 'a'\nrollback = []\nselect.join = { metric = 'm', on = ['job'], label = 'l' }\n" +
			"[[rule]]\nkind = 'up'\n[[rule]]\nname = 'slow'\nmax = '2s'\n[[rule]]\nname = 'error-rate'\nkind = 'query'\nexpr = 'x'\nmin = 1\n[[authority]]\nrules = ['slow']\ndecide = 'notify'\n",
		"b.toml": strings.Replace(extendingPlanTOML, "checkout", "search", 1),
	})
	if len(plans) != 2 {
		t.Fatal(problems)
	}
	a, b := plans[0], plans[1]
	for _, p := range []*rules.Plan{&a, &b} {
		p.Rules = slices.DeleteFunc(p.Rules, func(s rules.RuleSpec) bool { return s.Origin == rules.OriginPreset })
	}
	switch {
	case len(withoutLifeRules(a)) != 3 || a.Rules[0].Kind != "query" || strings.Contains(string(a.Rules[0].Options), "1%") || a.Rules[2].Name != "up":
		t.Errorf("rules: %+v", a.Rules)
	case a.Rules[1].MinBreachDuration != minutesToDuration(10) || !strings.Contains(string(a.Rules[1].Options), `"2s"`):
		t.Errorf("the merged rule: %+v", a.Rules[1])
	case len(a.Labels) != 2 || a.SeriesSelection.VersionLabel != "" || len(a.Rollbacks) != 0 || len(a.Authorities) != 1:
		t.Errorf("%+v", a)
	case len(b.Labels) != 1 || len(withoutLifeRules(b)) != 2 || !strings.Contains(string(b.Rules[1].Options), "500ms") || b.SeriesSelection.VersionLabel != "version":
		t.Errorf("one plan changed the template for the next: %+v", b)
	}
}

func lineOfText(text, part string) int {
	before, _, _ := strings.Cut(text, part)
	return strings.Count(before, "\n") + 1
}

func TestMistakeInTemplateRejectsDaemonFile(t *testing.T) {
	for mistake, want := range map[string]string{
		"bakee = '1m'":                                             `unknown key "bakee"`,
		"service = 'x'":                                            "service is not allowed in a template",
		"preset = 'istoi'":                                         `did you mean "istio"`,
		"source = 'other'":                                         "there is no [prometheus.other]",
		"notify.chat = ['slak']":                                   "there is no [channel.slak]",
		"rollback = [{ use = 'deploy' }]":                          `template "x", rollback 1: use: there is no [executor.deploy]`,
		"rule = [{ kind = 'up', maxx = 1 }]":                       `unknown key "maxx"`,
		"rule = [{ kind = 'query', expr = '('}]":                   "^",
		"stage = [{ at = '5%', bake = 3 }]":                        "bake must be a duration",
		"authority = [{ decide = 'ask', needs = { onkall = 1 } }]": "there is no [group.onkall]",
	} {
		folder, text := t.TempDir(), daemonWithVotersTOML+"[template.x]\n"+mistake
		writeFiles(t, folder, map[string]string{"bakewatch.toml": text})
		d, problems := configs.LoadDaemonConfig(filepath.Join(folder, "bakewatch.toml"), newCatalogWithFakeIntegrations())
		if d != nil || len(problems) != 1 || problems[0].Line != lineOfText(text, mistake) || !strings.Contains(problems.String(), want) {
			t.Errorf("%s: %v", mistake, problems)
		}
	}
}

func TestProblemsPointToTheFileThatSetsTheKey(t *testing.T) {
	daemon := daemonWithVotersTOML + tenLineTemplateTOML + templateRulesTOML
	_, problems := loadPlans(t, daemon, newExtendingPlans(20, "bake = '8m'\n"))
	want := fmt.Sprintf(`bakewatch.toml:%d:7: rule "slow": for (10m) must be shorter than bake (8m)`, lineOfText(daemon, "for = "))
	if len(problems) != 1 || !strings.Contains(problems.String(), want) || !strings.Contains(problems.String(), "s000.toml and 19 more") {
		t.Errorf("got %v, want %s", problems, want)
	}
	for text, want := range map[string]string{
		extendingPlanTOML + "[[rule]]\nname = 'slow'\nmax = 'soon'\n":            `a.toml:6:7: rule "slow": max`,
		extendingPlanTOML + "[[rule]]\nname = 'slwo'\nmax = '1s'\n":              `a.toml:4:3: rule "slwo": kind is required`,
		extendingPlanTOML + "select = 1\n":                                       "a.toml:4:10: select must be a table",
		extendingPlanTOML + strings.Repeat("[[rule]]\nkind = 'error-rate'\n", 2): `a.toml:6:3: rule "error-rate": another rule is also named`,
		planHeaderTOML + "extends = 'wbe'\n":                                     "a.toml:3:11: extends: there is no [template.wbe]",
	} {
		if plans, problems := loadPlans(t, daemon, map[string]string{"a.toml": text}); len(plans) != 0 || len(problems) != 1 || !strings.Contains(problems.String(), want) {
			t.Errorf("got %v, want %s", problems, want)
		}
	}
}

func TestExtendsWithoutDaemonFileIsOneError(t *testing.T) {
	folder := t.TempDir()
	writeFiles(t, folder, newExtendingPlans(3, ""))
	files, _ := filepath.Glob(filepath.Join(folder, "*"))
	plans, problems := configs.LoadAndCheckPlanFiles(files, nil, newCatalogWithFakeIntegrations())
	if errors := slices.DeleteFunc(problems, func(p configs.Problem) bool { return p.IsWarning }); len(plans) != 0 || len(errors) != 1 {
		t.Errorf("%d plans: %v", len(plans), errors)
	}
}

func TestTemplateCannotEvadePolicy(t *testing.T) {
	const policy = "[[assign]]\nservices = ['checkout']\ntier = 1\nlabels.pci = 'true'\n[[policy]]\ntier = [1]\nlabels.pci = 'true'\nmost = 'notify'\n"
	p := loadOnePlan(t, daemonWithVotersTOML+policy+"[template.web]\ntier = 4\nlabels.pci = 'false'\npreset = 'istio'\nauthority = [{ decide = 'auto' }]\n", extendingPlanTOML)
	if len(p.PowerLimitPolicies) != 1 || p.PowerLimitPolicies[0].MaxPower != rules.PowerNotify || p.Tier != 1 || p.Labels["pci"] != "true" {
		t.Errorf("%+v", p)
	}
}

func TestPlansFollowTheirTemplateOrKeepLastGoodVersion(t *testing.T) {
	h := newConfigFixture(t, nil)
	setTemplate := func(text string) {
		writeFiles(t, h.configDir, map[string]string{"bakewatch.toml": daemonWithVotersTOML + text})
	}
	setTemplate("[template.web]\npreset = 'istio'\nbake = '20m'\n")
	h.writeAndLoadPlans(map[string]string{"a.toml": extendingPlanTOML})
	watcher, _ := startConfigWatcher(t, h, waitTimeout)
	for _, step := range []struct{ template, bake, problem string }{
		{"[template.web]\npreset = 'istio'\nbake = '40m'\n", "40m", ""},
		{"[template.web]\npreset = 'istio'\nbake = 'long'\n", "40m", ""}, // the daemon's file is rejected
		{"", "40m", "there is no [template.web]"},
		{"[template.web]\npreset = 'istio'\nbake = '5m'\nwarm_up = '9m'\n", "40m", "warm_up (9m) must be shorter"},
	} {
		setTemplate(step.template)
		var err error
		if h.loadedConfig, err = watcher.Reload(t.Context()); err != nil {
			t.Fatal(err)
		}
		if problems := h.loadedConfig.ProblemsInPlanFile("plans/a.toml"); h.bakeDurationOf("checkout") != step.bake || problems.HasErrors() != (step.problem != "") || !strings.Contains(problems.String(), step.problem) {
			t.Fatalf("%+v: bake %s, %v", step, h.bakeDurationOf("checkout"), problems)
		}
	}
	h.forgetLoadedConfig()
	if h.writeAndLoadPlans(nil); h.bakeDurationOf("checkout") != "40m" {
		t.Errorf("after a restart: %v", h.loadedConfig.Problems)
	}
}
