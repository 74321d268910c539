package configs_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/BurntSushi/toml"
	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/configs"
	_ "github.com/bakewatch/bakewatch/internal/testkit/testheap"
	_ "github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
)

var configWithAliases = configs.LoadedConfig{PlansInForce: []rules.Plan{
	{Service: "shop", File: "shop.toml", CoveredEnvironments: []string{"production"}, Aliases: []string{"shop-ns/shop/shop", "argocd/shop/*", "shop-*", "/production/eu-1", "prod-*"}},
	{Service: "shop-api", File: "api.toml", CoveredEnvironments: []string{"production", "staging"}, Aliases: []string{"shop-backend", "shop-v?", "/*/eu-1"}},
	{Service: "search", File: "search.toml", Aliases: []string{"https://kubernetes.default.svc", "/staging/*"}},
	{Service: "pay", CoveredEnvironments: []string{"production"}, Aliases: []string{"*/pay/*", "/*/us", "https://*.acme.dev"}},
	{Service: "dev-portal", CoveredEnvironments: []string{"qa"}, Aliases: []string{"argocd/dev-portal", "/*/us"}},
}}

func TestAliasesLeadToThePlansNames(t *testing.T) {
	for announced, want := range map[string]string{
		"shop-ns/shop/shop /production/eu-1":    "shop production",
		"argocd/shop/app prod-eu":               "shop production",
		"shop-api /staging/eu-1":                "shop-api staging",
		"shop-backend production":               "shop-api production",
		"search https://kubernetes.default.svc": "search production",
		"search /staging/eu-1":                  "search staging",
		"pay https://k8s.acme.dev":              "pay production",
		// These must not reach a plan.
		"pay /staging/us":            "pay staging/us",
		"pay /pre-production/us":     "pay pre-production/us",
		"pay https://qa.acme.dev":    "pay https://qa.acme.dev",
		"uat/pay/app /main/us":       "pay uat",
		"shop-staging production":    "shop staging",
		"prod-db production":         "prod-db production",
		"argocd/dev-portal /prod/us": "dev-portal prod/us",
		"shop-v2 production":         "shop-v2 production",
		"shop shop-preview":          "shop shop-preview",
		"prod-db prod-eu":            "prod-db prod-eu",
		"shop-api /lab/eu-1":         "shop-api lab/eu-1",
	} {
		service, environment, _ := strings.Cut(announced, " ")
		if d := configWithAliases.ResolveAliases(rules.Deployment{Service: service, Environment: environment}); d.Service+" "+d.Environment != want {
			t.Errorf("%s: %s %s, want %s", announced, d.Service, d.Environment, want)
		}
	}
}

func TestFollowingTheSuggestionMakesTheEventMatch(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		config := configs.LoadedConfig{PlansInForce: []rules.Plan{{
			Service: "shop", File: "shop.toml", Aliases: []string{"store"},
			CoveredEnvironments: rapid.SampledFrom([][]string{nil, {"production"}, {"production", "qa"}}).Draw(t, "environments"),
		}}}
		d := rules.Deployment{
			Service:     rapid.StringMatching(`(argocd/)?(Shop|shpo|shop-qa|shop-dev|shop-[a-z]{2})`).Draw(t, "service"),
			Environment: rapid.StringMatching(`/?(production|staging|prod)(/eu-1)?`).Draw(t, "environment"),
		}
		suggestion, plan := config.SuggestPlanFor(config.ResolveAliases(d)), &config.PlansInForce[0]
		_, lines, _ := strings.Cut(suggestion, ", set this there: ")
		keys := struct{ Aliases, Environments []string }{plan.Aliases, plan.CoveredEnvironments}
		_, err := toml.Decode(strings.ReplaceAll(lines, " and ", "\n"), &keys)
		plan.Aliases, plan.CoveredEnvironments = keys.Aliases, keys.Environments
		got := config.ResolveAliases(d)
		if err != nil || got.Service != "shop" || !plan.CoversEnvironment(got.Environment) || strings.Contains(d.Environment, "staging") && got.Environment == "production" {
			t.Fatalf("%q leads to %s (%v)", suggestion, got.LaneID(), err)
		}
	})
}

func TestAliasesAreChecked(t *testing.T) {
	for alias, want := range map[string]string{"argocd/*": "", "**": "would match other services", "shop[": "not a simple glob"} {
		plans, problems := loadPlans(t, "plans = ['plans/*.toml']\n[prometheus.main]\nurl = 'http://127.0.0.1:9090'\n", map[string]string{"a.toml": planHeaderTOML + "aliases = ['" + alias + "']" + thresholdRuleTOML + notifySectionTOML})
		if problems.HasErrors() != (want != "") || !strings.Contains(fmt.Sprint(problems), want) || want == "" && len(plans[0].Aliases) != 1 {
			t.Errorf("%s: %v", alias, problems)
		}
	}
}
