package permit_test

import (
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/control/permit"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

type input = authority.RulingInput

func askingPlan() input {
	plan := watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout))
	plan.Rules[0].Kind, plan.SeriesSelection.VersionLabel = "error-rate", "version"
	return input{Plan: *plan, Deployment: rules.Deployment{Version: "2", PreviousVersion: "1"}, RollbackTarget: authority.RollbackTarget{Version: "1"}}
}

func TestTheKeyIsConsentWherePeopleDecide(t *testing.T) {
	if got := permit.FindObstacle(askingPlan()); got != "" {
		t.Error(got)
	}
}

func TestAControlNeedsAllThatARollbackNeeds(t *testing.T) {
	needsPeople := rules.PowerLimitPolicy{Name: "four eyes", MaxPower: rules.PowerAuto, MinVotesPerQuestionByGroup: map[string]int{"oncall": 2}}
	for want, change := range map[string]func(*input){
		"No version":           func(in *input) { in.RollbackTarget.Version = "" },
		"never passed":         func(in *input) { in.RollbackTarget.DoubtReason = "It never passed." },
		"floor":                func(in *input) { in.RollbackTarget.BelowRollbackFloorReason = "It is below a floor." },
		"reversible":           func(in *input) { in.Plan.Rollbacks[0].IsDeploymentReversible = nil },
		"can't be rolled back": func(in *input) { in.Deployment.IsReversible = new(false) },
		"its mode":             func(in *input) { in.Plan.Rules[0].EnforcementMode = rules.ModeNotify },
		"only notify you":      func(in *input) { in.Plan.Authorities = nil },
		"disarmed":             func(in *input) { in.RollbacksDisarmedReason = "an incident" },
		"budget":               func(in *input) { in.BudgetSpentReason = "The budget is spent." },
		"four eyes":            func(in *input) { in.Plan.PowerLimitPolicies = []rules.PowerLimitPolicy{needsPeople} },
		"itself a rollback":    func(in *input) { in.IsRollbackDeployment = true },
		"toggle":               func(in *input) { in.Deployment.Strategy = rules.StrategyFeatureToggle },
		"select.version":       func(in *input) { in.Plan.SeriesSelection.VersionLabel = "" },
		"no rule":              func(in *input) { in.Plan.Rules[0].Kind = "query" },
		"CVE":                  func(in *input) { in.Evaluations = []rules.Evaluation{{Control: control.Reading{Objection: "A CVE."}}} },
		"scan findings": func(in *input) {
			in.Plan.Rules, in.RollbackTarget.Version = append(in.Plan.Rules, rules.RuleSpec{Name: "scan", Kind: "security-scan"}), "0"
		},
	} {
		in := askingPlan()
		change(&in)
		if got := permit.FindObstacle(in); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
