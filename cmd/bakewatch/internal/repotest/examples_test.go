package repotest

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/cli"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/rules"
)

func TestCheckExplainsTheShippedExamples(t *testing.T) {
	daemon, problems := configs.LoadDaemonConfig("../../../../configs/bakewatch.toml", cli.NewComponentCatalog())
	if daemon == nil {
		t.Fatal(problems)
	}
	plans, problems := configs.LoadConfiguredPlans(daemon, cli.NewComponentCatalog())
	if problems.HasErrors() || len(plans) == 0 {
		t.Fatal(problems)
	}
	for _, plan := range plans {
		said := cli.NewComponentCatalog().ExplainPlan(plan)
		path := filepath.Join("testdata", "explain", plan.Service+".txt")
		if *shouldUpdateGeneratedFiles {
			testkit.WriteFile(t, path, said)
		}
		if want, err := os.ReadFile(path); err != nil || said != string(want) {
			t.Errorf("%s (%v): got\n%s\nupdate it with go test ./cmd/bakewatch/internal/repotest -run Examples -update", path, err, said)
		}
	}
}

// The explanation of a plan is written without package authority, so it could contradict what that decides.
func TestCheckExplainsWhatIsDecided(t *testing.T) {
	daemon, _ := configs.LoadDaemonConfig("../../../../configs/bakewatch.toml", cli.NewComponentCatalog())
	plans, _ := configs.LoadConfiguredPlans(daemon, cli.NewComponentCatalog())
	day := time.Date(2026, time.November, 23, 12, 0, 0, 0, time.UTC)
	night, freeze := day.Add(11*time.Hour), day.AddDate(0, 0, 32)
	for _, test := range []struct {
		service, environment, rule string
		strategy                   rules.DeploymentStrategy
		now                        time.Time
		power                      rules.Power
		said                       string
	}{
		{"checkout", "production", "error-rate", rules.StrategyRolling, day, rules.PowerAuto, "1. Severity critical: Bakewatch rolls back without asking."},
		{"checkout", "production", "latency", rules.StrategyRolling, day, rules.PowerAsk, "2. Otherwise: 1 of oncall must agree"},
		{"checkout", "production", "error-rate", rules.StrategyRolling, freeze, rules.PowerAsk, "People must agree while calendar freeze is on"},
		{"checkout", "production", "scan", rules.StrategyRolling, day, rules.PowerNotify, `Bakewatch only notifies about "scan"`},
		{"orders", "staging", "error-rate", rules.StrategyRolling, night, rules.PowerAuto, "1. In staging: Bakewatch rolls back without asking."},
		{"orders", "staging", "latency", rules.StrategyRolling, day, rules.PowerAsk, `Bakewatch asks first about "latency"`},
		{"orders", "production", "error-rate", rules.StrategyRolling, night, rules.PowerVeto, "2. While calendar night is on: Bakewatch rolls back after 10m unless"},
		{"orders", "production", "error-rate", rules.StrategyRolling, day, rules.PowerAsk, "3. Otherwise: 1 of oncall must agree"},
		{"search", "production", "error-rate", rules.StrategyBlueGreen, day, rules.PowerAuto, "1. Blue-green deployment: Bakewatch rolls back without asking."},
		{"search", "production", "error-rate", rules.StrategyBlueGreen, freeze, rules.PowerNotify, "Bakewatch only notifies where no [[rollback]] matches, while calendar freeze is on"},
		{"search", "production", "error-rate", rules.StrategyRolling, day, rules.PowerNotify, "2. Otherwise: Bakewatch only notifies."},
		{"payments", "production", "latency", rules.StrategyRolling, day, rules.PowerNotify, "Bakewatch only notifies, because no rule is enforced"},
	} {
		plan := plans[slices.IndexFunc(plans, func(p rules.Plan) bool { return p.Service == test.service })]
		ruling := authority.DecideRulingOnBreaches(authority.RulingInput{
			Plan: plan, Now: test.now, RollbackTarget: authority.RollbackTarget{Version: "1"},
			Deployment:  rules.Deployment{Service: test.service, Environment: test.environment, Strategy: test.strategy},
			Evaluations: []rules.Evaluation{{RuleName: test.rule, Verdict: rules.VerdictBreached, MaxPower: rules.PowerAuto}},
		})
		if ruling.Power != test.power {
			t.Errorf("%+v: power %s", test, ruling.Power)
		}
		if clause, err := strconv.Atoi(test.said[:1]); err == nil && ruling.AuthorityIndex >= 0 && clause != ruling.AuthorityIndex+1 {
			t.Errorf("%+v: clause %d decides", test, ruling.AuthorityIndex+1)
		}
		if said := configs.ExplainPlanAuthorities(plan); !slices.ContainsFunc(said, func(line string) bool { return strings.HasPrefix(line, test.said) }) {
			t.Errorf("%+v: got\n%s", test, strings.Join(said, "\n"))
		}
	}
}
