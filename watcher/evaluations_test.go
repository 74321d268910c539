package watcher_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func TestClosingEntryKeepsFinalEvaluations(t *testing.T) {
	last := []rules.Evaluation{{RuleName: "errors", Verdict: rules.VerdictLowTraffic, Reason: "1 request in 5m, 100 are needed."}}
	next := func(l *laneHarness, version string) watcher.LaneInput {
		return watcher.LaneInput{LastEvaluations: last, DeploymentEvent: &watcher.DeploymentEventWithPlan{Plan: l.plan, Deployment: rules.Deployment{
			EventID: "next", Service: "checkout", Environment: "production", Version: version, Step: rules.DeploymentFinished, OccurredAt: l.now,
		}}}
	}
	for name, test := range map[string]struct {
		play func(*laneHarness)
		want string // the verdict and the reason, or empty if nothing is kept
	}{
		"passed": {func(l *laneHarness) { l.deployAndPass("2.4.0") }, "healthy: " + typicalReasonsByVerdict[rules.VerdictHealthy]},
		"inconclusive until the end, then healthy": {func(l *laneHarness) {
			l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			a := rules.Evaluation{RuleName: "errors", Verdict: rules.VerdictInconclusive, BakeEndVerdictIfInconclusive: rules.VerdictHealthy, Reason: typicalReasonsByVerdict[rules.VerdictHealthy]}
			l.advanceClock(time.Hour).submitInput(watcher.LaneInput{EvaluationRound: &watcher.EvaluationRound{WatchSeq: l.OpenWatch.Seq, Evaluations: []rules.Evaluation{a}}})
		}, "healthy: " + typicalReasonsByVerdict[rules.VerdictHealthy]},
		"replaced": {func(l *laneHarness) {
			l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			l.advanceClock(time.Minute).submitInput(next(l, "2.5.0"))
		}, "low-traffic: 1 request in 5m, 100 are needed."},
		"cancelled by a person": {func(l *laneHarness) {
			l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			l.advanceClock(time.Minute).submitInput(watcher.LaneInput{LastEvaluations: last, CancelRequest: &watcher.PersonRequest{RequestedBy: "ben"}})
		}, "low-traffic: 1 request in 5m, 100 are needed."},
		"cancelled right after a restart": {func(l *laneHarness) {
			l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			l.advanceClock(2 * time.Minute).submitVerdicts(rules.VerdictHealthy)
			l.advanceClock(time.Minute).submitInput(watcher.LaneInput{CancelRequest: &watcher.PersonRequest{RequestedBy: "ben"}})
		}, "healthy: " + typicalReasonsByVerdict[rules.VerdictHealthy]},
		"cancelled before the first round": {func(l *laneHarness) {
			l.submitDeploymentEvent("2.4.0", rules.DeploymentStarted)
			l.advanceClock(time.Minute).submitDeploymentEvent("2.4.0", rules.DeploymentCancelled)
		}, ""},
		"rolled back": {func(l *laneHarness) {
			l.deployBreachAndStartRollback().endRollback("done")
			l.advanceClock(time.Minute).submitVerdicts(rules.VerdictHealthy)
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLaneHarness(t, watchertest.NewPlan())
			test.play(l)
			closing, got := l.entries[len(l.entries)-1], ""
			if closing.Outcome == "" {
				t.Fatalf("the last entry is %s", entryLabel(closing))
			}
			for _, e := range closing.Evaluations {
				got += e.Verdict.String() + ": " + e.Reason
			}
			if got != test.want {
				t.Errorf("kept %q, want %q", got, test.want)
			}
		})
	}
}

func TestFinalEvaluationsAreTruncatedToSizeLimit(t *testing.T) {
	for name, test := range map[string]struct {
		rules, queryLength, comparisons int
		isExpected                      func(first rules.Evaluation) bool
		allKept                         bool
	}{
		"small evaluations are kept whole":   {3, 500, 2, func(a rules.Evaluation) bool { return a.PromQL.String() != "" && len(a.Comparisons) == 2 }, true},
		"the last queries are removed first": {10, 1000, 2, func(a rules.Evaluation) bool { return a.PromQL.String() != "" && len(a.Comparisons) == 2 }, true},
		"then comparisons":                   {10, 5000, 50, func(a rules.Evaluation) bool { return a.PromQL.String() == "" && a.Reason != "" }, true},
		"then whole evaluations": {500, 10, 1, func(a rules.Evaluation) bool {
			return a.PromQL.String() == "" && len(a.Comparisons) == 0 && a.Reason != ""
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLaneHarness(t, watchertest.NewPlan())
			var evaluations []rules.Evaluation
			for i := range test.rules {
				evaluations = append(evaluations, rules.Evaluation{
					RuleName: fmt.Sprint("rule ", i), Reason: "1% of requests fail (10 of 1,000).", PromQL: rules.NewQueryText(strings.Repeat("q", test.queryLength)), Curve: &rules.Curve{Points: rules.PackCurvePoints(make([]rules.CurvePoint, 60))},
					Comparisons: make([]rules.ComparisonResult, test.comparisons),
				})
			}
			l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			l.submitInput(watcher.LaneInput{LastEvaluations: evaluations, CancelRequest: &watcher.PersonRequest{RequestedBy: "ben"}})
			kept := l.entries[len(l.entries)-1].Evaluations
			text, _ := json.Marshal(kept)
			if len(text) > 8<<10 || len(kept) == 0 || !test.isExpected(kept[0]) || kept[0].Curve != nil || (len(kept) == test.rules) != test.allKept {
				t.Errorf("%d bytes of %d rules: %.500s", len(text), len(kept), text)
			}
			if evaluations[0].PromQL.String() == "" || evaluations[0].Curve == nil {
				t.Error("the input was changed")
			}
		})
	}
}
