package configs_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
)

const companyTOML = `
plans = ["plans/**/*.toml"]
prometheus.main.url = "http://127.0.0.1:9090"
notify = { chat = ["all"], page = ["pager"], stakeholders = ["all"] }
group.oncall.people = ["olga", "omar"]

[channel]
all    = { use = "webhook", url = "http://127.0.0.1/all" }
pager  = { use = "webhook", url = "http://127.0.0.1/pager" }
pay    = { use = "webhook", url = "http://127.0.0.1/pay" }
search = { use = "webhook", url = "http://127.0.0.1/search" }

[executor]
script = { use = "exec", command = ["/bin/true"] }
vault  = { use = "exec", command = ["/bin/true"] }
money  = { use = "exec", command = ["/bin/true"], env = { WORKLOAD = "Deployment/till" } }

[template.standard]
preset         = "prometheus-http"
select.version = "version"
mode           = "shadow"
rollback       = [{ use = "script", reversible = true }]
authority      = [{ decide = "ask" }]

[team]
payments = { template = "standard", mode = "enforce", notify.chat = ["pay"], people = ["ana", "ben"], folders = ["plans/pay"], services = ["pay-*"], executors = ["vault"], namespaces = ["money"] }
search   = { template = "standard", notify = { chat = ["search"], stakeholders = [] }, folders = ["plans/search"] }
roaming  = { template = "standard" }
`

func ownedPlan(service, owner, more string) string {
	return fmt.Sprintf("service = %q\nowner = %q\n%s", service, owner, more)
}

func TestServiceAndOwnerAreAWholePlan(t *testing.T) {
	for _, c := range []struct{ file, owner, more, want string }{
		{"pay/a.toml", "payments", "", "enforce [pager] [pay] [all] map[payments:[ana ben]]"},
		{"pay/a.toml", "payments", "mode = 'notify'\nnotify.page = ['all']", "notify [all] [pay] [all] map[payments:[ana ben]]"},
		{"search/a.toml", "search", "", "shadow [pager] [search] [] map[oncall:[olga omar]]"},
		{"a.toml", "roaming", "notify.chat = ['log']", "shadow [pager] [log] [all] map[oncall:[olga omar]]"},
		{"a.toml", "no-such-team", "extends = 'standard'\nnotify.chat = ['all']", "shadow [] [all] [] map[oncall:[olga omar]]"},
	} {
		plans, problems := loadPlans(t, companyTOML, map[string]string{c.file: ownedPlan("a", c.owner, c.more)})
		if len(problems) > 0 {
			t.Fatal(c.owner, problems)
		}
		p, n := plans[0], plans[0].NotificationChannels
		if got := fmt.Sprint(p.Rules[0].EnforcementMode, " ", n.PagingChannels, n.ChatChannels, n.StakeholderChannels, p.PeopleByGroup); got != c.want {
			t.Errorf("%s %s: got %s, want %s", c.owner, c.more, got, c.want)
		}
	}
}

func TestATeamTakesNothingOfAnother(t *testing.T) {
	for name, c := range map[string]struct {
		plan, want string
		isWarning  bool
	}{
		"its name":                {plan: ownedPlan("a", "payments", ""), want: "[team.payments] can't be named in this file"},
		"an unbound team's name":  {plan: ownedPlan("a", "roaming", ""), want: "this folder belongs to [team.search]"},
		"its channel":             {plan: ownedPlan("a", "search", "notify.page = ['pay']"), want: `the channel "pay" belongs to [team.payments]`},
		"its executor":            {plan: ownedPlan("a", "search", "rollback = [{ use = 'vault' }]"), want: `the executor "vault" is reserved for another team`},
		"its namespace":           {plan: ownedPlan("a", "search", "rollback = [{ use = 'money' }]"), want: `the namespace "money" is reserved for another team`},
		"its service":             {plan: ownedPlan("pay-api", "search", ""), want: `the service "pay-api" is reserved for another team`},
		"its service as an alias": {plan: ownedPlan("a", "search", "aliases = ['pay-old']"), want: "reserved for another team"},
		"without a team's name":   {plan: ownedPlan("a", "other", "extends = 'standard'\nnotify.chat = ['pay']"), want: "belongs to [team.payments]"},
		"a misspelt owner":        {plan: ownedPlan("a", "serach", "extends = 'standard'"), want: "there is no [team.serach]", isWarning: true},
	} {
		plans, problems := loadPlans(t, companyTOML, map[string]string{"pay/api.toml": ownedPlan("pay-api", "payments", ""), "search/a.toml": c.plan})
		if !strings.Contains(problems.String(), c.want) || problems.HasErrors() == c.isWarning {
			t.Errorf("%s: got %v", name, problems)
		}
		if !slices.ContainsFunc(plans, func(p rules.Plan) bool { return p.File == "plans/pay/api.toml" }) {
			t.Errorf("%s: the other team has lost its plan", name)
		}
	}
}

