package configs_test

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
)

// planTOMLForService returns a plan with two rules that are judged by tests.
func planTOMLForService(service, more string) string {
	return "service = '" + service + "'\nowner = 'team'\n" + more + `
[select]
match = { job = "$service" }

[[rule]]
name = "slow"
kind = "latency"
histogram = "` + service + `_seconds"
max = "500ms"

[[rule]]
kind = "error-rate"
errors = 'r_total{code=~"5.."}'
requests = 'r_total'
` + notifySectionTOML
}

const referenceServicesTOML = "reference_services = ['search', 'cart']\n"

// loadConfigFromTOML loads a daemon's file and plans.
func loadConfigFromTOML(t *testing.T, daemon string, plans map[string]string) configs.LoadedConfig {
	t.Helper()
	folder := t.TempDir()
	writeFiles(t, folder, map[string]string{"bakewatch.toml": daemon})
	for name, text := range plans {
		writeFiles(t, filepath.Join(folder, "plans"), map[string]string{name: text})
	}
	d, problems := configs.LoadDaemonConfig(filepath.Join(folder, "bakewatch.toml"), newCatalogWithFakeIntegrations())
	if d == nil {
		t.Fatal(problems)
	}
	return configs.LoadPlansOrLastGoodAndStoreNew(context.Background(), d, newCatalogWithFakeIntegrations(), configs.LoadedConfig{}, nil)
}

// referenceServicesKeyProblemsText returns only the problems with reference services.
func referenceServicesKeyProblemsText(problems configs.Problems) string {
	return slices.DeleteFunc(slices.Clone(problems), func(p configs.Problem) bool { return !strings.HasPrefix(p.Message, "reference_services:") }).String()
}

func TestPlanForResolvesReferenceServices(t *testing.T) {
	config := loadConfigFromTOML(t, minimalDaemonTOML, map[string]string{
		"a.toml": planTOMLForService("checkout", referenceServicesTOML), "b.toml": planTOMLForService("search", ""),
		"c.toml": planTOMLForService("cart", "environments = ['staging']\n"),
	})
	p, ok := config.PlanForServiceAndEnvironment("checkout", "production")
	if !ok || len(withoutLifeRules(p)) != 2 || len(p.Rules[0].ReferenceServices) != 2 {
		t.Fatalf("%+v, %v", p.Rules, config.Problems)
	}
	for i, kind := range []string{"latency", "error-rate"} {
		search, cart := p.Rules[i].ReferenceServices[0], p.Rules[i].ReferenceServices[1]
		if search.Service != "search" || search.MissingReason != "" || search.RuleSpec == nil || search.RuleSpec.Kind != kind || search.SeriesSelection.LabelMatchers["job"] != "$service" {
			t.Errorf("%+v", search)
		}
		if cart.Service != "cart" || cart.MissingReason != "cart has no plan for production." || cart.RuleSpec != nil {
			t.Errorf("%+v", cart)
		}
	}
	if !strings.Contains(string(p.Rules[0].ReferenceServices[0].RuleSpec.Options), "search_seconds") {
		t.Errorf("%s", p.Rules[0].ReferenceServices[0].RuleSpec.Options)
	}
	if _, err := newCatalogWithFakeIntegrations().BuildRules(p); err != nil {
		t.Error(err)
	}
	if p, _ = config.PlanForServiceAndEnvironment("search", "production"); p.Rules[0].ReferenceServices != nil {
		t.Errorf("a plan without reference_services has %+v", p.Rules[0].ReferenceServices)
	}
	if config.PlansInForce[0].Rules[0].ReferenceServices != nil {
		t.Error("PlanForServiceAndEnvironment changes the plan in force")
	}
}

func TestReferenceServiceWarnings(t *testing.T) {
	two := minimalDaemonTOML + "\n[prometheus.other]\nurl = 'http://127.0.0.1:9099'\n"
	limits := strings.Replace(planTOMLForService("search", ""), `kind = "latency"`, "kind = \"latency\"\njudge = \"threshold\"", 1)
	for name, test := range map[string]struct{ daemon, own, search, want string }{
		"no plan":                          {minimalDaemonTOML, "reference_services = ['serach']\n", planTOMLForService("search", ""), `plans/a.toml:3:23: warning: reference_services: serach has no plan; did you mean "search"?`},
		"plan for another environment":     {minimalDaemonTOML, "reference_services = ['search']\nenvironments = ['production']\n", planTOMLForService("search", "environments = ['staging']\n"), `reference_services: search has no plan for production; remove it, or change that plan`},
		"service that depends on this one": {minimalDaemonTOML, "reference_services = ['search']\n", planTOMLForService("search", "depends_on = ['checkout']\n"), `reference_services: search depends on checkout and fails with it`},
		"another Prometheus":               {two, "source = 'main'\nreference_services = ['search']\n", planTOMLForService("search", "source = 'other'\n"), `reference_services: search has its metrics in another Prometheus (other)`},
		"no matching rule":                 {minimalDaemonTOML, "reference_services = ['search']\n", limits, `reference_services: search has no latency rule that is judged by a test`},
		"dependency":                       {minimalDaemonTOML, "reference_services = ['search']\ndepends_on = ['search']\n", planTOMLForService("search", ""), `reference_services: "search" is also in depends_on`},
		"no warnings":                      {minimalDaemonTOML, "reference_services = ['search']\n", planTOMLForService("search", ""), ""},
		"no rule that uses them":           {minimalDaemonTOML, "", planHeaderTOML + "reference_services = ['search']\n" + thresholdRuleTOML + notifySectionTOML, `reference_services: no rule uses them`},
	} {
		t.Run(name, func(t *testing.T) {
			plans := map[string]string{"a.toml": planTOMLForService("checkout", test.own), "b.toml": test.search}
			if test.own == "" {
				plans["a.toml"] = test.search
				plans["b.toml"] = planTOMLForService("search", "")
			}
			loaded, problems := loadPlans(t, test.daemon, plans)
			text := referenceServicesKeyProblemsText(problems)
			if problems.HasErrors() || len(loaded) != 2 || !strings.Contains(text, test.want) || test.want == "" && text != "" {
				t.Errorf("%d plans: %s\nwant %s", len(loaded), text, test.want)
			}
			if strings.Count(text, "reference_services:") > 1 {
				t.Errorf("there are duplicates: %s", text)
			}
		})
	}
}

