package configs_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
)

func TestOnePlanHasItsProblemsWithoutLoadingAllOthers(t *testing.T) {
	const errorRate = "preset = 'prometheus-http'\nselect.version = 'version'\nowner = 'team'\n"
	const waves = "environments = [%q]\nready.waves = [[%q], [%[1]q]]\n"
	files := map[string]string{
		"one.toml":         teamPlan("one", "rollback = [{ use = 'one' }]\n"),
		"by-template.toml": teamPlan("thief", "extends = 't'\n"),
		"alias.toml":       teamPlan("alias", "aliases = ['argocd/shop', 'prod']\n"),
		"shop.toml":        teamPlan("shop", "aliases = ['argocd/shop']\n"),
		"two.toml":         teamPlan("second", "rollback = [{ use = 'two' }]\n"),
		"refers.toml":      "service = 'refers'\nreference_services = ['caller', 'secnod']\n" + errorRate,
		"caller.toml":      "service = 'caller'\ndepends_on = ['refers']\n" + errorRate,
		"east.toml":        teamPlan("cycle", fmt.Sprintf(waves, "east", "west")),
		"west.toml":        teamPlan("cycle", fmt.Sprintf(waves, "west", "east")),
		"bystander.toml":   teamPlan("bystander", "aliases = ['prod']\n"),
	}
	h := newTeamsFixture(t, files)
	d := h.loadedConfig.DaemonConfig
	_, all := configs.LoadConfiguredPlans(d, newCatalogWithFakeIntegrations())
	for _, want := range []string{"the workload", "the alias", "depends on refers", `did you mean "second"`, "form a cycle"} {
		if !strings.Contains(all.String(), want) {
			t.Fatalf("no plan has the problem %q:\n%v", want, all)
		}
	}
	// A broken plan claims nothing, although its outline does.
	writeFiles(t, h.configDir, map[string]string{"plans/broken.toml": teamPlan("two", "rollback = [{ use = 'two' }]\nbkae = 1\n")})
	for name := range files {
		catalog := newCatalogWithFakeIntegrations()
		build := catalog.BuildRules
		catalog.BuildRules = func(p rules.Plan) ([]rules.Rule, error) {
			if p.Service == "bystander" && name != "bystander.toml" {
				t.Errorf("%s loads the rules of a plan that doesn't concern it", name)
			}
			return build(p)
		}
		path := filepath.Join(h.configDir, "plans", name)
		want := slices.DeleteFunc(slices.Clone(all), func(p configs.Problem) bool { return p.File != path })
		if _, got := configs.LoadAndCheckPlanFiles([]string{path}, d, catalog); !slices.Equal(got, want) {
			t.Errorf("%s: got\n%v\nwant\n%v", name, got, want)
		}
	}
}

func TestTooManyPlansAreNotRead(t *testing.T) {
	h := newTeamsFixture(t, map[string]string{"shop.toml": teamPlan("shop", "")})
	shop := filepath.Join(h.configDir, "plans", "shop.toml")
	for i := range 20_000 {
		if err := os.Link(shop, fmt.Sprint(shop, i, ".toml")); err != nil {
			t.Fatal(err)
		}
	}
	reloaded := h.writeAndLoadPlans(nil)
	if !reloaded.HasPlanFor("shop", "production") {
		t.Error("a reload drops the plans in force")
	}
	_, ofAll := configs.LoadConfiguredPlans(reloaded.DaemonConfig, newCatalogWithFakeIntegrations())
	_, ofOne := configs.LoadAndCheckPlanFiles([]string{shop}, reloaded.DaemonConfig, newCatalogWithFakeIntegrations())
	for _, problems := range []configs.Problems{reloaded.Problems, ofAll, ofOne} {
		if len(problems) != 1 || !strings.Contains(problems.String(), "bakewatch.toml:2:9: plans: more than 20,000 files match") {
			t.Errorf("got %.300v", problems)
		}
	}
}

func BenchmarkCheckPlans(b *testing.B) {
	folder := b.TempDir()
	var files []string
	for i := range 2000 {
		files = append(files, filepath.Join(folder, fmt.Sprint(i, ".toml")))
		text := fmt.Sprintf("service = 's%d'\naliases = ['argocd/s%[1]d']\nowner = 'team'\npreset = 'prometheus-http'\nselect.version = 'version'", i)
		if err := os.WriteFile(files[i], []byte(text), 0o600); err != nil {
			b.Fatal(err)
		}
	}
	catalog := newCatalogWithFakeIntegrations()
	d, _ := configs.ParseDaemonConfig(filepath.Join(folder, "bakewatch.toml"), []byte(strings.Replace(minimalDaemonTOML, "plans/", "", 1)), catalog)
	for _, count := range []int{1, len(files)} {
		b.Run(fmt.Sprint(count, " of 2000"), func(b *testing.B) {
			for b.Loop() {
				if plans, problems := configs.LoadAndCheckPlanFiles(files[:count], d, catalog); len(plans) != count {
					b.Fatal(problems)
				}
			}
		})
	}
}
