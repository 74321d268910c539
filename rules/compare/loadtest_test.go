package compare_test

import (
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

func TestReportedLoadTestNeverRollsBackAVersionThatIsAsUsual(t *testing.T) {
	for name, test := range map[string]struct {
		requests, errors, timesUsual float64
		hasNoHistory                 bool
		wantPower                    rules.Power // 0: no breach
		wantReason                   string
	}{
		"none":                        {timesUsual: 30, wantReason: "No passed load test was reported"},
		"tiny":                        {requests: 3, timesUsual: 1, wantReason: "only 3 requests"},
		"spotless":                    {requests: 1e9, timesUsual: 1, wantReason: "Load test: 0%. Usual: 1%."},
		"spotless, and a bad version": {requests: 1e9, timesUsual: 30, wantPower: rules.PowerAuto},
		"spotless, without history":   {requests: 1e9, timesUsual: 1, hasNoHistory: true, wantPower: rules.PowerAsk},
		"as bad as the version":       {requests: 1e6, errors: 3e4, timesUsual: 3, wantReason: "Load test: 3%."},
	} {
		t.Run(name, func(t *testing.T) {
			s, c := newSimulatedService(0.01, 300), newTestConfig()
			if s.historyAt = func(time.Time) counts { return counts{3, 300} }; test.hasNoHistory {
				s.historyAt = func(time.Time) counts { return counts{} }
			}
			c.Settings.ControlGroups = []rules.ControlGroupKind{rules.ControlLoadTest}
			c.ReadLoadTestCounts = compare.FixedLoadTestCounts(eprocess.Counts{Total: test.requests, Bad: test.errors})
			if test.requests > 0 {
				c.Settings.LoadTestSummary = &rules.LoadTestSummary{RequestCount: test.requests, ErrorCount: test.errors, IsReported: true}
			}
			e := newEvidenceWithHistory(t, c, newTestDeployment(), s)
			var power rules.Power
			last := make([]rules.Evaluation, 1)
			for k := range evaluationsPerBake {
				last[0] = e.AddQueryResultsAndEvaluate(deployedAt.Add(time.Duration(k+1)*interval), s.drawCounts(test.timesUsual).queryResults())
				if rules.CombineTestsAndMarkBreaches(last, 0); last[0].Verdict == rules.VerdictBreached {
					power = max(power, last[0].MaxPower)
				}
			}
			if power != test.wantPower || !strings.Contains(last[0].Reason, test.wantReason) {
				t.Errorf("%v: %s", power, last[0].Reason)
			}
		})
	}
}