func TestCheckPlansUsesReferenceServices(t *testing.T) {
	folder := t.TempDir()
	writeFiles(t, folder, map[string]string{"bakewatch.toml": minimalDaemonTOML})
	writeFiles(t, filepath.Join(folder, "plans"), map[string]string{"a.toml": planTOMLForService("checkout", referenceServicesTOML), "b.toml": planTOMLForService("search", "")})
	d, _ := configs.LoadDaemonConfig(filepath.Join(folder, "bakewatch.toml"), newCatalogWithFakeIntegrations())
	_, problems := configs.LoadAndCheckPlanFiles([]string{filepath.Join(folder, "plans", "a.toml")}, d, newCatalogWithFakeIntegrations())
	if text := referenceServicesKeyProblemsText(problems); !strings.HasSuffix(text, `plans/a.toml:3:33: warning: reference_services: cart has no plan; use "search"`) {
		t.Error(text)
	}
}

// A team's mistake must not affect other teams' plans.
func TestReferenceServiceUsesLastGoodVersion(t *testing.T) {
	folder := t.TempDir()
	writeFiles(t, folder, map[string]string{"bakewatch.toml": minimalDaemonTOML})
	writeFiles(t, filepath.Join(folder, "plans"), map[string]string{"a.toml": planTOMLForService("checkout", "reference_services = ['search']\n"), "b.toml": planTOMLForService("search", "")})
	d, _ := configs.LoadDaemonConfig(filepath.Join(folder, "bakewatch.toml"), newCatalogWithFakeIntegrations())
	before := configs.LoadPlansOrLastGoodAndStoreNew(t.Context(), d, newCatalogWithFakeIntegrations(), configs.LoadedConfig{}, nil)
	writeFiles(t, filepath.Join(folder, "plans"), map[string]string{"b.toml": "service = 'search'\nownr = 'typo'\n"})
	now := configs.LoadPlansOrLastGoodAndStoreNew(t.Context(), d, newCatalogWithFakeIntegrations(), before, nil)
	p, ok := now.PlanForServiceAndEnvironment("checkout", "production")
	if !ok || p.Rules[0].ReferenceServices[0].RuleSpec == nil || strings.Contains(now.Problems.String(), "reference_services") {
		t.Errorf("%+v\n%s", p.Rules, now.Problems)
	}
}

func TestPlanTooLargeForReferenceServices(t *testing.T) {
	var many strings.Builder
	for i := range 60 {
		fmt.Fprintf(&many, "\n[[rule]]\nname = 'r%d'\nkind = 'error-rate'\nerrors = 'e_total{path=~\"%s\"}'\nrequests = 'r_total'\n", i, strings.Repeat("x", 300))
	}
	plan := func(service, more string) string {
		return "service = '" + service + "'\nowner = 'team'\n" + more + many.String() + notifySectionTOML
	}
	config := loadConfigFromTOML(t, minimalDaemonTOML, map[string]string{
		"a.toml": plan("checkout", referenceServicesTOML), "b.toml": plan("search", ""), "c.toml": plan("cart", ""),
	})
	p, _ := config.PlanForServiceAndEnvironment("checkout", "production")
	if p.Rules = withoutLifeRules(p); len(p.Rules) != 60 || slices.ContainsFunc(p.Rules, func(s rules.RuleSpec) bool {
		return len(s.ReferenceServices) != 2 || s.ReferenceServices[0].RuleSpec != nil || !strings.Contains(s.ReferenceServices[0].MissingReason, "too large")
	}) {
		t.Errorf("%d rules, %v", len(p.Rules), config.Problems)
	}
}

func TestExplainReferenceServices(t *testing.T) {
	p := loadOnePlan(t, minimalDaemonTOML, planTOMLForService("checkout", referenceServicesTOML))
	want := `Reference services: search and cart. If they get worse at the same time, "slow" and "error-rate" won't flag the deployment for it.`
	if text := newCatalogWithFakeIntegrations().ExplainPlan(p); !strings.Contains(text, want) {
		t.Errorf("%s is missing in:\n%s", want, text)
	}
}

func TestWeatherIsAnotherNameForReferenceServices(t *testing.T) {
	old, current := checkoutPlanTOML("weather = ['a']"), checkoutPlanTOML("reference_services = ['a']")
	if loadOnePlan(t, minimalDaemonTOML, old).Hash != loadOnePlan(t, minimalDaemonTOML, current).Hash {
		t.Error("the plans differ")
	}
	if _, problems := loadPlans(t, minimalDaemonTOML, map[string]string{"a.toml": "weather = ['b']\n" + current}); !problems.HasErrors() {
		t.Error("a plan has both keys")
	}
}
