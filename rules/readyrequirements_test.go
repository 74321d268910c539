package rules_test

import (
	"encoding/json"
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/rules"
)

func drawReadySpec(t *rapid.T, maxPhases int) rules.ReadySpec {
	conditions := rapid.SliceOf(rapid.SampledFrom([]rules.ReadyCondition{rules.ConditionNoFreeze, rules.ConditionEvidence, rules.ConditionOnCall}))
	votes := rapid.MapOf(rapid.SampledFrom([]string{"qa", "team"}), rapid.IntRange(1, 3))
	s := rules.ReadySpec{BlockingConditions: conditions.Draw(t, "block"), WaivedConditions: conditions.Draw(t, "warn"), OverrideVotesByGroup: votes.Draw(t, "override")}
	for range rapid.IntRange(0, maxPhases).Draw(t, "phases") {
		tests := rapid.SliceOf(rapid.SampledFrom([]rules.TestKind{rules.TestFunctional, rules.TestSecurity})).Draw(t, "evidence")
		s.Phases = append(s.Phases, rules.ReleasePhase{RequiredTests: tests, RequiredVotesByGroup: votes.Draw(t, "approvals")})
	}
	return s
}

func coversVotes(have, want map[string]int) bool {
	return maps.Equal(have, rules.MaxRequiredVotes(have, want))
}

func TestNoPlanCanDropWhatAPolicyDemands(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		own := drawReadySpec(t, 3)
		plan := rules.Plan{Ready: &own}
		for _, name := range []string{"a", "b"} {
			plan.PowerLimitPolicies = append(plan.PowerLimitPolicies, rules.PowerLimitPolicy{Name: name, Ready: &rules.ReadyPolicy{ReadySpec: drawReadySpec(t, 1)}})
		}
		before, _ := json.Marshal(plan)
		r := plan.FindReadyRequirements(rules.Deployment{}, time.Time{})
		if after, _ := json.Marshal(plan); string(after) != string(before) {
			t.Fatal("the plan was changed, although plans are shared")
		}
		for _, policy := range plan.PowerLimitPolicies {
			for _, c := range policy.Ready.BlockingConditions {
				if !r.Blocks(c, rules.ConditionNotMet) || !r.Blocks(c, rules.ConditionUnknown) || r.Blocks(c, rules.ConditionMet) {
					t.Fatalf("%s doesn't block exactly when it isn't met", c)
				}
				if needs := r.RequiredOverrideVotes([]rules.ReadyCondition{c}); needs != nil {
					t.Fatalf("%v can override %s", needs, c)
				}
			}
		}
		for _, spec := range plan.ListReadySpecs() {
			for _, demanded := range spec.Phases {
				if !slices.ContainsFunc(r.Phases, func(p rules.ReleasePhase) bool {
					return coversVotes(p.RequiredVotesByGroup, demanded.RequiredVotesByGroup)
				}) {
					t.Fatalf("no phase needs %v", demanded.RequiredVotesByGroup)
				}
				for _, kind := range demanded.RequiredTests {
					if !slices.ContainsFunc(r.Phases, func(p rules.ReleasePhase) bool { return slices.Contains(p.RequiredTests, kind) }) {
						t.Fatalf("no phase needs %s", kind)
					}
				}
			}
		}
	})
}

func TestPolicyDemandsNothingOfOtherDeployments(t *testing.T) {
	plan := rules.Plan{PowerLimitPolicies: []rules.PowerLimitPolicy{{
		Name: "canaries", DeploymentStrategies: []rules.DeploymentStrategy{rules.StrategyCanary}, Ready: &rules.ReadyPolicy{ForbidsFailOpen: true},
	}}}
	for strategy, want := range map[rules.DeploymentStrategy]string{rules.StrategyCanary: "canaries", "": "canaries", rules.StrategyRolling: ""} {
		if got := plan.FindReadyRequirements(rules.Deployment{Strategy: strategy}, time.Time{}).FailClosedPolicyName; got != want {
			t.Errorf("strategy %q: policy %q, want %q", strategy, got, want)
		}
	}
}
