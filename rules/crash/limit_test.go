package crash_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/crash"
	"github.com/bakewatch/bakewatch/rules/internal/promtest"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

func newOptionsWithMax(max string) *crash.Options {
	o := newOptions()
	o.MaxRestarts = quantity.MustParse(max)
	return o
}

func TestMaxAloneDoesNotCompare(t *testing.T) {
	rule := promtest.BuildRule(t, newOptionsWithMax("2"), newComparisonSettings())
	if _, is := rule.NewEvidence(newDeployment()).(rules.EvidenceNeedingBaseline); is || len(rule.Queries(newDeployment())) != 2 {
		t.Errorf("got %d queries", len(rule.Queries(newDeployment())))
	}
	server := promtest.NewInProcessServer(t)
	addPods(t, server, "2", "xyz", 0, 60, newLoopingPodRestartsFunc(0))
	if got := learnBaselineAndEvaluateRule(t, server, newOptionsWithMax("2"), newComparisonSettings(), 3)[2]; got.Verdict != rules.VerdictBreached || got.BadEvents != 3 || got.TotalEvents != 0 || got.SequentialTest != nil {
		t.Errorf("%+v", got)
	}
}

func TestMaxWithAComparison(t *testing.T) {
	for name, test := range map[string]struct {
		max        string
		hasHistory bool
		breach     int
		maxPower   rules.Power
		reason     string
	}{
		"above max":             {"0", true, 1, rules.PowerAuto, "1 restart in 15s. Limit: 0. Restarts: 240 per pod-hour (1 in 0.25 pod-minutes). Usual: 0 per pod-hour."},
		"below max":             {"9", true, 3, rules.PowerAsk, "Restarts: 240 per pod-hour (3 in 0.75 pod-minutes). Usual: 0 per pod-hour. 3 restarts in 45s. Limit: 9. Evidence: "},
		"above max, no history": {"2", false, 3, rules.PowerAuto, "3 restarts in 45s. Limit: 2. There is nothing to compare with. There is too little history."},
		"below max, no history": {"9", false, 0, rules.PowerAuto, "2 restarts in 5m. Limit: 9. There is nothing to compare with. There is too little history."},
	} {
		t.Run(name, func(t *testing.T) {
			server := promtest.NewInProcessServer(t)
			if test.hasHistory {
				addOldVersionPods(t, server, 0)
			}
			addPods(t, server, "2", "x", 0, 450, newLoopingPodRestartsFunc(0))
			evaluations := learnBaselineAndEvaluateRule(t, server, newOptionsWithMax(test.max), newComparisonSettings(rules.ControlBeforeDeployment), 28)
			got := evaluations[len(evaluations)-1]
			if test.breach > 0 {
				got = evaluations[test.breach-1]
			}
			if at := firstBreachedEvaluationNumber(evaluations); at != test.breach || got.MaxPower != test.maxPower || !strings.HasPrefix(got.Reason, test.reason) {
				t.Errorf("breached at evaluation %d, at most %v: %s", at, got.MaxPower, got.Reason)
			}
			if test.breach == 0 && got.Verdict != rules.VerdictHealthy {
				t.Errorf("%v", got.Verdict)
			}
			if test.hasHistory && (got.SequentialTest == nil || len(got.Comparisons) != 1) {
				t.Errorf("%+v", got)
			}
		})
	}
}

func TestMaxWithAComparisonHasNoDataWithoutPods(t *testing.T) {
	server := promtest.NewInProcessServer(t)
	addOldVersionPods(t, server, 300)
	if got := learnBaselineAndEvaluateRule(t, server, newOptionsWithMax("2"), newComparisonSettings(rules.ControlBeforeDeployment), 3)[2]; got.Verdict != rules.VerdictNoData || got.Reason != "There is no series of restarts." {
		t.Errorf("%v, %s", got.Verdict, got.Reason)
	}
}

func TestSettingsAreChecked(t *testing.T) {
	for name, test := range map[string]struct {
		options *crash.Options
		change  func(*rules.RuleSettings)
		key     string
	}{
		"a threshold without max":          {newOptions(), func(s *rules.RuleSettings) { s.EvaluationMethod = "threshold" }, "max"},
		"nothing to compare with":          {newOptions(), func(s *rules.RuleSettings) { s.ControlGroups = []rules.ControlGroupKind{} }, "compare_to"},
		"max, and nothing to compare with": {newOptionsWithMax("2"), func(s *rules.RuleSettings) { s.ControlGroups = []rules.ControlGroupKind{} }, "compare_to"},
		"for without max":                  {newOptions(), func(s *rules.RuleSettings) { s.MinBreachDuration = s.EvaluationInterval }, "for"},
		"for with max": {newOptionsWithMax("2"), func(s *rules.RuleSettings) {
			s.MinBreachDuration, s.ControlGroups = s.EvaluationInterval, []rules.ControlGroupKind{rules.ControlBeforeDeployment}
		}, "for"},
		"worse_by in percentage points": {newOptions(), func(s *rules.RuleSettings) { s.RegressionMargin.AbsoluteDifference = 0.01 }, "worse_by"},
		"a load test": {newOptions(), func(s *rules.RuleSettings) {
			s.ControlGroups, s.LoadTestSummary = []rules.ControlGroupKind{rules.ControlLoadTest}, &rules.LoadTestSummary{RequestCount: 9}
		}, "compare_to"},
		"an unknown judge": {newOptions(), func(s *rules.RuleSettings) { s.EvaluationMethod = "unknown" }, "judge"},
		"an unknown judge, with max": {newOptionsWithMax("2"), func(s *rules.RuleSettings) {
			s.EvaluationMethod, s.ControlGroups = "unknown", []rules.ControlGroupKind{rules.ControlBeforeDeployment}
		}, "judge"},
	} {
		t.Run(name, func(t *testing.T) {
			setting := newComparisonSettings()
			test.change(&setting)
			_, err := test.options.BuildRule(setting)
			if fieldErr, ok := errors.AsType[*rules.ConfigKeyError](err); !ok || fieldErr.Key != test.key {
				t.Errorf("got %v", err)
			}
		})
	}
}