func TestMistakesInATeamRejectTheFile(t *testing.T) {
	for keys, want := range map[string]string{
		`x = { template = "standrad" }`: `did you mean "standard"?`,
		`x = { notify.chat = ["no"] }`:  "there is no [channel.no]",
		`x = { folders = ["a/**"] }`:    "is not a folder",
		`x = { executors = ["no"] }`:    "there is no [executor.no]",
		`x = { people = [] }`:           "people is required",
		`x = { chat = ["all"] }`:        `unknown key "chat"`,
		`oncall = { people = ["a"] }`:   "there is a [group.oncall] too",
	} {
		expectDaemonConfigProblem(t, companyTOML+keys, want, false)
	}
}

func TestExplainSaysWhereEachValueComesFrom(t *testing.T) {
	h, catalog := newConfigFixture(t, nil), newCatalogWithFakeIntegrations()
	writeFiles(t, h.configDir, map[string]string{
		"bakewatch.toml": companyTOML + "[defaults]\nbake = '1h'\nmode = 'notify'", "plans/pay/a.toml": ownedPlan("a", "payments", "rule = [{ kind = 'latency', max = '1s' }]"),
	})
	catalog.KeepsSources = true
	d, _ := configs.LoadDaemonConfig(h.daemonConfigFilePath(), catalog)
	plans, problems := configs.LoadConfiguredPlans(d, catalog)
	if len(plans) != 1 {
		t.Fatal(problems)
	}
	const want = `Its values come from:
    plans/pay/a.toml: owner, rule.latency.kind, rule.latency.max, service
    [team.payments]: extends, mode, notify.chat
    [template.standard]: authority, preset, rollback, select.version
    [defaults]: bake
    [notify]: notify.page, notify.stakeholders
`
	if got := catalog.ExplainPlan(plans[0]); !strings.Contains(got, want) {
		t.Errorf("got %s", got)
	}
}

func TestTwoServicesCannotSwapTheirNames(t *testing.T) {
	a, b := "bake = '10m'\n", "bake = '20m'\n"
	for _, restarts := range []bool{false, true} {
		h := newTeamsFixture(t, map[string]string{"1.toml": teamPlan("a", a), "2.toml": teamPlan("b", b), "3.toml": teamPlan("c", "")})
		load := func(first, second string) configs.LoadedConfig {
			if restarts {
				h.forgetLoadedConfig()
			}
			return h.writeAndLoadPlans(map[string]string{"1.toml": first, "2.toml": second})
		}
		swapped := load(teamPlan("b", a), teamPlan("a", b))
		if !strings.Contains(swapped.Problems.String(), "a and b can't swap their names") || len(swapped.PlansInForce) != 3 || h.bakeDurationOf("a") != "10m" {
			t.Errorf("a bakes for %s: %v", h.bakeDurationOf("a"), swapped.Problems)
		}
		if moved := load(teamPlan("b", b), teamPlan("a", a)); moved.Problems.HasErrors() {
			t.Errorf("files that swap their contents: %v", moved.Problems)
		}
	}
}

func TestPeopleHearOfAnOwnersTypoThatCostsTheRollback(t *testing.T) {
	const withoutRollback = "preset = 'prometheus-http'\nselect.version = 'version'"
	for _, c := range []struct {
		owner, more string
		isTold      bool
	}{{"serach", withoutRollback, true}, {"serach", "extends = 'standard'", false}, {"squad", withoutRollback, false}} {
		plans, problems := loadPlans(t, companyTOML, map[string]string{"search/a.toml": ownedPlan("a", c.owner, c.more)})
		if len(plans) != 1 || strings.Contains(plans[0].Origin.Mistake, "there is no [team.") != c.isTold {
			t.Errorf("%+v: got %d plans, %v", c, len(plans), problems)
		}
	}
}
